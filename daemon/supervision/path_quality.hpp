// Judges the network path to another node by batches of echo requests. Sans I/O.
//
// A path counts only after eight batches in a row were answered in full, so that a firewall which
// drops or limits echo requests causes no warning. A path that is down causes none either: the
// connections that it breaks are reported.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "daemon/supervision/messages.hpp"
#include "daemon/supervision/slowness.hpp"

namespace lockstep::supervision {

struct echo_batch {
    unsigned count = 0;
    std::size_t bytes = 0; // of each request
};

class path_quality {
public:
    // One batch is sent every 250 ms.
    echo_batch next_batch() const;
    // The answers to that batch.
    void note(std::span<const instant> round_trips, instant now);

    enum class grade : std::uint8_t { unknown, good, was_interrupted, slow, lossy };
    grade current(instant now) const;

private:
    unsigned batches_ = 0;
    unsigned complete_in_a_row_ = 0;
    unsigned lost_in_a_row_ = 0;
    bool has_losses_ = false; // in this second
    slowness losses_;
    slowness delays_;
    instant interruption_shown_until_ = 0;
};

// If all of several paths are poor, the warning names this node; else it names their other ends.
std::vector<node_fault> network_warnings(const std::string& part, node_id self,
                                         std::map<node_id, path_quality::grade> paths,
                                         const std::string& own_name);

} // namespace lockstep::supervision

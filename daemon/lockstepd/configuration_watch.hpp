// Follows drbd.conf: saves each valid version for the failover path, and reports running resources
// whose handlers could not use the file.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

// It changes whenever one of these files or directories does.
std::string stamps_of(const std::set<std::string>& paths);

class configuration_watch {
public:
    configuration_watch(qb_loop_t* loop, std::string file)
        : file_(std::move(file)), known_{.paths = {file_}}, reading_(loop) {}

    // Looks again in the background. It parses the files only after a change, and otherwise at long
    // intervals.
    void poll(std::set<std::string> resources, arbiter::instant now);
    const std::vector<supervision::fault>& faults() const { return known_.faults; }

private:
    struct findings {
        std::set<std::string> paths; // the files that were read last, and their directories
        std::string stamps{};        // of the host name and the paths, taken before the reading
        std::set<std::string> running{};
        arbiter::instant due_at = 0;
        std::vector<supervision::fault> faults{};
    };

    static void examine(const std::string& file, findings& into);

    const std::string file_;
    findings known_;
    background_call reading_;
};

} // namespace lockstep::daemon

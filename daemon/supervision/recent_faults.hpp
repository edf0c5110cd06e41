// Keeps a fault visible for a minute after its end. Monitors poll, and would miss a part that was
// restarted or that flaps. Sans I/O.
#pragma once

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

class recent_faults {
public:
    void note(const std::vector<node_fault>& present, instant now);
    std::vector<node_fault> added_to(std::vector<node_fault> present, const node_set& online) const;

private:
    using key = std::tuple<node_id, std::string, std::string>;

    static key key_of(const node_fault& of) { return {of.node, of.what.part, of.what.resource}; }

    std::map<key, std::pair<node_fault, instant>> last_seen_;
};

} // namespace lockstep::supervision

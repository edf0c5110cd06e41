// Whether a node could be fenced is the answer of the other nodes, because they would do it. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

struct fencing_outlook {
    bool is_complete = false; // there are survivors, and each has answered
    bool has_means = false;   // each survivor that has answered has a device or a method
    std::set<std::string> pacemaker_devices{}; // of all survivors, which may share one level
};

// `survivors` are the online nodes without the one called `target`.
fencing_outlook fencing_outlook_of(const std::string& target, const node_set& survivors,
                                   const std::map<node_id, node_health>& health);

} // namespace lockstep::supervision

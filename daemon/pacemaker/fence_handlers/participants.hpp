// Whose data is current, and whose is not any more: as the environment of a handler says.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::fence_handlers {

using variables = std::function<std::string(const char* name)>; // empty: not set

struct participants {
    std::string self;          // as Pacemaker calls this node
    std::set<std::string> in;  // they may be promoted: this node, and others of DRBD 9
    std::set<std::string> out; // they must not; empty: nobody says who the peer is
};

// DRBD 8.4 names the peer; DRBD 9 has a number for each node, and a mask of those that are current
// (UP_TO_DATE_NODES). Names are those that Pacemaker has for these nodes, where it has any.
result<participants> read_participants(const variables& from, const std::string& host_name,
                                       const cib::configuration& cluster);

} // namespace lockstep::fence_handlers

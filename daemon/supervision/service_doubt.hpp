// A step has failed on this node, and the services have not run here since. No probe can tell that
// they would start, so only a start ends the doubt. It outlives reloads and the daemon.
#pragma once

#include <map>
#include <string>

#include "daemon/arbiter/trouble.hpp"

namespace lockstep::daemon {

struct service_doubt {
    std::string step; // the doubt counts while the resource has a step of this name
    bool was_starting = false;

    arbiter::trouble as_trouble() const {
        using kind = arbiter::trouble::kind;
        return {was_starting ? kind::start_in_doubt : kind::monitor_in_doubt, step};
    }
    bool operator==(const service_doubt&) const = default;
};

using service_doubts = std::map<std::string, service_doubt>; // by resource

} // namespace lockstep::daemon

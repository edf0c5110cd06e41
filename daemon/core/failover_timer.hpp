// Times the phases in which this node takes a resource over from another. Sans I/O.
#pragma once

#include <optional>
#include <string>

#include "daemon/resource/local_resource.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

class failover_timer {
public:
    // After each change. Returns the failover, without its time, once the services run here.
    // `awaits_pacemaker`: Pacemaker has not started them yet.
    std::optional<failover> observe(const daemon::local_resource& resource,
                                    const daemon::node_situation& node, bool awaits_pacemaker);

private:
    void note_cause(const daemon::local_resource& resource, const daemon::node_situation& node);

    std::optional<node_id> from_;
    std::string cause_;
    arbiter::trouble::force force_ = arbiter::trouble::force::none;
    instant noticed_ = arbiter::never;
    instant promoting_ = arbiter::never;
    instant promoted_ = arbiter::never;
};

} // namespace lockstep::supervision

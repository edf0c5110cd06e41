// Has the peer turned off by Pacemaker, once for each loss: what stonith_admin-fence-peer.sh does.
#pragma once

#include "daemon/pacemaker/fence_handlers/constraint_fencing.hpp"

namespace lockstep::fence_handlers {

class fencer_ports {
public:
    virtual ~fencer_ports() = default;
    // Waits until it is done. `reboot`: and on again.
    virtual result<> turn_off(const std::string& node, bool reboot) = 0;
};

// Only with good data here: 7, or 1. What Pacemaker is about to do by itself is waited for, and
// what it has done is not done again.
answer shoot_peers(const std::string& peers, std::chrono::seconds timeout, cluster_ports& cluster,
                   fencer_ports& fencer);

} // namespace lockstep::fence_handlers

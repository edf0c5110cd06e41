// Who waits for the fencing of a node: the arbiter, an administrator, or a node that cannot stop
// its services. Sans I/O.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

class fence_requests {
public:
    fence_requests(node_situation& node, const local_resources& resources)
        : node_(node), resources_(resources) {}

    void fence(node_id node);
    void fence_for(client_number who, node_id node);
    // After each round of probes: fences the members that say that they cannot stop their services.
    void fence_stuck_nodes(const std::map<node_id, supervision::node_health>& reports);
    void ended(node_id node, bool is_off, const std::string& text);

private:
    node_situation& node_;
    const local_resources& resources_;
    std::map<node_id, std::vector<client_number>> under_way_; // with the clients that asked
    std::map<node_id, arbiter::instant> stuck_again_at_;
};

} // namespace lockstep::daemon

// Checks the requests of this node's programs, and passes each to the part that answers it. It
// owns these parts. The host itself answers status, log and history. Sans I/O.
#pragma once

#include <utility>
#include <vector>

#include "daemon/core/apply_commands.hpp"
#include "daemon/core/fence_peer_calls.hpp"
#include "daemon/core/fence_requests.hpp"
#include "daemon/core/placement_commands.hpp"
#include "daemon/core/record_commands.hpp"
#include "daemon/core/remote_orders.hpp"

namespace lockstep::daemon {

class request_router {
public:
    request_router(node_situation& node, local_resources& resources, cluster_health& health,
                   file_places places, bool is_standby);

    void asked(client_number who, const request& what);
    void left(client_number who);
    // The parts of a request that another node has taken.
    void received(const supervision::message& what);
    void received(node_id from, const apply::message& what) { files_.received(from, what); }
    void members_changed(const node_set& members);

    // After any change: answers what is done, and takes up what had to wait for a view.
    void look();
    bool has_waiting() const {
        return !early_.empty() || !pending_.empty() || files_.has_waiting();
    }

    fence_requests fencing;
    fence_peer_calls fence_peer;

private:
    void route(client_number who, const request& what, std::optional<node_id> node);
    void route_to_local(client_number who, const request& what);
    void explain_to(client_number who, const std::string& resource);

    node_situation& node_;
    local_resources& resources_;
    const cluster_health& health_;
    pending_requests pending_{node_};
    record_commands records_{node_, pending_};
    placement_commands placement_;
    remote_orders orders_{node_, resources_, pending_};
    apply_commands files_;
    std::vector<std::pair<client_number, request>> early_; // asked while a view was formed
};

} // namespace lockstep::daemon

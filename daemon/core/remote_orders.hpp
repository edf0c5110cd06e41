// `lockstep restart`, and the reboot of `lockstep drain`. Any node takes the command, the node that
// it concerns carries it out, and the result returns through the group.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/core/pending_requests.hpp"

namespace lockstep::daemon {

class remote_orders {
public:
    remote_orders(node_situation& node, local_resources& resources, pending_requests& pending)
        : node_(node), resources_(resources), pending_(pending) {}

    void restart(client_number who, const std::string& resource, const std::string& step);
    void reboot(client_number who, node_id node);

    void received(const supervision::restart_order& what);
    void received(const supervision::reboot_order& what);
    void received(const supervision::order_result& what);
    void members_changed(const node_set& members);
    // After any change.
    void look();

private:
    struct waiting_client {
        client_number who = 0;
        node_id node = 0;
        bool expects_loss = false; // of that node
    };

    void send(const supervision::message& order, std::uint64_t id, waiting_client client);
    void retry_everywhere(client_number who, const std::string& resource);
    result<> begin_restart(const supervision::restart_order& what);

    node_situation& node_;
    local_resources& resources_;
    pending_requests& pending_;
    std::map<std::uint64_t, waiting_client> waiting_;
    std::map<std::uint64_t, std::string> restarting_; // resources of this node, by the order's id
    std::vector<supervision::restart_order> early_;   // their steps are being probed
};

} // namespace lockstep::daemon

// The commands that decide where resources run: promotion, moves, standby and maintenance.
#pragma once

#include <optional>
#include <string>

#include "daemon/core/cluster_health.hpp"
#include "daemon/core/pending_requests.hpp"
#include "daemon/resource/what_if.hpp"

namespace lockstep::daemon {

class placement_commands {
public:
    // `is_standby`: as it is stored.
    placement_commands(node_situation& node, local_resources& resources, cluster_health& health,
                       pending_requests& pending, bool is_standby)
        : node_(node), resources_(resources), health_(health), pending_(pending),
          is_standby_(is_standby) {}

    void promote(client_number who, local_resource& resource);
    void demote(client_number who, local_resource& resource);
    void judge_force(client_number who, const local_resource& resource);
    void evict(client_number who, const std::string& resource, std::optional<node_id> to);
    void rebalance(client_number who);
    // `what`: one of the preview verbs.
    void preview(client_number who, const request& what, std::optional<node_id> node);
    void begin_maintenance(client_number who, const std::string& resource);
    // `how`: standby, online, leave, leave_for_reboot or rejoin, for this node.
    // Without a client, another node has ordered it.
    void set_leaving(std::optional<client_number> who, verb how);
    void order_standby(client_number who, node_id node, bool standby);

private:
    result<planned_eviction> eviction_of(const std::string& resource,
                                         std::optional<node_id> to) const;
    // `moves`: what the records get. The request ends when all of `changes` have arrived.
    void move(client_number who, const std::map<std::string, node_id>& moves,
              std::vector<planned_change> changes);
    void leave(std::optional<client_number> who, departure how);
    bool has_arrived(const std::string& resource, node_id node) const;
    pending_requests::reason failure_on(node_id node, const std::string& resource);
    node_namer namer() const;
    bool can_order(client_number who, node_id node); // it refuses the request if not
    // Covers all resources if the name is empty. A cancellation that is older than this call is
    // ignored.
    std::function<std::string()> cancelled_moves_on(node_id node, const std::string& resource);

    node_situation& node_;
    local_resources& resources_;
    cluster_health& health_;
    pending_requests& pending_;
    bool is_standby_;
};

} // namespace lockstep::daemon

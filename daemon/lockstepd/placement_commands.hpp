// The commands that decide where resources run: promotion, moves, standby and maintenance.
#pragma once

#include <optional>
#include <string>

#include "daemon/lockstepd/group_link.hpp"
#include "daemon/lockstepd/node_supervisor.hpp"
#include "daemon/lockstepd/pending_requests.hpp"
#include "daemon/resource/what_if.hpp"

namespace lockstep::daemon {

class placement_commands {
public:
    placement_commands(const node_environment& env, local_resources& resources,
                       node_supervisor& supervisor, group_link& group, pending_requests& pending)
        : env_(env), arbiter_(resources.node().arbiter), resources_(resources),
          supervisor_(supervisor), group_(group), pending_(pending) {}

    void promote(client_number who, local_resource& resource);
    void demote(client_number who, local_resource& resource);
    void judge_force(client_number who, const local_resource& resource);
    void evict(client_number who, const std::string& resource, std::optional<node_id> to);
    void rebalance(client_number who);
    // `what`: one of the preview verbs.
    void preview(client_number who, const request& what, std::optional<node_id> node);
    void begin_maintenance(client_number who, const std::string& resource);
    // `how`: standby, online, leave, leave_for_reboot or rejoin, for this node.
    void set_leaving(client_number who, verb how);
    result<> set_leaving(verb how);
    void order_standby(client_number who, node_id node, bool standby);

private:
    result<planned_eviction> eviction_of(const std::string& resource,
                                         std::optional<node_id> to) const;
    // `moves`: what the records get. The request ends when all of `changes` have arrived.
    void move(client_number who, const std::map<std::string, node_id>& moves,
              std::vector<planned_change> changes);
    bool has_arrived(const std::string& resource, node_id node) const;
    node_namer namer() const;
    bool can_order(client_number who, node_id node); // it refuses the request if not
    // Covers all resources if the name is empty. A cancellation that is older than this call is
    // ignored.
    std::function<std::string()> cancelled_moves_on(node_id node, const std::string& resource);

    const node_environment& env_;
    arbiter::arbiter& arbiter_;
    local_resources& resources_;
    node_supervisor& supervisor_;
    group_link& group_;
    pending_requests& pending_;
};

} // namespace lockstep::daemon

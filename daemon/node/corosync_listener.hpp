// Follows corosync's membership of nodes, which is not that of the daemons: logs it, and passes it
// to the parts that act on a lost node.
#pragma once

#include "daemon/corosync/membership.hpp"
#include "daemon/node/fencing_service.hpp"
#include "daemon/node_supervisor.hpp"

namespace lockstep::daemon {

class corosync_listener final : corosync::membership_user {
public:
    corosync_listener(const node_environment& env, local_resources& resources,
                      fencing_service& fencing, node_supervisor& supervisor)
        : env_(env), resources_(resources), fencing_(fencing), supervisor_(supervisor),
          membership_(env.loop, *this) {}

    // None while corosync is gone.
    const std::optional<corosync::membership_view>& now() const { return membership_.now(); }

private:
    void membership(const std::optional<corosync::membership_view>& view) override;
    void problem(const std::string& what) override;

    const node_environment& env_;
    local_resources& resources_;
    fencing_service& fencing_;
    node_supervisor& supervisor_;
    node_set seen_in_corosync_; // in the last view
    corosync::membership membership_;
};

} // namespace lockstep::daemon

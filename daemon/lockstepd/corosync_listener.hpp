// Follows corosync's membership of nodes, which is not that of the daemons: logs it, and passes it
// to the parts that act on a lost node. It also follows the connection to the quorum device.
#pragma once

#include "daemon/cluster/corosync/membership.hpp"
#include "daemon/lockstepd/fencing_service.hpp"
#include "daemon/lockstepd/node_supervisor.hpp"

namespace lockstep::daemon {

class corosync_listener final : corosync::membership_user {
public:
    corosync_listener(const node_environment& env, local_resources& resources,
                      fencing_service& fencing, node_supervisor& supervisor)
        : env_(env), resources_(resources), fencing_(fencing), supervisor_(supervisor),
          device_timer_(env.loop, [this] { poll_device(); }), membership_(env.loop, *this) {
        device_timer_.set({});
    }

    // None while corosync is gone.
    const std::optional<corosync::membership_view>& now() const { return membership_.now(); }
    bool reaches_device() const { return device_connection_ != 0; }

private:
    void membership(const std::optional<corosync::membership_view>& view) override;
    void problem(const std::string& what) override;
    void poll_device();
    void look_at_device(bool accepts_new);

    const node_environment& env_;
    local_resources& resources_;
    fencing_service& fencing_;
    node_supervisor& supervisor_;
    node_set seen_in_corosync_; // in the last view
    std::uint64_t device_connection_ = 0;
    std::uint64_t device_candidate_ = 0; // seen at the last poll
    loop_timer device_timer_;
    corosync::membership membership_;
};

} // namespace lockstep::daemon

// Follows corosync's membership of nodes, which is not that of the daemons: logs it, and passes it
// to the parts that act on a lost node. It also follows the connection to the quorum device.
#pragma once

#include "daemon/base/log/log.hpp"
#include "daemon/cluster/corosync/membership.hpp"
#include "daemon/lockstepd/fencing_service.hpp"
#include "daemon/lockstepd/node_probes.hpp"

namespace lockstep::daemon {

class corosync_listener final : corosync::membership_user {
public:
    corosync_listener(const node_environment& env, fencing_service& fencing, node_probes& probes)
        : env_(env), fencing_(fencing), probes_(probes),
          device_timer_(env.loop, [this] { poll_device(); }), membership_(env.loop, *this) {
        device_timer_.set({});
    }

private:
    void membership(const std::optional<corosync::membership_view>& view) override;
    void problem(const std::string& what) override { log_error(what); }
    void poll_device();
    void look_at_device(bool accepts_new);

    const node_environment& env_;
    fencing_service& fencing_;
    node_probes& probes_;
    std::uint64_t device_connection_ = 0;
    std::uint64_t device_candidate_ = 0; // seen at the last poll
    loop_timer device_timer_;
    corosync::membership membership_;
};

} // namespace lockstep::daemon

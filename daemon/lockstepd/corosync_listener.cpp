#include "daemon/lockstepd/corosync_listener.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/cluster/corosync/device_connection.hpp"
#include "daemon/lockstepd/health/carrier_probe.hpp"

namespace lockstep::daemon {

void corosync_listener::membership(const std::optional<corosync::membership_view>& view) {
    const node_set nodes = view ? view->nodes : node_set{};
    look_at_device(false);
    env_.post(events::corosync_changed{nodes, view && view->quorate});
    fencing_.corosync_changed(nodes);
    probes_.probe_absent_nodes();
    if (view) {
        std::string names;
        for (const node_id each : view->nodes) {
            names += " " + env_.cluster.name_of(each);
        }
        log_notice(
            fmt::format("corosync: nodes{}, {}", names, view->quorate ? "quorate" : "not quorate"));
    }
}

void corosync_listener::poll_device() {
    device_timer_.set(std::chrono::seconds(2));
    look_at_device(true);
    if (!env_.core.book().open() && env_.core.book().is_sole_voter()) {
        env_.post(events::link_reported{probes::has_cluster_carrier(env_.cluster)});
    }
}

// Each change costs a new view. A connection therefore counts only after it has lasted from one
// poll to the next, which one with a failing handshake does not.
void corosync_listener::look_at_device(bool accepts_new) {
    const corosync::quorum_options& options = env_.cluster.quorum;
    const std::uint64_t found =
        options.device.empty()
            ? 0
            : corosync::find_connection_to(options.device_port, device_candidate_);
    const bool has_lasted = accepts_new && std::exchange(device_candidate_, found) == found;
    const std::uint64_t usable = has_lasted || found == device_connection_ ? found : 0;
    if (std::exchange(device_connection_, usable) != usable) {
        log_notice(fmt::format("the quorum device {} is {}", options.device_host,
                               usable != 0 ? "connected" : "not connected"));
    }
    probes_.device_connected(usable);
    env_.post(events::device_connected{usable});
}

} // namespace lockstep::daemon

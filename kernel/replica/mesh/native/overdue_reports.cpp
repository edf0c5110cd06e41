#include "kernel/replica/mesh/native/overdue_reports.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/connections.hpp"

namespace lockstep::replica::mesh::native {

static instant report_deadline(const peer_volume& peer_device, const report& received) {
    const instant since = exchange_of(peer_device).report_owed_since;
    if (since == never) {
        return never;
    }
    const options::net_options& net = peer_device.peer.net;
    const unsigned timeouts = is_overtaken(peer_device.own, received) ? 1 : net.ko_count;
    return timeouts == 0 ? never : since + deciseconds(net.timeout_ds) * timeouts;
}

void expect_new_reports(peer& remote) {
    remote.each_volume([now = remote.all.now()](const peer_volume& each) {
        if (const auto& received = state_of(each).received; received && received->roster != 0) {
            instant& since = exchange_of(each).report_owed_since;
            since = std::min(since, now);
        }
    });
}

void drop_overdue_peers(volume& device) {
    each_neighbour(device, [](peer_volume& each, const report& received) {
        if (schedule_of(each).has_come(report_deadline(each, received))) {
            drop_link(each.peer, connection::timeout,
                      "the peer has not stored its metadata in time. Its disk may hang: check it, "
                      "or run drbdadm detach --force there");
        }
    });
}

bool awaits_report(const machinery& resource) {
    return any_volume(resource, [](const volume& device) {
        return any_neighbour(device, [](const peer_volume& each, const report& received) {
            return report_deadline(each, received) != never;
        });
    });
}

} // namespace lockstep::replica::mesh::native

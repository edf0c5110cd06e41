#include "kernel/replica/mesh/common/pull_ahead.hpp"

#include <string>

#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

// PEER_ACK must not wait for the queued writes, so they count as missed.
static void pull_ahead_of(peer_volume& peer_device) {
    node_of(peer_device).stream.each_write(peer_device.own, [&peer_device](app_request& write) {
        peer_device.peer.sent.mark_out_of_sync(write);
    });
    state_of(peer_device).is_behind = true;
    drop_member(peer_device.own, bit_of(peer_device));
}

void drop_congested_peers(volume& device) {
    for (peer_volume* each : device.at) {
        const options::on_congestion policy = each->peer.net.on_congestion;
        if (policy == options::on_congestion::block || !own_disk_is_in_sync(device) ||
            (led_set(device).recipients() & bit_of(*each)) == 0) {
            continue;
        }
        const bool is_at_rest = each->state.connection == connection::connected &&
                                (led_set(device).in_sync() & bit_of(*each)) != 0;
        const std::string why =
            is_at_rest ? threshold_reached(*each, each->peer.net) : buffer_is_full(*each);
        if (why.empty() || !is_dispensable(*each)) {
            continue;
        }
        if (policy == options::on_congestion::disconnect) {
            drop_member(device, bit_of(*each));
            device.owner->defer(
                [&remote = each->peer, why] { remote.disconnect_at_once("congestion: " + why); });
        } else {
            device.owner->log(log_level::info, *each, "congestion: " + why);
            pull_ahead_of(*each);
        }
    }
}

} // namespace lockstep::replica::mesh

#include "kernel/replica/mesh/pull_ahead.hpp"

#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

static bool is_dispensable(const peer_volume& there) {
    const volume& target = there.own;
    const office& ours = state_of(target).office;
    const node_mask members = ours.roster.members() & ~(ours.dropped | bit_of(there));
    const node_mask in_step = ours.roster.in_step & members;
    return target.owner->resource_options.quorum == options::node_count::off ||
           (is_quorum(target, count_votes(target, members, in_step)) &&
            is_redundant(target, members, in_step));
}

// PEER_ACK must not wait for the queued writes, so they count as missed.
static void pull_ahead_of(peer_volume& there) {
    const auto& stream = node_of(there.peer.all).stream;
    for (app_request* each = stream.front(); each != nullptr; each = stream.after(*each)) {
        if (each->target == &there.own) {
            there.peer.sent.mark_out_of_sync(*each);
        }
    }
    state_of(there).is_behind = true;
    drop_member(there.own, bit_of(there));
}

void drop_congested_peers(volume& target) {
    for (peer_volume* each : target.at) {
        const options::on_congestion policy = each->peer.net.on_congestion;
        if (policy == options::on_congestion::block || !own_disk_is_in_step(target) ||
            each->state.connection != connection::connected ||
            (state_of(target).office.roster.in_step & bit_of(*each)) == 0) {
            continue;
        }
        const std::string why = threshold_reached(*each, each->peer.net);
        if (why.empty() || !is_dispensable(*each)) {
            continue;
        }
        if (policy == options::on_congestion::disconnect) {
            drop_member(target, bit_of(*each));
            target.owner->defer(
                [&other = each->peer, why] { other.disconnect_at_once("congestion: " + why); });
        } else {
            target.owner->log(log_level::info, *each, "congestion: " + why);
            pull_ahead_of(*each);
        }
    }
}

} // namespace lockstep::replica::mesh

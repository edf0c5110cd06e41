#include "kernel/replica/mesh/native/lost_site.hpp"

#include "kernel/replica/core/integrity/awaited_discards.hpp"
#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"

namespace lockstep::replica::mesh::native {

static bool gives_us_data(const peer_volume& peer_device) {
    return is_member(peer_device.own) ? is_our_leader(peer_device.peer)
                                      : is_target(peer_device) && peer_device.state.connection !=
                                                                      connection::starting_sync_t;
}

static bool has_nothing_to_keep(const peer_volume& peer_device, const report& received) {
    const kinship own = kinship_of(state_of(peer_device.own), received);
    return has_disk(received) &&
           (is_blank(received.lineage) || own == kinship::same || own == kinship::older ||
            peer_device.peer.handshake.discard_my_data());
}

void keep_lost_site(volume& device) {
    if (!device.has_disk()) {
        return;
    }
    node_mask awaited = device.disk->checkpoint_block.awaited_discards;
    bool follows = false;
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        const auto theirs = each.peer.copies.awaited_discards();
        if (theirs && has_disk(received) && gives_us_data(each)) {
            awaited = *theirs & ~own_bit(device);
            follows = true;
        }
    });
    if (awaited != 0) {
        each_neighbour(device, [&awaited](const peer_volume& each, const report& received) {
            awaited &= has_nothing_to_keep(each, received) ? ~bit_of(each) : awaited;
        });
    }
    set_awaited_discards(device, static_cast<std::uint32_t>(awaited));
    // A follower only refuses to be the source: the node that it follows may be about to meet the
    // peer, and to learn that it discards its data.
    each_neighbour(device, [follows](peer_volume& each, const report& received) {
        if (!follows && awaits_discard(each) && has_disk(received) &&
            !state_of(each.peer).stands_alone) {
            begin_disconnect(each.peer, discard_is_awaited, parting::refused);
        }
    });
}

} // namespace lockstep::replica::mesh::native

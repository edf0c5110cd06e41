#include "kernel/replica/peer/generation_probe.hpp"

#include "kernel/replica/machinery.hpp"

namespace lockstep::replica {

static bool lives_on_kernel_peer(const peer_volume& target) {
    return !target.own.has_disk() && target.peer.link.up && target.connected() &&
           target.state.peer_disk == state::disk::up_to_date &&
           !target.peer.handshake.peer_is_lockstep();
}

bool generation_probe::holds_up(peer_volume& target) {
    if (!lives_on_kernel_peer(target)) {
        return false;
    }
    if (is_due_) {
        // Behind the STATE that tells of the disk.
        target.peer.all.defer([&other = target.peer, number = target.number] {
            if (peer_volume* const found = other.find(number)) {
                found->probe.send(*found);
            }
        });
    }
    return is_due_ || unanswered_ > 0;
}

void generation_probe::send(peer_volume& target) {
    if (lives_on_kernel_peer(target) && !target.own.failing_handler &&
        std::exchange(is_due_, false)) {
        ++unanswered_;
        target.peer.link.send(channel::data, target.number, wire::command::data_request,
                              wire::block_request{0, block_id, target.own.logical_block_bytes, 0});
    }
}

void generation_probe::answered(peer_volume& target) {
    if (unanswered_ > 0) {
        --unanswered_;
        target.peer.all.writes.state_moved(target.own);
    }
}

void generation_probe::at_change(const state::volume_state& before,
                                 const state::volume_state& after) {
    is_due_ |= before.disk >= state::disk::inconsistent || before.role != after.role ||
               before.peer_disk != after.peer_disk;
    if (after.connection < state::connection::connected) {
        unanswered_ = 0;
    }
}

} // namespace lockstep::replica

#include "kernel/replica/pair/generation_probe.hpp"

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

static void read_block(peer_volume& target) {
    target.peer.link.send(
        channel::data, target.number, wire::command::data_request,
        wire::block_request{0, generation_probe::block_id, target.own.logical_block_bytes, 0});
}

bool generation_probe::is_needed(const peer_volume& target) const {
    const bool may_be_undone = follows_resync_ && target.peer.net.protocol != options::protocol::c;
    return (!target.own.has_disk() || may_be_undone) && target.peer.link.up && target.connected() &&
           target.state.peer_disk == disk::up_to_date && !target.peer.handshake.peer_is_lockstep();
}

bool generation_probe::holds_up(peer_volume& target) {
    if (!is_needed(target)) {
        return false;
    }
    if (is_due_) {
        // Behind the STATE that tells of the disk.
        target.peer.context.defer(
            target.while_present([](peer_volume& found) { notes(found).probe.send(found); }));
    }
    return is_due_ || unanswered_ > 0;
}

void generation_probe::send(peer_volume& target) {
    if (is_needed(target) && !target.own.failing_handler && std::exchange(is_due_, false)) {
        ++unanswered_;
        if (!follows_resync_) {
            read_block(target);
            return;
        }
        // The source ends the resync only when it has had all our answers.
        target.peer.keepalive.ping(
            target.while_connected([](peer_volume& found, bool) { read_block(found); }));
    }
}

void generation_probe::answered(peer_volume& target, write_path& writes) {
    if (unanswered_ > 0) {
        --unanswered_;
        follows_resync_ = follows_resync_ && (is_due_ || unanswered_ > 0);
        writes.state_moved(target.own);
    }
}

void generation_probe::at_change(const state::volume_state& before,
                                 const state::volume_state& after) {
    if (is_resync_running(before.connection) && before.disk < disk::up_to_date &&
        after.disk == disk::up_to_date) {
        follows_resync_ = true;
    }
    is_due_ |= before.disk >= disk::inconsistent || before.role != after.role ||
               before.peer_disk != after.peer_disk;
    if (after.connection < connection::connected) {
        unanswered_ = 0;
        follows_resync_ = false;
    }
}

} // namespace lockstep::replica

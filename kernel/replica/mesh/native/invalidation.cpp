#include "kernel/replica/mesh/native/invalidation.hpp"

#include <utility>

#include "kernel/replica/mesh/common/disk_commands.hpp"

namespace lockstep::replica::mesh::native {

void native_protocol::invalidate_from(peer_volume& source, bool reset_bitmap,
                                      const on_outcome& done) {
    invalidate(source.own, reset_bitmap, done);
    exchange_of(source).is_chosen_source = source.own.state.disk == disk::inconsistent;
    // The leader starts new generations now. A source that has not reported them is passed over.
    if (exchange_of(source).is_chosen_source && role_of(source).voted_id() != 0 &&
        !is_our_leader(source.peer)) {
        state_of(source.own).resync_not_before = source.peer.all.now() + seconds(1);
    }
}

static outcome may_invalidate_remote(const peer_volume& peer_device, bool reset_bitmap) {
    if (outcome judged = can_ask_to_invalidate(peer_device, reset_bitmap); !judged.ok) {
        return judged;
    }
    const report& received = *state_of(peer_device).received;
    if (!has_disk(received)) {
        return outcome_of(verdict::no_remote_disk);
    }
    if (!peer_device.own.has_disk(disk::up_to_date)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    return peer_device.state.connection == connection::connected && is_complete(received)
               ? outcome{}
               : outcome_of(verdict::resync_running);
}

void native_protocol::invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                                        const on_outcome& done) {
    peer& remote = peer_device.peer;
    if (const outcome judged = may_invalidate_remote(peer_device, reset_bitmap); !judged.ok) {
        done(judged);
        return;
    }
    exchange_of(peer_device).invalidates = true;
    exchange_of(peer_device).keeps_bitmap = !reset_bitmap;
    node_of(remote).pending.add([&remote, number = peer_device.number, link = remote.link.serial,
                                 end = remote.all.now() + deciseconds(remote.net.timeout_ds),
                                 done] {
        const peer_volume* const found = remote.find(number);
        outcome result;
        if (found == nullptr || !found->connected() || remote.link.serial != link) {
            result = outcome_of(verdict::need_connection);
        } else if (exchange_of(*found).invalidates && !schedule_of(remote).has_come(end)) {
            return false;
        } else if (std::exchange(exchange_of(*found).invalidates, false)) {
            result = refused(code_invalid, remote.label() + " has not invalidated its disk",
                             "see its log");
        }
        remote.all.defer([done, result] { done(result); });
        return true;
    });
}

void invalidate_requested(peer_volume& sender) {
    const on_outcome log_end = [&remote = sender.peer](const outcome& end) {
        remote.log(log_level::notice, end.ok ? "invalidate-remote: this disk gets a resync"
                                             : "invalidate-remote is refused: " + end.text);
    };
    // Nodes that invalidate each other would leave no source.
    if (any_neighbour(sender.own, [](const peer_volume& each, const report&) {
            return exchange_of(each).invalidates;
        })) {
        log_end(outcome_of(verdict::in_transient_state));
        return;
    }
    protocol_of(sender).invalidate_from(sender, !state_of(sender).received->to_you.keeps_bitmap,
                                        log_end);
}

} // namespace lockstep::replica::mesh::native

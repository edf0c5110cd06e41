#include "kernel/replica/pair/numbered_reports.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/promotion.hpp"

namespace lockstep::replica {

using state::identity;
using wire::command;
namespace uuid_flag = wire::uuid_flag;

namespace {

bool lives_on_peer(const state::volume_state& at) {
    return at.role == role::primary && at.disk < disk::inconsistent &&
           at.peer_disk == disk::up_to_date;
}

// With the base: who has only that in common with us is no stranger. The peer reads up to the first
// that is empty.
std::array<std::uint64_t, 32> history_of(const local_disk& own) {
    std::array<std::uint64_t, 32> told{};
    std::size_t count = 0;
    const auto add = [&](std::uint64_t uuid) {
        if (identity(uuid) != 0 && identity(uuid) != state::uuid_just_created &&
            count < told.size()) {
            told.at(count++) = uuid;
        }
    };
    std::ranges::for_each(own.past_generations(), add);
    add(own.generation().bitmap);
    return told;
}

} // namespace

numbered_reports::numbered_reports(peer& with) : peer_(with), all_(with.all) {}

// --- ours ---

state::numbered_record numbered_reports::own_record(const peer_volume& target) const {
    const volume& own = target.own;
    state::replica_record self;
    self.role = own.state.role;
    self.bits = own.disk->bits.weight();
    self.crashed_primary = own.crashed_primary;
    self.has_stayed = pair_of(all_).continuity.has_all(own);
    self.disk = own_disk_state(own);
    state::numbered_record made;
    // A disk that the peer attaches is compared once only.
    const bool has_marks_for_it =
        target.connected() && own.state.disk == disk::up_to_date && self.bits != 0;
    made.claims = state::claims_of(self, notes(target).numbered.insists || has_marks_for_it);
    made.history = history_of(*own.disk);
    return made;
}

void numbered_reports::send_uuids(peer_volume& target, const wire::uuids& said) {
    if (notes(target).numbered.disk_is_untold) {
        return;
    }
    const state::numbered_record own = own_record(target);
    notes(target).numbered.claimed = own.claims;
    wire::uuids110 out;
    out.current = said.current;
    out.bits_set = said.bits_set;
    out.flags = (said.flags & ~uuid_flag::crashed_primary) | uuid_flag::stable |
                (own.claims.crashed_primary ? uuid_flag::crashed_primary : 0) |
                (own.claims.reconnects ? uuid_flag::reconnect : 0) |
                (own.claims.lost_quorum ? uuid_flag::lost_quorum : 0);
    // Only by the empty record for ourselves does a source learn that we have its generation.
    out.records = wire::mask_of(peer_.node_ids->peer) | wire::mask_of(peer_.node_ids->own);
    out.bitmaps.at(peer_.node_ids->peer) = said.bitmap;
    out.history = own.history;
    out.history_count =
        static_cast<std::uint32_t>(std::ranges::find(own.history, 0) - own.history.begin());
    peer_.link.send(channel::data, target.number, command::uuids110, out);
}

void numbered_reports::send_presented(peer_volume& target) {
    notes(target).numbered.presented = notes(target.own).effective_generation;
    peer_.link.send(
        channel::data, target.number, command::current_uuid,
        wire::current_uuid{notes(target).numbered.presented, ~wire::mask_of(peer_.node_ids->peer)});
}

void numbered_reports::at_change(peer_volume& target, const state::volume_state& before,
                                 const state::volume_state& after) {
    notes(target).numbered.insists &= after.connection < connection::connected;
    notes(target).numbered.disk_is_untold =
        after.disk == disk::negotiating &&
        (notes(target).numbered.disk_is_untold || before.disk != after.disk);
    if (before.disk != after.disk || before.peer_disk != after.peer_disk) {
        notes(target)
            .numbered.is_source_of_new_part.reset(); // a new disk makes it grow without a commit
    }
    if (loses_data(before, after) && !target.connected() && notes(target).handshake_sent &&
        target.may_be_answered()) {
        peer_.sent.connect_again("the disk that was being compared is gone");
    }
    if (lives_on_peer(after) && !lives_on_peer(before)) {
        // At once: no write may be sent before it.
        volume& own = target.own;
        notes(own).presented_before =
            notes(target).uuids ? notes(target).uuids->current : notes(own).effective_generation;
        notes(own).effective_generation = all_.world.random_number() | state::uuid_primary_bit;
        if (notes(target).uuids) {
            notes(target).uuids->current = notes(own).effective_generation;
        }
        all_.log(log_level::info, target,
                 fmt::format("sending new current UUID: {:016X}", notes(own).effective_generation));
        // The peer takes a generation only from a Primary. If our disk has failed during the
        // promotion, our last STATE has told the peer that this node is still Secondary.
        if (before.role != role::primary) {
            marker("disk-fails-during-promotion");
            pair_of(all_).states.send_state(target);
        }
        send_presented(target);
    }
}

void numbered_reports::after_change(peer_volume& target, const state::volume_state& before,
                                    const state::volume_state& after) {
    if (after.connection < connection::connected || !target.connected()) {
        return;
    }
    const bool was_connected = before.connection >= connection::connected;
    if (after.disk == disk::negotiating && (before.disk == disk::attaching || !was_connected)) {
        announce_disk(target.number, peer_.link.serial);
    }
    // Made while we stored the end of the resync.
    if (is_sync_target(before.connection) && after.disk == disk::up_to_date &&
        notes(target).uuids) {
        take_generation(target, notes(target).uuids->current, 0);
    }
    // A target that was just created takes our bitmap identifier when it has our bitmap.
    const bool sends_bitmap =
        after.connection == connection::wf_bitmap_s && before.connection != after.connection;
    if (sends_bitmap ||
        (is_resync_running(before.connection) && !is_resync_running(after.connection))) {
        pair_of(all_).states.send_uuids(target);
    }
    // What ends Inconsistent, and a promotion by force, say so themselves: behind their UUIDS110.
    const bool disk_has_changed = was_connected && before.disk != after.disk &&
                                  before.disk != disk::inconsistent &&
                                  after.disk >= disk::inconsistent && before.role == after.role;
    if (disk_has_changed ||
        (!is_resync_running(before.connection) && is_resync_running(after.connection))) {
        pair_of(all_).states.send_state(target);
    }
}

void numbered_reports::announce_disk(volume_number number, std::uint64_t link_serial) {
    const auto still_untold = [this, number, link_serial]() -> peer_volume* {
        peer_volume* const found = peer_.find(number);
        return found != nullptr && found->connected() && peer_.link.serial == link_serial &&
                       notes(*found).numbered.disk_is_untold
                   ? found
                   : nullptr;
    };
    const auto again = [this, number, link_serial] { announce_disk(number, link_serial); };
    const peer_volume* const target = still_untold();
    if (target == nullptr) {
        return;
    }
    // A Primary of DRBD 9 makes no generation for what it writes while our disk is Negotiating. And
    // of a volume that was added it does not tell the size.
    const bool peer_writes_on =
        target->state.peer_role == role::primary && target->state.peer_disk >= disk::inconsistent;
    if (all_.common.role != role::primary && (peer_writes_on || !notes(*target).sizes)) {
        all_.defer([this, still_untold] {
            if (still_untold() != nullptr) {
                meet_again(all_);
            }
        });
        return;
    }
    if (!pair_of(all_).commits.is_free()) {
        pair_of(all_).commits.when_free(again);
        return;
    }
    pair_of(all_).commits.prepare(
        number, change_to(disk::negotiating),
        [this, still_untold, again](vote given, const wire::twopc_reply&) {
            peer_volume* const found = still_untold();
            if (found != nullptr && given == vote::yes) {
                pair_of(all_).commits.commit();
                notes(*found).numbered.disk_is_untold = false;
                pair_of(all_).states.ask_for_comparison(*found);
                return;
            }
            pair_of(all_).commits.abort();
            given == vote::no ? peer_.sent.connect_again("the peer does not compare our new disk")
                              : again();
        });
}

void numbered_reports::store(peer_volume& target, const state::generation& next) {
    if (next != target.own.disk->generation()) {
        target.own.disk->set_generation(next);
        pair_of(all_).generations.store(target.own);
    }
}

void numbered_reports::amend(peer_volume& target, state::amendment what) {
    const state::generation own = target.own.disk->generation();
    switch (what) {
    case state::amendment::none:
    case state::amendment::reconnect_only:
        break;
    case state::amendment::retire_base:
        store(target, state::finish_sync_source(own));
        // A Primary that is alone has counted on that base.
        if (all_.common.role == role::primary && target.own.state.disk == disk::up_to_date) {
            pair_of(all_).generations.make_new(target.own);
        }
        break;
    case state::amendment::new_generation:
        pair_of(all_).generations.make_new(target.own);
        break;
    case state::amendment::take_its_base:
        store(target,
              state::with_role({notes(target).uuids->bitmap,
                                0,
                                {notes(target).uuids->bitmap, notes(target).uuids->history1}},
                               all_.common.role));
        break;
    case state::amendment::insist:
        notes(target).numbered.insists = true;
        break;
    }
}

// --- the peer's ---

void numbered_reports::uuids_received(peer_volume& target, const wire::uuids110& said) {
    // Sent before it had the generation that we have made for it.
    if (lives_on_peer(target.whole_state()) && target.own.state.disk != disk::negotiating &&
        identity(said.current) == identity(notes(target.own).presented_before)) {
        return;
    }
    state::numbered_record& record = notes(target).numbered.record;
    record.claims = {(said.flags & uuid_flag::crashed_primary) != 0,
                     (said.flags & uuid_flag::reconnect) != 0,
                     (said.flags & uuid_flag::lost_quorum) != 0};
    record.history = said.history;
    record.other_bases = said.bitmaps;
    const std::uint64_t base = std::exchange(record.other_bases.at(peer_.node_ids->own), 0);
    // A Primary of DRBD 9 would not wait for us to amend that.
    if (notes(target).hears_first && target.own.has_disk() && said.bits_set == 0 &&
        target.bits().weight() == 0 &&
        state::missed_finish(target.own.disk->generation(), {said.current, base})) {
        amend(target, state::amendment::retire_base);
    }
    pair_of(all_).handshake.uuids_received(target,
                                           {said.current, base, said.history[0], said.history[1],
                                            said.bits_set, said.flags & uuid_flag::of_8_4});
    if ((said.flags & uuid_flag::new_generation) != 0) {
        take_generation(target, said.current, said.nodes);
    }
}

void numbered_reports::current_uuid_received(peer_volume& target, const wire::current_uuid& said) {
    notes(target).numbered.presented_there = said.value;
    pair_of(all_).handshake.peer_was_heard(target);
    if (target.state.peer_role != role::primary || !target.connected()) {
        return;
    }
    if (notes(target).own_behind && target.own.has_disk(disk::outdated)) {
        peer_.reconnect(
            "the Primary has lost its disk, and has outdated information about the local disk");
    } else {
        take_generation(target, said.value, said.weak | wire::mask_of(peer_.node_ids->peer));
    }
}

// A target takes it at the end of its resync.
void numbered_reports::take_generation(peer_volume& target, std::uint64_t uuid,
                                       wire::node_mask weak) {
    const bool only_here = (weak & wire::mask_of(peer_.node_ids->peer)) != 0;
    const disk worth = only_here && target.own.state.disk == disk::negotiating
                           ? notes(target.own).negotiated_disk
                           : target.own.state.disk;
    if (!target.connected() || worth < disk::outdated || notes(target).own_behind) {
        return;
    }
    const state::generation own = target.own.disk->generation();
    if (identity(uuid) == identity(own.current)) {
        return;
    }
    if ((weak & wire::mask_of(peer_.node_ids->own)) != 0) {
        were_left_out(target);
        return;
    }
    pair_of(all_).generations.begin(
        target.own, only_here ? state::for_peer_without_disk(own, uuid, all_.common.role)
                              : state::follow_peer(own, uuid, all_.common.role));
    peer_.handshake.read_on_when_stored(target);
}

void numbered_reports::were_left_out(peer_volume& target) {
    if (target.state.connection != connection::connected ||
        target.own.state.disk != disk::up_to_date) {
        return;
    }
    peer_.reconnect("the peer has written without this node: reconnecting to resync");
    if (all_.common.role != role::primary) {
        force_state(target, change_to(disk::outdated));
    }
}

void numbered_reports::state_received(peer_volume& target, std::uint32_t bits) {
    notes(target).numbered.record.has_quorum = (bits & state::quorum_bit) != 0;
    const wire::state_word word{state::pack(state::unpack_numbered(bits))};
    pair_of(all_).handshake.peer_has(target);
    if (pair_of(all_).connecting.is_open()) {
        pair_of(all_).connecting.state_received(target.number, word);
    } else if (target.own.has_disk() && target.state.peer_disk == disk::diskless &&
               state::unpack(word.bits).disk > disk::negotiating) {
        peer_.reconnect(
            "the peer attached its disk before it knew of ours: reconnecting to compare the disks");
    } else {
        pair_of(all_).handshake.state_received(target, word);
    }
}

void numbered_reports::role_received(std::uint32_t bits) {
    if (state::unpack(bits).role == role::secondary && !pair_of(all_).connecting.is_open()) {
        force_state(all_, state_change{}.with_peer(role::secondary));
    }
}

void numbered_reports::follow_resync(peer_volume& target, connection there) {
    const connection here = target.state.connection;
    if (!target.connected() || !target.own.has_disk() || !notes(target).uuids) {
        return;
    }
    if (is_sync_source(there) && !is_sync_target(here)) {
        pair_of(all_).resyncs.sync_uuid_received(target, notes(target).uuids->bitmap);
    } else if (is_sync_target(there) && is_sync_source(here)) {
        store(target, state::as_numbered_source(target.own.disk->generation(),
                                                notes(target).uuids->current));
    } else if (there == connection::wf_bitmap_t && here == there) {
        peer_.sent.connect_again("both nodes became sync target");
    }
}

} // namespace lockstep::replica

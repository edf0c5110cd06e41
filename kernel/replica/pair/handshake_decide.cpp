// The second half of the handshake, also used when a disk is attached to a live connection: UUIDS
// and STATE of the peer, and what is decided from them.
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/integrity/awaited_discards.hpp"
#include "kernel/replica/core/peer/handshake.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/state/attach_state.hpp"

namespace lockstep::replica {

// The peer had no disk, and attaches one that does not go on from what was presented here last: it
// is an old one.
static bool attaches_other_data(const peer_volume& target, const wire::uuids& uuids) {
    const auto is_last = [&target](std::uint64_t uuid) {
        return state::identity(uuid) == state::identity(notes(target.own).effective_generation);
    };
    return target.connected() && target.state.peer_disk < disk::inconsistent &&
           notes(target.own).effective_generation != 0 && !is_last(uuids.current) &&
           !is_last(uuids.bitmap) && !is_last(uuids.history1) && !is_last(uuids.history2);
}

// The target of an aborted resync has a UUID of its own, but no data that a Primary could serve.
static bool is_unusable_for_primary(const peer_volume& target, const wire::uuids& uuids) {
    return target.own.state.role == role::primary && target.state.peer_disk == disk::inconsistent &&
           (uuids.flags & wire::uuid_flag::inconsistent) != 0;
}

// The Primary's disk was attached as Outdated only because the peer might have gone on without it.
// The peer has not, and it has lost writes that this disk has.
static bool holds_lost_writes(const peer_volume& target, const wire::uuids& uuids) {
    const volume& own = target.own;
    return notes(target).lost_writes && !notes(own).peer_is_ahead && !target.connected() &&
           own.has_disk(disk::outdated) && uuids.bitmap == 0 &&
           state::identity(own.disk->generation().current) == state::identity(uuids.current);
}

void volume_handshake::uuids_received(peer_volume& target, const wire::uuids& uuids) {
    notes(target).uuids = uuids;
    notes(target).uuids_are_old = false;
    if (notes(target.own).presented_before != 0 &&
        state::identity(notes(target.own).presented_before) == state::identity(uuids.current)) {
        notes(target.own).effective_generation =
            std::exchange(notes(target.own).presented_before, 0);
        if (holds_lost_writes(target, uuids)) {
            marker("returned-disk-has-lost-writes");
            force_state(target.own, change_to(disk::consistent));
            // The peer may have chosen the direction from our previous state.
            peer_.reconnect("the local disk is not Outdated: the peer has nothing newer");
            return;
        }
    }
    if (!state::may_connect_generation(target.whole_state(), notes(target.own).effective_generation,
                                       uuids.current)) {
        pair_of(all_).sizes.peer_is_refused(target.own);
        peer_.disconnect_at_once(fmt::format("Can only connect to data with current UUID={:016X}",
                                             notes(target.own).effective_generation));
        return;
    }
    // One that had made a generation for us when it was lost had flushed what that stands for.
    if ((notes(target).lost_writes || notes(target).lacks_completed) && uuids.bitmap == 0 &&
        state::depends_on_new_peer(target.whole_state())) {
        pair_of(all_).sizes.peer_is_refused(target.own);
        peer_.disconnect_at_once("The peer has lost writes that only the detached local disk has: "
                                 "attach that disk first, or demote this node");
        return;
    }
    if (notes(target).is_out_for_lost_disk && state::depends_on_new_peer(target.whole_state())) {
        pair_of(all_).sizes.peer_is_refused(target.own);
        peer_.disconnect_at_once("The detached local disk records the peer as Outdated: attach "
                                 "that disk first, or demote this node");
        return;
    }
    if (target.own.has_disk(disk::negotiating)) {
        skip_initial_sync(target, uuids);
    }
    follow_generation(target, uuids);
    if (notes(target).hears_first && !peer_.is_numbered() &&
        target.own.has_disk(disk::negotiating)) {
        take_missed_start(target);
    }
    peer_was_heard(target);
    const std::uint64_t presented =
        attaches_other_data(target, uuids) || is_unusable_for_primary(target, uuids)
            ? notes(target.own).effective_generation
            : state::presented_after_uuids(target.whole_state(),
                                           notes(target.own).effective_generation, uuids.current);
    if (presented != notes(target.own).effective_generation) {
        state::volume_state soon = target.whole_state();
        if (pair_of(all_).commands.asks_for_role()) {
            soon.role = role::primary; // the peer's consent comes by the other channel
        }
        if (state::made_upon_ours(soon, notes(target.own).effective_generation, uuids.current,
                                  uuids.bitmap) == presented) {
            notes(target.own).presented_before = notes(target.own).effective_generation;
        }
        notes(target.own).effective_generation = presented;
        all_.world.changed();
    }
}

// With the first write after a first sync that was skipped DRBD 9 begins a new generation, though
// its peer is there and has the write, too. Who stays behind meets a split brain when the Primary
// has died.
void volume_handshake::follow_generation(peer_volume& target, const wire::uuids& uuids) {
    const state::volume_state& now = target.whole_state();
    const bool both_have_all = now.connection == connection::connected &&
                               now.disk == disk::up_to_date && now.peer_disk == disk::up_to_date &&
                               now.role == role::secondary && now.peer_role == role::primary;
    if (!peer_.link.rules.peer_is_drbd_9 || peer_.is_numbered() || !both_have_all ||
        target.own.disk == nullptr) {
        return;
    }
    const auto own = target.own.disk->generation();
    const bool is_next = uuids.bitmap == 0 &&
                         state::identity(uuids.history1) == state::identity(own.current) &&
                         state::identity(uuids.current) != state::identity(own.current);
    if (is_next) {
        target.own.disk->set_generation(state::follow_peer(own, uuids.current, now.role));
        target.own.disk->store_superblock();
    }
}

// What was sent first by DRBD 9 is known: now ours.
void volume_handshake::peer_was_heard(peer_volume& target) {
    if (std::exchange(notes(target).hears_first, false) && !notes(target).handshake_due) {
        send_generation(target);
    }
}

// A resync has begun there whose SYNC_UUID we never took, since the connection or our disk was
// gone. DRBD 9.3.3 stands still, with its whole node, when it corrects that (by its rule
// "sync-source-missed-start"): so we are what we would be if the packet had come.
void volume_handshake::take_missed_start(peer_volume& target) {
    const wire::uuids& peer = *notes(target).uuids;
    state::handshake_input input;
    input.self.uuids = target.own.disk->generation();
    input.peer.uuids = generation_in(peer);
    input.protocol_version = peer_.link.rules.version;
    if (state::compare(input).correction != state::correction::peer_start_undone) {
        return;
    }
    all_.log(log_level::notice, target, "joining a resync that the peer has already started");
    target.own.disk->set_generation(
        state::adopt_sync_uuid(input.self.uuids, peer.bitmap, target.own.state.role));
    target.own.disk->store_superblock();
}

void volume_handshake::skip_initial_sync(peer_volume& target, const wire::uuids& uuids) {
    local_disk& own = *target.own.disk;
    const bool offered = (uuids.flags & wire::uuid_flag::skip_initial_sync) != 0;
    if (!state::may_skip_initial_sync(target.whole_state(), own.generation(),
                                      peer_.link.rules.version, offered)) {
        return;
    }
    all_.log(log_level::info, target, "Accepted new current UUID, preparing to skip initial sync");
    own.bits.clear_all();
    own.set_generation(
        state::accept_skipped_sync(own.generation(), uuids.current, target.own.state.role));
    own.store_bitmap();
    own.store_superblock();
    force_state(target, change_to(disk::up_to_date).with_peer(disk::up_to_date));
    // An older STATE of ours may be on its way to the peer.
    pair_of(all_).states.send_state(target);
}

bool volume_handshake::peer_was_restarted(const peer_volume& target) const {
    return notes(target).incarnation != 0 && peer_.handshake.peer_incarnation() != 0 &&
           notes(target).incarnation != peer_.handshake.peer_incarnation();
}

// The resync of a new part begins without a word of its target. Until that has taken a block of it,
// "Connected" is not the end: it was said before the growth was known there.
static bool is_older_than_resync(const peer_volume& target, const state::peer_state_facts& facts) {
    return run_notes(target).unannounced && facts.reported.connection == connection::connected &&
           facts.reported.disk == disk::up_to_date && target.run.total_bits > 0 &&
           facts.bits_left >= target.run.total_bits && !target.peer.sent.is_settling(target.own);
}

void volume_handshake::state_received(peer_volume& target, const wire::state_word& word) {
    peer_was_heard(target); // without a disk it has no UUIDS
    notes(target).owes_comparison = false;
    ++notes(target).states_received;
    if (is_sync_source(target.state.connection) &&
        state::unpack(word.bits).connection == connection::ahead) {
        pair_of(all_).resyncs.overtaken(target);
    }
    state::peer_state_facts facts = facts_of(target, word);
    if (presents_other_data(target, facts.reported)) {
        peer_.reconnect("the diskless Primary uses a different generation than the Secondary's "
                        "disk. If this persists, attach its disk, or demote it");
        return;
    }
    if (facts.reported.connection == connection::ahead && target.connected() &&
        target.own.state.disk == disk::negotiating) {
        // That STATE is about our previous disk. As Behind, this one would never be compared.
        marker("ahead-meets-next-disk");
        peer_.reconnect("a disk was attached while the peer pulled ahead: reconnecting to compare "
                        "the disks");
        return;
    }
    // A full sync needs no bitmaps; where they are exchanged the peer has compared something.
    const connection there = facts.reported.connection;
    const bool in_full_sync =
        there == connection::starting_sync_s || there == connection::starting_sync_t ||
        there == connection::sync_source || there == connection::paused_sync_s;
    if (in_full_sync && pair_of(all_).commands.asks_for_sync(target.own)) {
        // The peer has agreed to our wish, and its answer comes by the other channel: this is no
        // sync that we have to compare anything for.
        pair_of(all_).commands.when_answered(target.while_connected(
            [this, word, count = notes(target).states_received](peer_volume& found) {
                if (notes(found).states_received == count) {
                    marker("state-overtakes-answer");
                    state_received(found, word);
                }
            }));
        return;
    }
    if (target.state.connection == connection::wf_sync_uuid && there == connection::connected &&
        facts.reported.disk == disk::inconsistent) {
        peer_.reconnect("the sync source for the added space had an I/O error: reconnecting to "
                        "compare the disks");
        return;
    }
    note_missing(facts.reported);
    if (run_notes(target).ended_there && facts.reported.disk == disk::inconsistent) {
        // It has had an error since, and our end of the resync must not call it UpToDate.
        run_notes(target).ended_there = false;
        ++target.run.failed_bits;
        peer_.resync.finish(target);
    }
    if (is_sync_source(target.state.connection) && there == connection::connected &&
        facts.reported.disk == disk::inconsistent) {
        pair_of(all_).resyncs.target_gave_up(target);
    }
    if (is_older_than_resync(target, facts)) {
        facts.reported.connection = connection::wf_sync_uuid;
    }
    const auto view = state::look_at_peer_state(facts);
    const bool ends = view.meaning == state::peer_state_meaning::resync_ended ||
                      view.meaning == state::peer_state_meaning::verify_ended;
    if (ends) {
        // What else has changed there in the same moment it does not say again.
        force_state(target, state::role_and_pause_of(facts.reported));
    }
    switch (view.meaning) {
    case state::peer_state_meaning::closing:
        if (!state::well_formed(facts.reported)) {
            peer_.protocol_error("the peer's STATE names states that do not exist");
        }
        return;
    case state::peer_state_meaning::resync_ended:
        run_notes(target).ended_there = true;
        if (view.all_synced) {
            peer_.resync.finish(target);
        } else {
            pair_of(all_).resyncs.finish_if_settled(target);
        }
        return;
    case state::peer_state_meaning::verify_ended:
        peer_.verify.finish(target);
        return;
    case state::peer_state_meaning::take:
        if (!peer_.is_numbered() && state::disk_appears_uncompared(facts)) {
            peer_.reconnect(
                "the peer attached a disk without a handshake: reconnecting to compare the disks");
            return;
        }
        finish_state(target, facts, view, view.connection);
        if (peer_.is_numbered()) {
            pair_of(all_).reports.follow_resync(target, there);
        }
        return;
    case state::peer_state_meaning::handshake:
        break;
    }
    if (!target.own.has_disk(disk::negotiating)) {
        finish_state(target, facts, view, view.connection);
        return;
    }
    if (state::attaches_cross(facts)) {
        peer_.reconnect(
            "both nodes attached their disks at once: reconnecting to compare the disks");
        return;
    }
    decide(target, facts, view);
}

// No split-brain policy may decide between the two sites of a takeover.
static bool needs_discard(const state::handshake_input& input,
                          const state::handshake_decision& decision) {
    return (decision.sync == state::sync_role::source || decision.split_brain_found) &&
           !input.self.discard_my_data && !input.peer.discard_my_data &&
           state::identity(input.peer.uuids.current) != state::uuid_just_created;
}

void volume_handshake::decide(peer_volume& target, const state::peer_state_facts& facts,
                              state::peer_state_view view) {
    local_disk& own = *target.own.disk;
    state::handshake_input input = input_of(target, facts);
    const auto missed_end = state::after_missed_end_of_sync(input.self, input.peer, input);
    if (missed_end) {
        input.self = *missed_end;
    } else {
        input.peer =
            state::after_missed_end_of_sync(input.peer, input.self, input).value_or(input.peer);
    }
    auto decision = decision_on(target, input);
    // A refusal may be all the answer that an older version gives.
    if (!decision.refused() && state::answers_later(facts)) {
        view.meaning = state::peer_state_meaning::take;
        finish_state(target, facts, view, view.connection);
        return;
    }
    all_.log(log_level::info, target, "drbd_sync_handshake:");
    all_.log(log_level::info, target,
             fmt::format("self {} bits:{} flags:{}", state::text(input.self.uuids).view(),
                         input.self.bits, input.self.discard_my_data ? 1 : 0));
    all_.log(log_level::info, target,
             fmt::format("peer {} bits:{} flags:{}", state::text(input.peer.uuids).view(),
                         input.peer.bits, notes(target).uuids->flags));
    all_.checkpoints.log_histories(target);
    if (awaits_discard(target) && !decision.refused()) {
        if (needs_discard(input, decision)) {
            peer_.disconnect_at_once(discard_is_awaited);
            return;
        }
        set_awaited_discards(target.own, 0);
    }
    if (decision.demote_first && !demote_victim()) {
        input.demotion_refused = true;
        decision = decision_on(target, input);
    }
    all_.log(log_level::info, target,
             fmt::format("uuid_compare()={} by rule {}: {}", decision.compared.result,
                         decision.rule.empty() ? std::to_string(decision.compared.rule)
                                               : std::string(decision.rule),
                         decision.text()));
    if (decision.amendment != state::amendment::none) {
        pair_of(all_).reports.amend(target, decision.amendment);
        peer_.reconnect("the UUIDs do not show which disk is newer: reconnecting");
        return;
    }
    if (decision.kept_bits > 0) {
        all_.log(log_level::info, target,
                 fmt::format("No resync, but {} bits in bitmap!", decision.kept_bits));
    }
    if (!target.checkpoints.heard) {
        target.peer_changes = {input.peer.bits, 0, all_.world.unix_time()};
    }
    call_handlers(target, decision);
    if (decision.refused()) {
        marker("inconsistent-source-refuses",
               decision.refusal == state::refusal::source_inconsistent);
        const bool is_mutual = decision.refusal != state::refusal::target_is_primary &&
                               decision.refusal != state::refusal::source_inconsistent &&
                               !input.demotion_refused;
        // Who only wanted to know is done; the other waits for a connection that is meant.
        switch (state::on_refusal(facts, is_mutual, peer_.handshake.is_dry_run_of_peer_only())) {
        case state::refusal_consequence::disconnect:
            if (decision.refusal == state::refusal::target_is_primary) {
                pair_of(all_).fencing.peer_is_newer();
            }
            peer_.disconnect_at_once(fmt::format("{} {}", decision.text(), decision.remedy()),
                                     decision.refusal == state::refusal::split_brain
                                         ? parting::split_brain
                                     : pair_of(all_).fencing.superseded() ? parting::superseded
                                                                          : parting::refused);
            return;
        case state::refusal_consequence::drop:
            peer_.drop_link(connection::broken_pipe, decision.text());
            return;
        case state::refusal_consequence::fail_own_disk:
            target.own.io_error_seen = false;
            force_state(target, change_to(disk::failed));
            return;
        case state::refusal_consequence::peer_attach_aborted:
            // It decides alike, and drops its disk; but first it has to hear of ours.
            pair_of(all_).states.send_uuids(target);
            pair_of(all_).states.send_state(target);
            force_state(target, state_change{}.with_peer(disk::diskless));
            return;
        }
    }
    if (state::marks_need_generation(input, decision) && !notes(target.own).peer_is_ahead) {
        pair_of(all_).generations.make_new(target.own);
        peer_.reconnect(
            "the peer may lack blocks that are marked here: reconnecting to resync them");
        return;
    }
    if (missed_end) {
        own.set_generation(state::finish_sync_source(own.generation()));
    }
    own.set_generation(state::corrected_self(own.generation(), decision.compared.correction));
    const auto corrected = state::corrected_peer(input.peer.uuids, decision.compared.correction);
    notes(target).uuids = with_generation(corrected, *notes(target).uuids);
    const connection next = decision.next_connection();
    agree_on_block(target, notes(target).sizes, input.peer.role, next);
    decision.full ? mark_all(target, facts, next) : finish_state(target, facts, view, next);
}

// All bits are set and stored before the state says that a full sync runs; until then a crash
// leaves FULL_SYNC behind. The peer, whose disk may be faster, goes on meanwhile: its STATE and its
// bitmap are of the state that follows, and are looked at after it.
void volume_handshake::mark_all(peer_volume& target, const state::peer_state_facts& facts,
                                connection decided) {
    local_disk& own = *target.own.disk;
    all_.log(log_level::notice, target,
             "Writing the whole bitmap, full sync required after drbd_sync_handshake.");
    if (peer_.is_numbered() &&
        state::identity(notes(target).uuids->current) == state::uuid_just_created) {
        // The target takes that for its generation.
        own.set_generation(state::ahead_of_peer(state::finish_sync_source(own.generation()),
                                                all_.world.random_number()));
    }
    const auto go_on = [this, number = target.number, facts, decided](bool stored) {
        if (stored) {
            finish_state(*peer_.find(number), facts, state::look_at_peer_state(facts), decided);
        }
        peer_.link.end_pause(number);
    };
    peer_.link.pause_data(target.number);
    store_full_sync(target.own, peer_.while_connected(go_on));
}

// A change of role waits for the end of a handshake, since the peer decides by the role that it was
// sent. This one follows from the decision, which the peer makes alike; it hears of it afterwards.
bool volume_handshake::demote_victim() {
    const auto judged = all_.plane->states.change(all_, change_to(role::secondary),
                                                  state::change_kind::by_handshake);
    if (judged < verdict::success) {
        return false;
    }
    demoted_in_link_ = peer_.link.serial;
    return true;
}

void volume_handshake::call_handlers(peer_volume& target,
                                     const state::handshake_decision& decision) {
    if (decision.handlers.initial_split_brain) {
        all_.helpers.call_for_volume("initial-split-brain", target.own, {});
    }
    if (decision.split_brain_found && !decision.refused()) {
        all_.log(log_level::notice, target, "Split-Brain detected, automatically solved");
        if (decision.sync == state::sync_role::target) {
            save_discarded_data(target);
        }
    }
    if (decision.handlers.pri_lost_after_sb) {
        all_.helpers.call_for_volume("pri-lost-after-sb", target.own, {});
    }
    if (decision.handlers.split_brain) {
        all_.log(log_level::error, target,
                 "Split-Brain detected but unresolved, dropping connection!");
        all_.helpers.call_for_volume("split-brain", target.own, {});
    }
    if (decision.handlers.pri_lost) {
        all_.helpers.call_for_volume("pri-lost", target.own, {});
    }
}

// It was restarted, and may have lost its cache; but it has flushed all that we had sent. (An
// in-kernel peer says so before it flushes.) What it had cached before that matters only to a node
// that is to live on its disk.
bool volume_handshake::has_all_that_was_sent(const peer_volume& target) const {
    return peer_.handshake.peer_is_lockstep() && target.own.state.suspended_fencing &&
           peer_.transfers.epochs_open() == 0 &&
           (!target.may_cache_writes || target.own.has_disk(disk::up_to_date));
}

// The peer has agreed to a full sync since it sent this STATE, and sends no bitmap for that.
static bool crosses_invalidate(const peer_volume& target, const state::peer_state_facts& facts,
                               connection next) {
    const connection now = target.state.connection;
    return next == connection::wf_bitmap_t && facts.reported.connection == connection::connected &&
           (now == connection::starting_sync_t ||
            (now == connection::wf_sync_uuid && facts.own.connection != now));
}

void volume_handshake::finish_state(peer_volume& target, const state::peer_state_facts& facts,
                                    const state::peer_state_view& view, connection next) {
    if (crosses_invalidate(target, facts, next)) {
        marker("invalidate-crosses-comparison");
        peer_.reconnect("an invalidate has crossed a forced promotion: reconnecting to compare the "
                        "disks");
        return;
    }
    if (state::cannot_thaw(target.whole_state(), view, next,
                           notes(target.own).new_generation_due) &&
        !has_all_that_was_sent(target)) {
        all_.log(log_level::error, target,
                 "Aborting Connect, can not thaw IO with an only Consistent peer");
        peer_.transfers.give_up_peer();
        // Frozen for fencing it has completed nothing since. Between our own nodes the blocks that
        // are marked now say enough, and a generation would look like changes if it crashed.
        const bool marks_tell =
            peer_.handshake.peer_is_lockstep() && target.own.state.suspended_fencing &&
            target.own.disk != nullptr &&
            (target.bits().weight() > 0 || target.own.state.disk == disk::up_to_date);
        if (!marks_tell) {
            pair_of(all_).generations.make_new(target.own);
            notes(target.own).generation_is_idle = target.own.state.suspended_fencing;
        }
        force_state(all_, state_change{}.with_suspended_no_data(false));
        if (!all_.common.suspended()) {
            pair_of(all_).generations.make_due(); // the other volumes go on as well
        }
        // Frozen for fencing it stays so: nobody has said that the peer is out, and nothing that it
        // lacks is completed before it is back as sync target, or fenced.
        peer_.protocol_error("the peer has been restarted");
        return;
    }
    if (next == connection::wf_bitmap_s &&
        state::restarted_while_frozen(target.whole_state(), view)) {
        peer_.transfers.leave_to_resync(target.own);
    }
    notes(target).consider_resync = false;
    if (view.meaning == state::peer_state_meaning::handshake &&
        target.own.has_disk(disk::negotiating)) {
        // Compared anew.
        notes(target).own_behind = false;
        notes(target).is_behind = false;
    }
    const bool agrees =
        notes(target).primary_may_refuse && facts.reported.connection >= connection::connected;
    notes(target).primary_may_refuse &= !agrees;
    notes(target).primary_may_refuse |=
        state::frozen_primary_connects(target.whole_state(), facts.reported, next);
    // (The in-kernel DRBD says so of a disk that it was about to sync, too.)
    if (peer_.handshake.peer_is_lockstep() && state::goes_on_with_ours(facts.reported)) {
        notes(target).own_behind = false;
    }
    const state::volume_state before = target.whole_state();
    // While the bitmap was being written something may have happened; the facts of the packet
    // still hold, our own state is taken anew.
    state::peer_state_facts fresh = facts;
    fresh.own = target.whole_state();
    notes(target).incarnation = peer_.handshake.peer_incarnation();
    // A disk that was not compared, since the peer has none, is worth what it would be alone.
    const bool not_compared =
        target.own.state.disk == disk::negotiating && facts.reported.disk < disk::negotiating;
    disk negotiated = notes(target.own).negotiated_disk;
    if (not_compared) {
        const auto alone = pair_of(all_).states.context(&target.own).negotiating;
        negotiated = alone ? alone->disk : disk::diskless;
    }
    if (notes(target).numbered.disk_is_untold) {
        marker("both-attach-untold");
        negotiated = disk::negotiating; // the peer may have one by the time that it hears of ours
    }
    const auto adoption = state::adopt_peer_state(fresh, view, next, negotiated);
    const auto judged = all_.plane->states.change(target, adoption.wanted, adoption.kind);
    if (judged < verdict::success) {
        peer_.disconnect_at_once(
            fmt::format("the peer's state was rejected: {}", state::text(judged)));
        return;
    }
    if (agrees && target.own.disk != nullptr && !peer_.is_numbered() &&
        state::peer_begins_to_write(target.whole_state(), target.own.disk->generation())) {
        pair_of(all_).generations.make_new(target.own);
    }
    if (not_compared && target.own.state.disk == disk::outdated) {
        pair_of(all_).states.send_state(target); // the peer takes what is negotiated for good
    }
    if (state::peer_must_hear(before, target.whole_state(), facts.reported)) {
        pair_of(all_).states.send_uuids(target);
        pair_of(all_).states.send_state(target);
    }
    if (!comparing()) {
        peer_.handshake.cancel_deadline();
        // Either's word was for this comparison, not for that of a disk which comes later.
        peer_.handshake.set_discard_my_data(false);
        peer_.handshake.forget_peer_discards();
    }
    if (target.own.disk != nullptr && target.own.disk->superblock_dirty()) {
        target.own.disk->store_superblock();
    }
}

} // namespace lockstep::replica

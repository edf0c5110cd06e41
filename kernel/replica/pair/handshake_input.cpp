// What the rules of kernel/state are told about two nodes, and what they say. Nothing is changed
// here.
#include "kernel/replica/core/peer/handshake.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

// It gets our UUIDS after the decision.
static bool attaches_disk(const peer_volume& target) {
    return target.connected() && target.state.peer_disk == disk::diskless;
}

// DRBD 8.4 cannot be told of an unbroken resync. But if it has gone on from our generation, it
// becomes the source anyway, and this node need not take its own leftover marks for changes. A disk
// that is attached while connected has no timeout for the peer's decision, so it does not rely on
// it.
static bool drbd_has_gone_on(const peer_volume& target, const state::handshake_input& input) {
    return !input.peer_is_lockstep && target.own.state.disk != disk::negotiating &&
           !target.peer.is_numbered() && !input.peer.discard_my_data &&
           state::identity(input.self.uuids.current) == state::identity(input.peer.uuids.bitmap);
}

state::peer_state_facts volume_handshake::facts_of(const peer_volume& target,
                                                   const wire::state_word& word) const {
    state::peer_state_facts facts;
    facts.own = target.whole_state();
    facts.reported = state::unpack(word.bits);
    facts.peer_uuids_known = notes(target).uuids.has_value();
    facts.peer_uuids_old = notes(target).uuids_are_old;
    facts.peer_inconsistent =
        notes(target).uuids && (notes(target).uuids->flags & wire::uuid_flag::inconsistent) != 0;
    facts.consider_resync = notes(target).consider_resync;
    facts.peer_restarted = peer_was_restarted(target);
    facts.bits_left = target.own.disk != nullptr ? target.bits().weight() : 0;
    facts.bits_failed = target.run.failed_bits;
    return facts;
}

state::handshake_input volume_handshake::input_of(const peer_volume& target,
                                                  const state::peer_state_facts& facts) const {
    const local_disk& own = *target.own.disk;
    state::handshake_input input;
    input.self.uuids = own.generation();
    // Compared as they were sent, so that both nodes see the same numbers.
    const bool peer_attaches = attaches_disk(target);
    input.self.bits = peer_attaches ? own.bits.weight() : notes(target).last_sent_bits;
    input.self.sync_is_unbroken =
        peer_attaches ? tells_of_unbroken_sync(target) : notes(target).last_sent_unbroken;
    input.self.discard_my_data = peer_.handshake.discard_my_data();
    input.self.crashed_primary = target.own.crashed_primary;
    input.self.disk = own_disk_state(target.own);
    // As it was sent: a demotion by the policy may have come in between, for another volume.
    input.self.role = demoted_in_link_ == peer_.link.serial ? role::primary : target.own.state.role;
    input.self.peer_is_out = notes(target).last_sent_peer_disk == disk::outdated;
    input.self.has_stayed =
        (peer_.handshake.own_rules() & has_stayed) != 0 ||
        (peer_attaches ? tells_of_staying(target) : notes(target).last_sent_stayed);
    input.self.is_idle = has_no_own_changes(target);
    const wire::uuids& peer = *notes(target).uuids;
    input.peer.uuids = generation_in(peer);
    input.peer.bits = peer.bits_set;
    input.peer.discard_my_data =
        (peer.flags & wire::uuid_flag::discard_my_data) != 0 || peer_.handshake.peer_discards();
    input.peer.crashed_primary = (peer.flags & wire::uuid_flag::crashed_primary) != 0;
    input.peer.disk = state::real_peer_disk(facts.reported.disk, facts.peer_inconsistent);
    input.peer.role = facts.reported.role;
    input.peer.peer_is_out = facts.reported.peer_disk == disk::outdated;
    input.peer.has_stayed = (peer_.handshake.peer_rules() & has_stayed) != 0 ||
                            (peer.flags & wire::uuid_flag::stayed) != 0;
    input.peer.is_idle = (peer.flags & wire::uuid_flag::idle) != 0;
    input.peer.sync_is_unbroken = (peer.flags & wire::uuid_flag::unbroken_sync) != 0;
    input.self.has_differences = own.super.has(format::md_flag::has_differences);
    input.peer.has_differences = (peer.flags & wire::uuid_flag::has_differences) != 0;
    input.self.history = checkpoints::own_history(target);
    input.peer.history = checkpoints::peer_history(target);
    input.disk_in_state = target.own.state.disk;
    input.protocol_version = peer_.link.rules.version;
    input.features = peer_.link.rules.features;
    input.resolve_conflicts = peer_.link.resolve_conflicts;
    input.peer_is_lockstep = peer_.handshake.peer_is_lockstep();
    input.self.sync_is_unbroken |= drbd_has_gone_on(target, input) && own.sync_is_unbroken();
    input.survivor_counts = (peer_.handshake.peer_rules() & rule_survivor_counts) != 0;
    if ((peer_.handshake.peer_rules() & rule_never_synced) != 0) {
        input.device_bits = own.bits.bits();
    }
    input.unchanged_side_yields = (peer_.handshake.peer_rules() & rule_unchanged_side) != 0;
    input.freezes_alone = target.own.options.fencing == options::fencing::resource_and_stonith;
    input.is_asynchronous = peer_.net.protocol != options::protocol::c;
    input.after_sb_0pri = peer_.net.after_sb_0pri;
    input.after_sb_1pri = peer_.net.after_sb_1pri;
    input.after_sb_2pri = peer_.net.after_sb_2pri;
    input.always_asbp = peer_.net.always_asbp;
    input.rr_conflict = peer_.net.rr_conflict;
    input.dry_run = peer_.handshake.is_dry_run();
    return input;
}

state::numbered_decision volume_handshake::decision_on(const peer_volume& target,
                                                       const state::handshake_input& input) const {
    if (!peer_.is_numbered()) {
        return {state::decide(input), {}};
    }
    state::numbered_input numbered{pair_of(all_).reports.own_record(target),
                                   notes(target).numbered.record, !target.connected(),
                                   target.connected() ? 0 : notes(target).numbered.new_part_bits};
    if (!attaches_disk(target)) {
        numbered.self.claims = notes(target).numbered.claimed;
    }
    return state::decide_numbered(input, numbered);
}

// A Primary without a disk connects, and the generation that it has named is not that of the disk.
bool volume_handshake::presents_other_data(const peer_volume& target,
                                           const state::volume_state& reported) const {
    const auto differ = [](std::uint64_t presented, std::uint64_t on_disk) {
        return presented != 0 && state::identity(presented) != state::identity(on_disk);
    };
    if (!pair_of(all_).connecting.is_open()) {
        return false;
    }
    if (target.own.has_disk()) {
        return reported.role == role::primary && reported.disk < disk::negotiating &&
               differ(notes(target).numbered.presented_there,
                      target.own.disk->generation().current);
    }
    return all_.common.role == role::primary && reported.disk >= disk::inconsistent &&
           notes(target).uuids &&
           differ(notes(target).numbered.presented, notes(target).uuids->current);
}

vote volume_handshake::vote_on(const peer_volume& target, const wire::state_word& word) const {
    const state::peer_state_facts facts = facts_of(target, word);
    const state::peer_state_view view = state::look_at_peer_state(facts);
    if (view.meaning == state::peer_state_meaning::closing ||
        presents_other_data(target, facts.reported)) {
        return vote::retry;
    }
    connection next = view.connection;
    if (view.meaning == state::peer_state_meaning::handshake) {
        const auto decision = decision_on(target, input_of(target, facts));
        if (decision.amendment != state::amendment::none) {
            return vote::retry;
        }
        if (decision.refused()) {
            return vote::no;
        }
        next = decision.next_connection();
    }
    return state::cannot_thaw(facts.own, view, next, notes(target.own).new_generation_due)
               ? vote::retry
               : vote::yes;
}

} // namespace lockstep::replica

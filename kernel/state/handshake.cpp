// From the comparison of the generations to the decision: disk states, policies, roles.
#include "kernel/state/handshake.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "kernel/base/marker.hpp"
#include "kernel/state/split_brain_policy.hpp"

namespace lockstep::state {

namespace {

using options::rr_conflict;

handshake_input mirrored(const handshake_input& input) {
    handshake_input other = input;
    other.self = input.peer;
    other.peer = input.self;
    other.peer.disk = disk_as_seen(input);
    other.disk_in_state = other.self.disk;
    other.resolve_conflicts = !input.resolve_conflicts;
    return other;
}

// Identifiers that cross (each current generation is an ancestor of the other) make both nodes
// target. They cannot come about in operation, but damaged metadata can say it.
comparison compare_both_ways(const handshake_input& input) {
    comparison found = compare(input);
    const bool directed = std::abs(found.result) <= compare_full;
    if (directed && compare(mirrored(input)).result != -found.result) {
        found.result = compare_split_brain_full;
        found.correction = correction::none;
    }
    return found;
}

// It had no base until it began a resync, and has completed nothing alone since. The other one
// never took that resync up, and has written: so it is merely older, as it was before.
bool has_only_begun_sync(const replica_record& older, const replica_record& newer,
                         const comparison& found) {
    const bool had_base =
        identity(older.uuids.bitmap) == identity(older.uuids.history[0] + uuid_sync_offset);
    // A resync that the newer node began in vain has moved its base into the history.
    const bool start_is_undone = found.correction == correction::own_start_undone ||
                                 found.correction == correction::peer_start_undone;
    marker("resync-start-undone", start_is_undone && older.sync_is_unbroken);
    const std::uint64_t base = start_is_undone ? newer.uuids.history[0] : newer.uuids.bitmap;
    return older.sync_is_unbroken && !had_base && !newer.is_idle &&
           identity(older.uuids.current) == identity(base);
}

// Frozen from the loss of the peer on, it has completed nothing: only the other one was allowed to
// go on alone, as one of the two disks says.
bool was_left_out(const handshake_input& input, const replica_record& older,
                  const replica_record& newer) {
    const disk its_disk = &older == &input.self ? disk_as_seen(input) : older.disk;
    return input.survivor_counts && input.freezes_alone && !older.peer_is_out &&
           (newer.peer_is_out || its_disk == disk::outdated);
}

// Zero, or the split brain that the identifiers alone do not show. Without a common base of both
// bitmaps (the full results) it is an ambiguous one.
int hidden_split_brain(const handshake_input& input, const comparison& found) {
    const bool directed = std::abs(found.result) <= compare_full;
    const bool went_on = directed && found.rule >= 50 && found.rule <= 80;
    const replica_record& older = found.result < 0 ? input.self : input.peer;
    const replica_record& newer = found.result < 0 ? input.peer : input.self;
    if (!went_on || !hides_changes(older) || has_only_begun_sync(older, newer, found) ||
        was_left_out(input, older, newer)) {
        return 0;
    }
    return std::abs(found.result) == compare_full ? compare_split_brain_full : compare_split_brain;
}

bool disks_decide(const handshake_input& input) {
    const bool own_bad = input.self.disk == disk::inconsistent;
    const bool peer_bad = input.peer.disk == disk::inconsistent;
    return (own_bad && input.peer.disk > disk::inconsistent) ||
           (peer_bad && input.self.disk > disk::inconsistent);
}

// create-md and set-gi have declared this disk UpToDate, and its first attach has marked every
// block. Those bits record no writes.
bool was_never_synced(const replica_record& which, const handshake_input& input) {
    return input.device_bits && which.bits >= *input.device_bits && which.uuids.bitmap == 0 &&
           which.uuids.history[0] == 0 && !which.peer_is_out;
}

// Equal generations between two Lockstep nodes, and bits set: who is the source? Both nodes answer
// alike. The first difference counts: Primary, a disk that has been synced, better disk, more bits
// (it knows of more blocks that the other may lack), and at last who accepted the meta connection.
survivor source_of_kept_bits(const handshake_input& input) {
    const replica_record& self = input.self;
    const replica_record& peer = input.peer;
    const disk own_disk = disk_as_seen(input); // no more may count here
    if (self.role != peer.role && (self.role == role::primary || peer.role == role::primary)) {
        return self.role == role::primary ? survivor::self : survivor::peer;
    }
    if (was_never_synced(self, input) != was_never_synced(peer, input)) {
        return was_never_synced(peer, input) ? survivor::self : survivor::peer;
    }
    if (own_disk != peer.disk) {
        return own_disk > peer.disk ? survivor::self : survivor::peer;
    }
    return by_least_changes(input);
}

// A verify or a scrub marks its differences on both disks. Nothing tells which of two Secondaries
// has the good blocks, so a resync could overwrite the only good copy.
bool marks_name_no_source(const handshake_input& input) {
    const auto is_candidate = [](const replica_record& side, disk state) {
        return side.role != role::primary && state >= disk::consistent && side.has_differences;
    };
    return is_candidate(input.self, disk_as_seen(input)) &&
           is_candidate(input.peer, input.peer.disk);
}

bool kept_bits_are_synced(const handshake_input& input) {
    // Of two Primaries whose disks are both in use neither can be the target. One whose disk was
    // away has to be demoted for it.
    const bool both_in_use = input.self.role == role::primary && input.peer.role == role::primary &&
                             disk_as_seen(input) == disk::up_to_date &&
                             input.peer.disk == disk::up_to_date;
    return input.peer_is_lockstep && (input.self.bits != 0 || input.peer.bits != 0) &&
           input.self.disk > disk::inconsistent && input.peer.disk > disk::inconsistent &&
           !both_in_use && !marks_name_no_source(input);
}

void sync_towards(handshake_decision& decision, survivor data) {
    decision.sync = data == survivor::self ? sync_role::source : sync_role::target;
}

// Puts a directed result (-2..2) into the decision.
void take_direction(handshake_decision& decision, int result) {
    decision.full = std::abs(result) == compare_full;
    if (result != compare_same) {
        sync_towards(decision, result > 0 ? survivor::self : survivor::peer);
    }
}

refusal refusal_of(int result) {
    switch (result) {
    case compare_unrelated:
        return refusal::unrelated_data;
    case compare_needs_protocol_91:
        return refusal::needs_newer_protocol;
    case compare_needs_feature:
        return refusal::needs_feature;
    default:
        return refusal::none;
    }
}

unsigned count_primaries(const handshake_input& input) {
    return (input.self.role == role::primary ? 1U : 0U) +
           (input.peer.role == role::primary ? 1U : 0U);
}

void solve_by_hand(handshake_decision& decision, const handshake_input& input) {
    if (input.self.discard_my_data == input.peer.discard_my_data) {
        decision.refusal = refusal::split_brain;
        decision.handlers.split_brain = true;
        return;
    }
    decision.solved_by_hand = true;
    sync_towards(decision, input.peer.discard_my_data ? survivor::self : survivor::peer);
}

// `ambiguous`: no common generation is known since when the bitmaps would count, so only a full
// sync makes both sides equal. The in-kernel DRBD does one where a policy decides, but trusts the
// bitmaps where --discard-my-data does; all bits set on our side make it full there too.
void solve_split_brain(handshake_decision& decision, const handshake_input& input, bool ambiguous) {
    decision.split_brain_found = true;
    decision.handlers.initial_split_brain = true;
    decision.primaries = count_primaries(input);
    decision.full = ambiguous;
    if (!ambiguous || input.always_asbp) {
        const policy_result solved = by_policy(input, decision.primaries);
        decision.demote_first = solved.demote_first;
        decision.handlers.pri_lost_after_sb = solved.demotion_failed;
        if (solved.who != survivor::nobody) {
            decision.solved_by_policy = true;
            sync_towards(decision, solved.who);
            return;
        }
    }
    solve_by_hand(decision, input);
}

// A Primary starts a generation when it loses its peer, whether or not it writes afterwards. A
// Secondary that has marked no block since then loses nothing as the sync target.
void let_unchanged_side_yield(handshake_decision& decision, const handshake_input& input) {
    const auto can_yield = [](const replica_record& side) {
        return side.bits == 0 && side.role != role::primary;
    };
    if (can_yield(input.self) || can_yield(input.peer)) {
        const comparison compared = decision.compared;
        decision = {};
        decision.compared = compared;
        const survivor changed = can_yield(input.peer) ? survivor::self : survivor::peer;
        sync_towards(decision, can_yield(input.self) == can_yield(input.peer)
                                   ? source_of_kept_bits(input)
                                   : changed);
    }
}

void choose_direction(handshake_decision& decision, const handshake_input& input) {
    const int hidden = hidden_split_brain(input, decision.compared);
    const int result = hidden != 0 ? hidden : decision.compared.result;
    if (disks_decide(input)) {
        decision.by_disk_states = true;
        decision.full = std::abs(result) == compare_full || result == compare_split_brain_full;
        sync_towards(decision,
                     input.self.disk > disk::inconsistent ? survivor::self : survivor::peer);
    } else if (std::abs(result) == compare_split_brain && input.survivor_counts &&
               input.self.is_idle != input.peer.is_idle) {
        // Only one of the two has gone on.
        decision.full = result == compare_split_brain_full;
        sync_towards(decision, input.self.is_idle ? survivor::peer : survivor::self);
    } else if (result == compare_split_brain && input.survivor_counts && input.self.is_idle &&
               count_primaries(input) < 2) {
        // Neither has: as if they were of the generation that both come from.
        sync_towards(decision, source_of_kept_bits(input));
    } else if (std::abs(result) == compare_split_brain) {
        solve_split_brain(decision, input, result == compare_split_brain_full);
        if (decision.refused() && result == compare_split_brain && input.unchanged_side_yields) {
            let_unchanged_side_yield(decision, input);
        }
    } else if (result == compare_same && kept_bits_are_synced(input)) {
        decision.both_lockstep = true;
        sync_towards(decision, source_of_kept_bits(input));
    } else {
        take_direction(decision, result);
    }
}

// No bitmap covers what a restored or exchanged disk lacks, so the resync is a full one. A disk
// that was rolled back lacks acknowledged writes, so only the administrator makes it the source.
void distrust_bitmaps(handshake_decision& decision, const handshake_input& input) {
    const bool own_is_old = input.self.history == disk_history::rolled_back;
    const bool one_is_old = own_is_old != (input.peer.history == disk_history::rolled_back);
    const bool both_have_data =
        input.self.disk > disk::inconsistent && input.peer.disk > disk::inconsistent;
    const sync_role natural = own_is_old ? sync_role::target : sync_role::source;
    if (both_have_data && one_is_old && decision.sync != natural && !decision.solved_by_hand) {
        const replica_record& old = own_is_old ? input.self : input.peer;
        const bool may_have_written =
            old.uuids.bitmap != 0 ||
            identity(input.self.uuids.current) != identity(input.peer.uuids.current);
        const comparison compared = decision.compared;
        decision = may_have_written ? decide_split_brain(input, true) : handshake_decision{};
        decision.compared = compared;
        decision.sync = may_have_written ? decision.sync : natural;
    } else if (both_have_data && decision.sync == sync_role::none) {
        sync_towards(decision, source_of_kept_bits(input));
    }
    decision.full = true;
}

} // namespace

disk real_peer_disk(disk shown, bool inconsistent_flag) {
    if (shown != disk::negotiating) {
        return shown;
    }
    return inconsistent_flag ? disk::inconsistent : disk::consistent;
}

disk disk_as_seen(const handshake_input& input) {
    return input.disk_in_state == disk::negotiating
               ? real_peer_disk(disk::negotiating, input.self.disk == disk::inconsistent)
               : input.self.disk;
}

std::optional<replica_record> after_missed_end_of_sync(const replica_record& source,
                                                       const replica_record& target,
                                                       const handshake_input& settings) {
    const bool has_finished = std::ranges::any_of(target.uuids.history, [&](std::uint64_t each) {
        return identity(each) == identity(source.uuids.bitmap);
    });
    // The flag alone may be from before the resync; the role in the identifier is from its end.
    const bool target_was_ahead = settings.is_asynchronous && target.crashed_primary &&
                                  (target.uuids.current & uuid_primary_bit) != 0;
    // Of one generation it remains the source as a Primary, which may hold what its peer is still
    // to get; and for a target that may have lost its cache.
    const bool target_has_all =
        target.has_stayed || target.role == role::primary || target_was_ahead;
    const bool stays_source = identity(source.uuids.current) == identity(target.uuids.current) &&
                              (source.role == role::primary || !target_has_all);
    if (!source.sync_is_unbroken || source.uuids.bitmap == 0 || !has_finished || stays_source) {
        return std::nullopt;
    }
    replica_record ended = source;
    ended.uuids = finish_sync_source(source.uuids);
    // Any other source stores that of its target for as long as the resync runs: flags_to_store().
    ended.peer_is_out &= settings.freezes_alone;
    ended.crashed_primary &= !target_was_ahead; // that crash the resync has settled
    return ended;
}

// A source that missed the end of a resync keeps its base, and makes no new generation when it goes
// on alone. If the peer, which had finished, went on too, the identifiers call the first one merely
// older. Its set bits betray it: a node in sync with the generation that the other went on from
// has no base and nothing marked. Bits that are only left over from the resync, or from a crash,
// look the same. Unless the disk says that they are (after_missed_end_of_sync), we choose a
// rare false alarm over silently discarded writes. The in-kernel DRBD does not look.
bool hides_changes(const replica_record& older) {
    return older.uuids.bitmap != 0 && older.bits != 0;
}

// A source needs usable data. A Primary never becomes target, whatever rr-conflict says: the data
// would change under those who use it. The in-kernel DRBD lets it happen for "violently".
void check_direction(handshake_decision& decision, const handshake_input& input) {
    if (decision.sync == sync_role::source && input.self.disk <= disk::inconsistent) {
        decision.refusal = refusal::source_inconsistent;
        return;
    }
    const bool primary = input.self.role == role::primary && !decision.demote_first &&
                         input.disk_in_state >= disk::consistent;
    if (decision.sync != sync_role::target || !primary) {
        return;
    }
    decision.handlers.pri_lost = input.rr_conflict == rr_conflict::call_pri_lost;
    decision.refusal = refusal::target_is_primary;
}

handshake_decision decide_split_brain(const handshake_input& input, bool ambiguous) {
    handshake_decision decision;
    solve_split_brain(decision, input, ambiguous);
    return decision;
}

handshake_decision decide(const handshake_input& input) {
    handshake_decision decision;
    decision.compared = compare_both_ways(input);
    decision.refusal = refusal_of(decision.compared.result);
    if (decision.refused()) {
        return decision;
    }
    choose_direction(decision, input);
    if (!decision.refused() && (input.self.history != disk_history::continuous ||
                                input.peer.history != disk_history::continuous)) {
        distrust_bitmaps(decision, input);
    }
    if (!decision.refused()) {
        check_direction(decision, input);
    }
    if (!decision.refused() && input.dry_run) {
        decision.refusal = refusal::dry_run;
    }
    if (decision.sync == sync_role::none) {
        decision.full = false;
        decision.kept_bits = input.self.bits;
        decision.kept_bits_peer = input.peer.bits;
    }
    return decision;
}

bool marks_need_generation(const handshake_input& input, const handshake_decision& decision) {
    const bool counts = input.self.role == role::primary
                            ? input.self.disk >= disk::outdated
                            : input.self.disk > disk::outdated && input.peer.disk == disk::outdated;
    return !input.peer_is_lockstep && decision.kept_bits > 0 && counts &&
           input.peer.role != role::primary;
}

connection handshake_decision::next_connection() const {
    if (refused()) {
        return connection::standalone;
    }
    switch (sync) {
    case sync_role::source:
        return connection::wf_bitmap_s;
    case sync_role::target:
        return connection::wf_bitmap_t;
    case sync_role::none:
        break;
    }
    return connection::connected;
}

} // namespace lockstep::state

// The first rule that applies, or its mirror image. C, B and H are this node's current identifier,
// its bitmap identifier and its history, pC, pB and pH the peer's; the lowest bit is masked.
//
//  rule                       applies if                              this node is
//  just-created-both          C = 4 and pC = 4                        -
//  just-created-peer          pC = 4                                  source, full
//  from here on C = pC:
//  sync-source-missed-finish  they connect, B is set and pB is not    source
//  reconnected (120)          both claim to reconnect                 -
//  crashed-primary (121)      protocol A or B, only this one crashed  source
//  lost-quorum                this one claims it; both: resolver      source*
//  reconnected                this one claims it, the peer crashed    source*
//  reconnected                one claims it, or both                  -
//  both-off                   this one crashed; both: not resolver    source*
//  both-off                   none crashed                            -
//  from here on they differ:
//  bitmap-self                B = pC                                  source
//  bitmap-self-other          pC is the base of another bitmap        source
//  history-self               pC is in H, and C is not in pH          source, full
//  bitmap-both                B = pB, not 0                           split brain
//  history-both               H and pH have something in common       split brain, ambiguous
//  history-both               otherwise                               unrelated
//
//  * unless the other one has the better disk, or else is Primary.
#include "kernel/state/numbered_handshake.hpp"

#include <algorithm>
#include <cstdlib>
#include <span>

#include "kernel/base/marker.hpp"

namespace lockstep::state {

namespace {

constexpr std::uint32_t version_of_better_disk = 119;
constexpr std::uint32_t version_of_early_reconnect = 120;
constexpr std::uint32_t version_of_reversal = 121; // and of the rule crashed-primary

struct finding {
    enum class kind : std::uint8_t {
        firm,
        went_on,       // one has a later generation
        missed_finish, // holds only if the source is UpToDate
        by_claim,      // the two with a star
        by_crash,
    };

    int result = compare_same; // as comparison::result
    std::string_view rule;
    kind how = kind::firm;

    bool yields() const { return how == kind::by_claim || how == kind::by_crash; }
};

int source_if(bool holds, int extent = compare_bitmap) {
    return holds ? extent : -extent;
}

bool is_new(std::uint64_t uuid) {
    return identity(uuid) == 0 || identity(uuid) == uuid_just_created;
}

bool is_among(std::uint64_t uuid, std::span<const std::uint64_t> all) {
    return !is_new(uuid) && std::ranges::any_of(all, [uuid](std::uint64_t each) {
        return identity(each) == identity(uuid);
    });
}

finding compare_claims(const handshake_input& input, const claims& own, const claims& peer) {
    using enum finding::kind;
    const bool both_reconnect = own.reconnects && peer.reconnects;
    if (both_reconnect && input.protocol_version >= version_of_early_reconnect) {
        return {compare_same, "reconnected"};
    }
    if (input.protocol_version >= version_of_reversal && input.is_asynchronous &&
        own.crashed_primary != peer.crashed_primary) {
        return {source_if(own.crashed_primary), "crashed-primary"};
    }
    if (own.lost_quorum || peer.lost_quorum) {
        const bool both = own.lost_quorum && peer.lost_quorum;
        return {source_if(both ? input.resolve_conflicts : own.lost_quorum), "lost-quorum",
                by_claim};
    }
    if (own.reconnects || peer.reconnects) {
        const bool survived = !both_reconnect && (own.reconnects ? peer : own).crashed_primary;
        return survived ? finding{source_if(own.reconnects), "reconnected", by_claim}
                        : finding{compare_same, "reconnected"};
    }
    if (own.crashed_primary || peer.crashed_primary) {
        const bool both = own.crashed_primary && peer.crashed_primary;
        return {source_if(both ? !input.resolve_conflicts : own.crashed_primary), "both-off",
                by_crash};
    }
    return {compare_same, "both-off"};
}

finding compare_descent(const generation& own, const generation& peer,
                        const numbered_input& numbered) {
    using enum finding::kind;
    const bool by_our_bitmap = is_among(peer.current, {&own.bitmap, 1});
    const bool by_its_bitmap = is_among(own.current, {&peer.bitmap, 1});
    const bool is_newer = by_our_bitmap || is_among(peer.current, numbered.self.other_bases);
    const bool is_older = by_its_bitmap || is_among(own.current, numbered.peer.other_bases);
    if (is_newer && is_older) {
        return {compare_unrelated, "bitmap-peer"}; // DRBD 9 makes targets of both
    }
    if (is_newer) {
        return {compare_bitmap, by_our_bitmap ? "bitmap-self" : "bitmap-self-other", went_on};
    }
    if (is_older) {
        return {-compare_bitmap, by_its_bitmap ? "bitmap-peer" : "bitmap-peer-other", went_on};
    }
    const bool remembers = is_among(peer.current, numbered.self.history);
    if (remembers != is_among(own.current, numbered.peer.history)) {
        return {source_if(remembers, compare_full), remembers ? "history-self" : "history-peer",
                went_on};
    }
    if (identity(own.bitmap) != 0 && identity(own.bitmap) == identity(peer.bitmap)) {
        return {compare_split_brain, "bitmap-both"};
    }
    const bool related = std::ranges::any_of(numbered.self.history, [&](std::uint64_t each) {
        return is_among(each, numbered.peer.history);
    });
    return {related ? compare_split_brain_full : compare_unrelated, "history-both"};
}

finding compare_numbered(const handshake_input& input, const numbered_input& numbered) {
    const generation& own = input.self.uuids;
    const generation& peer = input.peer.uuids;
    if (is_new(own.current)) {
        return is_new(peer.current) ? finding{compare_same, "just-created-both"}
                                    : finding{-compare_full, "just-created-self"};
    }
    if (is_new(peer.current)) {
        return {compare_full, "just-created-peer"};
    }
    if (identity(own.current) != identity(peer.current)) {
        return compare_descent(own, peer, numbered);
    }
    if (numbered.connects && missed_finish(own, peer)) {
        return {compare_bitmap, "sync-source-missed-finish", finding::kind::missed_finish};
    }
    if (numbered.connects && missed_finish(peer, own)) {
        return {-compare_bitmap, "sync-target-peer-missed-finish", finding::kind::missed_finish};
    }
    return compare_claims(input, numbered.self.claims, numbered.peer.claims);
}

bool better_disk_is_source(const handshake_input& input, const finding& found) {
    const disk own = disk_as_seen(input);
    if (own == input.peer.disk) {
        return false;
    }
    if (found.yields() && input.protocol_version >= version_of_better_disk) {
        return true;
    }
    return std::min(own, input.peer.disk) == disk::inconsistent &&
           (found.result == compare_same || found.how == finding::kind::by_crash);
}

sync_role role_by(bool is_source) {
    return is_source ? sync_role::source : sync_role::target;
}

disk disk_of(const handshake_input& input, bool own) {
    return own ? disk_as_seen(input) : input.peer.disk;
}

// --discard-my-data holds even against an older disk.
void obey_discard(numbered_decision& decision, const handshake_input& input) {
    const bool keeps = input.peer.discard_my_data;
    if (input.protocol_version >= version_of_reversal && keeps != input.self.discard_my_data &&
        decision.sync == role_by(!keeps) && disk_of(input, keeps) > disk::inconsistent) {
        decision.sync = role_by(keeps);
        decision.solved_by_policy = false;
        decision.demote_first = false;
        decision.solved_by_hand = true;
    }
}

void yield_to_primary(numbered_decision& decision, const handshake_input& input) {
    const bool here = input.self.role == role::primary;
    const bool there = input.peer.role == role::primary;
    if (here || there) {
        marker("frozen-primary-insists");
        decision.sync = here && there ? sync_role::none : role_by(here);
    }
}

void refuse_split_brain(numbered_decision& decision) {
    decision.refusal = refusal::split_brain;
    decision.split_brain_found = true;
    decision.handlers.initial_split_brain = decision.handlers.split_brain = true;
}

void check_source_and_target(numbered_decision& decision, const handshake_input& input,
                             const numbered_input& numbered, const finding& found) {
    const bool is_source = decision.sync == sync_role::source;
    const replica_record& target = is_source ? input.peer : input.self;
    // It has crashed as Primary since the end of its resync, with writes that it had not sent.
    const bool was_ahead = found.how == finding::kind::missed_finish && input.is_asynchronous &&
                           target.crashed_primary && target.bits != 0 &&
                           (target.uuids.current & uuid_primary_bit) != 0 &&
                           target.disk > disk::outdated;
    const bool has_changes = found.how == finding::kind::went_on && hides_changes(target);
    const bool has_only_grown = target.bits == numbered.new_part_bits;
    marker("older-disk-has-only-grown", has_changes && has_only_grown);
    // The peer sees no split brain there, and so applies no policy.
    const bool is_hidden = (was_ahead || (has_changes && !has_only_grown)) &&
                           target.disk > disk::inconsistent && !target.discard_my_data;
    // A node without quorum gives in, whatever the policy says.
    const bool is_overruled =
        decision.solved_by_policy && !(is_source ? numbered.self : numbered.peer).has_quorum;
    if (is_hidden || is_overruled) {
        refuse_split_brain(decision);
        // Below version 121 it gives up its data only for a split brain that it sees.
        if (is_hidden && !is_source && input.peer.discard_my_data && !input.dry_run) {
            decision.amendment = amendment::new_generation;
        }
    } else if (!is_source && input.peer.disk == disk::inconsistent) {
        decision.refusal = refusal::source_inconsistent;
    } else {
        check_direction(decision, input);
    }
}

amendment amend_missed_finish(const handshake_input& input, bool was_source) {
    const disk source = disk_of(input, was_source);
    const disk target = disk_of(input, !was_source);
    // Such a target takes the base as its generation, so the source must not retire it.
    const bool needs_base =
        target <= disk::outdated && (source == disk::consistent || source == disk::outdated);
    if (input.self.bits == 0 && input.peer.bits == 0 && !needs_base) {
        // The disks are equal, and no resync is worth a refusal.
        if (was_source) {
            return amendment::retire_base;
        }
        if (target > disk::outdated &&
            (input.self.role == role::primary || source != disk::up_to_date)) {
            return amendment::new_generation;
        }
    }
    if (source == disk::up_to_date || std::max(source, target) == disk::inconsistent) {
        return amendment::none;
    }
    // There would be no resync.
    const bool stays_source = source == disk::consistent || source >= target;
    if (was_source) {
        return stays_source ? amendment::new_generation : amendment::retire_base;
    }
    return stays_source ? amendment::take_its_base : amendment::new_generation;
}

// Who has a base makes no generation when it goes on alone. The table asks for the base only when
// the two connect, and only if that is not the current generation, as after a torn superblock.
bool would_overlook_base(const handshake_input& input, const numbered_input& numbered,
                         sync_role own) {
    if (identity(input.self.uuids.current) != identity(input.peer.uuids.current)) {
        return false;
    }
    const auto may_have_gone_on = [&numbered](const replica_record& which) {
        return hides_changes(which) && which.disk > disk::outdated &&
               (numbered.connects || which.role != role::primary);
    };
    return (own != sync_role::source && may_have_gone_on(input.self)) ||
           (own != sync_role::target && may_have_gone_on(input.peer) && !numbered.connects);
}

// Below version 121 a Primary that has crashed yields to a better disk, also under the protocols A
// and B, where it alone may have what it has flushed.
bool would_lose_flushed(const handshake_input& input, const numbered_input& numbered,
                        const finding& found, sync_role own) {
    return own == sync_role::target && found.how == finding::kind::by_crash &&
           input.is_asynchronous && !numbered.peer.claims.crashed_primary &&
           input.self.disk > disk::outdated && !input.self.discard_my_data &&
           input.peer.role != role::primary && !input.peer.peer_is_out;
}

// Connected without a resync DRBD 9 clears its bitmap.
bool would_forget_marks(const handshake_input& input, const numbered_input& numbered) {
    const bool would_spoil =
        input.protocol_version < version_of_better_disk && input.self.disk < input.peer.disk;
    return numbered.connects && !would_spoil && (input.self.bits != 0 || input.peer.bits != 0) &&
           input.self.disk > disk::inconsistent && !numbered.self.claims.lost_quorum &&
           (input.self.role != role::primary || input.peer.role != role::primary);
}

} // namespace

claims claims_of(const replica_record& self, bool insists) {
    claims said;
    // Under the protocols A and B that would make even an Inconsistent disk the source. Without
    // marks it has nothing to give, and could win against one that has.
    said.crashed_primary = self.crashed_primary && self.bits != 0 && self.disk > disk::inconsistent;
    said.lost_quorum = self.disk > disk::inconsistent &&
                       (insists || (self.bits != 0 && self.role == role::primary));
    said.reconnects = self.has_stayed && !said.crashed_primary && !said.lost_quorum;
    return said;
}

numbered_decision decide_numbered(const handshake_input& input, const numbered_input& numbered) {
    const finding found = compare_numbered(input, numbered);
    numbered_decision decision;
    if (found.result == compare_unrelated) {
        decision.refusal = refusal::unrelated_data;
    } else if (std::abs(found.result) == compare_split_brain) {
        static_cast<handshake_decision&>(decision) =
            decide_split_brain(input, found.result == compare_split_brain_full);
    } else if (better_disk_is_source(input, found)) {
        decision.by_disk_states = std::min(input.self.disk, input.peer.disk) == disk::inconsistent;
        decision.sync = role_by(disk_as_seen(input) > input.peer.disk);
    } else if (found.result != compare_same) {
        decision.sync = role_by(found.result > 0);
        decision.full = std::abs(found.result) == compare_full;
    }
    decision.rule = found.rule;
    decision.compared.result = found.result;
    obey_discard(decision, input);
    if (found.yields() && !better_disk_is_source(input, found)) {
        yield_to_primary(decision, input);
    }
    if (decision.sync != sync_role::none) {
        check_source_and_target(decision, input, numbered, found);
    }
    if (decision.refusal == refusal::split_brain) {
        return decision;
    }
    if (input.dry_run) {
        decision.refusal = decision.refused() ? decision.refusal : refusal::dry_run;
    } else if (found.how == finding::kind::missed_finish) {
        decision.amendment = amend_missed_finish(input, found.result > 0);
    } else if (would_overlook_base(input, numbered, decision.sync) ||
               would_lose_flushed(input, numbered, found, decision.sync)) {
        decision.amendment =
            numbered.connects ? amendment::new_generation : amendment::reconnect_only;
    } else if (!decision.refused() && decision.sync == sync_role::none &&
               would_forget_marks(input, numbered)) {
        decision.amendment = amendment::insist;
    }
    return decision;
}

bool missed_finish(const generation& source, const generation& target) {
    return identity(source.current) == identity(target.current) && identity(target.bitmap) == 0 &&
           identity(source.bitmap) != 0 && identity(source.bitmap) != identity(source.current);
}

generation as_numbered_source(const generation& own, std::uint64_t target_current) {
    const bool is_known = identity(target_current) == identity(own.current) ||
                          identity(target_current) == identity(own.bitmap);
    return is_known || is_new(target_current)
               ? own
               : ahead_of_peer(finish_sync_source(own), target_current);
}

generation as_numbered_target(const generation& own, std::uint64_t source_bitmap, role own_role) {
    const bool gives_up_own =
        is_new(own.current) || identity(own.bitmap) == identity(source_bitmap);
    return gives_up_own && identity(source_bitmap) != 0
               ? adopt_sync_uuid(own, source_bitmap, own_role)
               : finish_sync_source(own);
}

generation for_peer_without_disk(const generation& own, std::uint64_t peer_current, role own_role) {
    return own.bitmap == 0 ? new_current(own, peer_current, own_role)
                           : follow_peer(own, peer_current, own_role);
}

} // namespace lockstep::state

#include "kernel/replica/mesh/split_brain.hpp"

#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/state/split_brain_policy.hpp"

namespace lockstep::replica::mesh {

// If neither disk has changes, all pairs of the two sides have to choose alike.
static bool loses_tie(const peer_volume& there, const report& said) {
    return state_of(there.own).lineage[0] < said.lineage[0];
}

victim victim_of(const peer_volume& there) {
    const peer& other = there.peer;
    const report& said = *state_of(there).heard;
    if (other.handshake.discard_my_data() != state_of(other).heard->discards) {
        return state_of(other).heard->discards ? victim::peer : victim::self;
    }
    const bool is_used_there = state_of(other).heard->is_primary || said.roster != 0;
    const victim chosen = victim_by_policy(there, said, is_used_there);
    if (chosen != victim::nobody || other.link.rules.mesh_version < 2) {
        return chosen;
    }
    // Each promotion starts a generation. An unused disk that has marked no block loses nothing.
    const bool own_can_yield =
        !is_primary(other.all) && !follows(there.own) && there.bits().weight() == 0;
    const bool peer_can_yield = !is_used_there && (said.marked & own_bit(there.own)) == 0;
    if (own_can_yield) {
        return peer_can_yield && !loses_tie(there, said) ? victim::peer : victim::self;
    }
    return peer_can_yield ? victim::peer : victim::nobody;
}

bool yields_without_changes(const peer_volume& there) {
    const report& said = *state_of(there).heard;
    return !there.peer.handshake.discard_my_data() &&
           victim_by_policy(there, said,
                            state_of(there.peer).heard->is_primary || said.roster != 0) ==
               victim::nobody;
}

static state::policy_result apply_policies(const peer_volume& there, const report& said,
                                           bool is_used_there) {
    const peer& other = there.peer;
    const bool is_used_here = is_primary(other.all) || follows(there.own);

    state::handshake_input input;
    input.after_sb_0pri = other.net.after_sb_0pri;
    input.after_sb_1pri = other.net.after_sb_1pri;
    input.after_sb_2pri = other.net.after_sb_2pri;
    input.self.role = is_used_here ? state::role::primary : state::role::secondary;
    // A report tells only whether blocks are marked.
    input.self.bits = there.bits().weight() != 0 ? 1 : 0;
    input.peer.bits = (said.marked & own_bit(there.own)) != 0 ? 1 : 0;
    input.resolve_conflicts = loses_tie(there, said);
    return state::by_policy(input, (is_used_here ? 1 : 0) + (is_used_there ? 1 : 0));
}

victim victim_by_policy(const peer_volume& there, const report& said, bool is_used_there) {
    const state::policy_result found = apply_policies(there, said, is_used_there);
    if (found.who == state::survivor::nobody || found.demote_first) {
        return victim::nobody;
    }
    return found.who == state::survivor::self ? victim::peer : victim::self;
}

bool demote_for_policy(peer_volume& there) {
    machinery& all = there.peer.all;
    const report& said = *state_of(there).heard;
    const wire::node_report& node = *state_of(there.peer).heard;
    if (node.discards != there.peer.handshake.discard_my_data() ||
        !apply_policies(there, said, node.is_primary || said.roster != 0).demote_first) {
        return false;
    }
    // A Secondary waits for its Primary, which comes to the same verdict.
    if (is_primary(all) && !all.demoting()) {
        demote(all, false, [&other = there.peer, number = there.number](const outcome& end) {
            peer_volume* const found = other.find(number);
            if (!end.ok && found != nullptr && other.is_connected()) {
                other.all.helpers.call_for_peer("pri-lost-after-sb", *found, {});
                refuse_split_brain(*found);
            }
        });
    }
    return true;
}

bool wait_for_demotion(peer_volume& there) {
    peer& other = there.peer;
    const bool has_own = there.bits().weight() != 0;
    const bool has_theirs = (state_of(there).heard->marked & own_bit(there.own)) != 0;
    if (other.net.rr_conflict != options::rr_conflict::retry_connect ||
        other.link.rules.mesh_version < 2 || has_own == has_theirs) {
        return false;
    }
    if (has_theirs && is_primary(other.all)) {
        supersede(other.all);
        return true;
    }
    return has_own && state_of(other).heard->is_primary;
}

void refuse_split_brain(peer_volume& there) {
    machinery& all = there.peer.all;
    all.helpers.call_for_peer("initial-split-brain", there, {});
    all.helpers.call_for_peer("split-brain", there, {});
    part(there.peer,
         "Split-Brain detected but unresolved. On each node whose changes are to be lost: drbdadm "
         "secondary; drbdadm disconnect; drbdadm connect --discard-my-data. On the others: drbdadm "
         "connect.",
         parting::split_brain);
}

void note_split_brain_solved(peer_volume& there, victim loser) {
    if (loser == victim::self) {
        save_discarded_data(there);
    }
    there.peer.all.helpers.call_for_peer("initial-split-brain", there, {});
    there.peer.all.log(log_level::warning, there,
                       loser == victim::peer ? "Split-Brain detected, solved. Sync from this node"
                       : there.peer.handshake.discard_my_data()
                           ? "Split-Brain detected, manually solved. Sync from peer node"
                           : "Split-Brain detected, automatically solved. Sync from peer node");
}

} // namespace lockstep::replica::mesh

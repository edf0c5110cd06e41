#include "kernel/replica/mesh/common/split_brain.hpp"

#include "kernel/replica/core/integrity/divergence.hpp"
#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/state/split_brain_policy.hpp"

namespace lockstep::replica::mesh {

// If neither disk has changes, all pairs of nodes from the two sides have to choose alike.
static bool loses_tie(const peer_volume& peer_device, const report& received) {
    return state_of(peer_device.own).lineage[0] < received.lineage[0];
}

static bool is_used_there(const peer_volume& peer_device) {
    return state_of(peer_device.peer).received->is_primary ||
           state_of(peer_device).received->roster != 0;
}

static bool is_used_here(const peer_volume& peer_device) {
    return is_primary(peer_device) || is_member(peer_device.own);
}

// A report tells only whether blocks are marked.
static bool has_changes_there(const peer_volume& peer_device, const report& received) {
    return (received.marked & own_bit(peer_device.own)) != 0;
}

static bool discards_differ(const peer& remote) {
    return remote.handshake.discard_my_data() != state_of(remote).received->discards;
}

victim victim_of(const peer_volume& peer_device) {
    const peer& remote = peer_device.peer;
    const report& received = *state_of(peer_device).received;
    if (discards_differ(remote)) {
        return remote.handshake.discard_my_data() ? victim::self : victim::peer;
    }
    const victim chosen = victim_by_policy(peer_device, received, is_used_there(peer_device));
    if (chosen != victim::nobody || remote.link.rules.mesh_version < 2) {
        return chosen;
    }
    // Each promotion starts a generation. An unused disk that has marked no block loses nothing.
    const bool own_can_yield = !is_used_here(peer_device) && peer_device.bits().weight() == 0;
    const bool peer_can_yield =
        !is_used_there(peer_device) && !has_changes_there(peer_device, received);
    if (own_can_yield) {
        return peer_can_yield && !loses_tie(peer_device, received) ? victim::peer : victim::self;
    }
    return peer_can_yield ? victim::peer : victim::nobody;
}

bool yields_without_changes(const peer_volume& peer_device) {
    return !peer_device.peer.handshake.discard_my_data() &&
           victim_by_policy(peer_device, *state_of(peer_device).received,
                            is_used_there(peer_device)) == victim::nobody;
}

static state::policy_result apply_policies(const peer_volume& peer_device, const report& received,
                                           bool is_used_there) {
    const options::net_options& net = peer_device.peer.net;
    state::handshake_input input;
    input.after_sb_0pri = net.after_sb_0pri;
    input.after_sb_1pri = net.after_sb_1pri;
    input.after_sb_2pri = net.after_sb_2pri;
    input.self.role = is_used_here(peer_device) ? role::primary : role::secondary;
    input.self.bits = peer_device.bits().weight() != 0 ? 1 : 0;
    input.peer.bits = has_changes_there(peer_device, received) ? 1 : 0;
    input.resolve_conflicts = loses_tie(peer_device, received);
    return state::by_policy(input, (is_used_here(peer_device) ? 1 : 0) + (is_used_there ? 1 : 0));
}

victim victim_by_policy(const peer_volume& peer_device, const report& received,
                        bool is_used_there) {
    const state::policy_result found = apply_policies(peer_device, received, is_used_there);
    if (found.who == state::survivor::nobody || found.demote_first) {
        return victim::nobody;
    }
    return found.who == state::survivor::self ? victim::peer : victim::self;
}

bool demote_for_policy(peer_volume& peer_device) {
    machinery& resource = peer_device.peer.all;
    if (discards_differ(peer_device.peer) ||
        !apply_policies(peer_device, *state_of(peer_device).received, is_used_there(peer_device))
             .demote_first) {
        return false;
    }
    // A Secondary waits for its leader, which comes to the same verdict.
    if (is_primary(resource) && !resource.demoting()) {
        demote(resource, false,
               peer_device.while_present([](peer_volume& found, const outcome& end) {
                   if (!end.ok && found.peer.is_connected()) {
                       found.peer.all.helpers.call_for_peer("pri-lost-after-sb", found, {});
                       refuse_split_brain(found);
                   }
               }));
    }
    return true;
}

bool wait_for_demotion(peer_volume& peer_device) {
    peer& remote = peer_device.peer;
    const bool has_own = peer_device.bits().weight() != 0;
    const bool has_theirs = has_changes_there(peer_device, *state_of(peer_device).received);
    if (remote.net.rr_conflict != options::rr_conflict::retry_connect ||
        remote.link.rules.mesh_version < 2 || has_own == has_theirs) {
        return false;
    }
    if (has_theirs && is_primary(remote)) {
        supersede(remote.all);
        return true;
    }
    return has_own && state_of(remote).received->is_primary;
}

void refuse_split_brain(peer_volume& peer_device) {
    helpers& handlers = peer_device.peer.all.helpers;
    handlers.call_for_peer("initial-split-brain", peer_device, {});
    handlers.call_for_peer("split-brain", peer_device, {});
    begin_disconnect(
        peer_device.peer,
        "Split-Brain detected but unresolved. On each node whose changes are to be lost: drbdadm "
        "secondary; drbdadm disconnect; drbdadm connect --discard-my-data. On the others: drbdadm "
        "connect.",
        parting::split_brain);
}

void note_split_brain_solved(peer_volume& peer_device, victim loser) {
    machinery& resource = peer_device.peer.all;
    if (loser == victim::self) {
        save_discarded_data(peer_device);
    }
    resource.helpers.call_for_peer("initial-split-brain", peer_device, {});
    resource.log(log_level::warning, peer_device,
                 loser == victim::peer ? "Split-Brain detected, solved. Sync from this node"
                 : peer_device.peer.handshake.discard_my_data()
                     ? "Split-Brain detected, manually solved. Sync from peer node"
                     : "Split-Brain detected, automatically solved. Sync from peer node");
}

} // namespace lockstep::replica::mesh

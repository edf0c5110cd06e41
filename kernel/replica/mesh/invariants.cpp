#include "kernel/replica/mesh/invariants.hpp"

#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

bool is_subset(node_mask part, node_mask whole) {
    return (part & ~whole) == 0;
}

// In the DRBD 9 protocol, two-phase commits take the place of these votes.
const char* broken_vote_invariant(const machinery& resource) {
    const node& own = node_of(resource);
    if ((own.leader != nullptr) != (own.backed != 0 && own.claim == 0)) {
        return "A node has a leader exactly while it votes for another node.";
    }
    if (own.leader != nullptr &&
        (!state_of(*own.leader).heard || state_of(*own.leader).heard->claim != own.backed)) {
        return "A vote ends with the candidacy for which it was given, or with the connection.";
    }
    if (is_primary(resource) && !own.is_superseded && own.claim == 0) {
        return "A Primary votes for itself until it is superseded.";
    }
    if (own.claim != 0 && !is_primary(resource) && !own.candidacy) {
        return "Only a candidate or a Primary asks for votes.";
    }
    return nullptr;
}

const char* broken_leader_invariant(const volume& target) {
    const machinery& resource = *target.owner;
    const office& leader = state_of(target).office;
    const wire::roster& set = leader.roster;
    if (!is_subset(set.in_step, set.recipients)) {
        return "Each disk that is in sync receives the writes.";
    }
    if ((set.witnesses & set.recipients) != 0) {
        return "A tie-breaker receives no writes.";
    }
    if (!is_subset(leader.dropped, set.members())) {
        return "Only a member of the replica set can be dropped from it.";
    }
    if ((!is_primary(resource) || node_of(resource).is_superseded) &&
        (set.members() != 0 || leader.service == service::runs)) {
        return "Only a current Primary has a replica set and runs requests.";
    }
    if (leader.service != service::runs) {
        return nullptr;
    }
    if (!state_of(target).has_quorum) {
        return "Requests run only with quorum.";
    }
    if (set.in_step == 0) {
        return "Requests run only while a disk is in sync.";
    }
    if (leader.generations_owed != 0) {
        return "Requests wait for the generations that follow a promotion or a lost disk.";
    }
    if (!is_confirmed(target)) {
        return "Requests wait until all members have stored the replica set.";
    }
    return nullptr;
}

const char* broken_member_invariant(const volume& target) {
    const volume_facts& own = state_of(target);
    const node_mask self = own_bit(target);
    if (node_of(*target.owner).backed == 0) {
        return "A member of a replica set votes for its Primary.";
    }
    if ((own.roster.members() & self) == 0) {
        return "A node keeps a replica set only while it is a member.";
    }
    if (own.lineage[0] != own.roster.lineage[0]) {
        return "A member has the generation of its replica set.";
    }
    if ((own.roster.recipients & self) != 0 && !target.has_disk()) {
        return "A member that receives writes has a disk.";
    }
    if ((own.roster.in_step & self) != 0 && !target.has_disk(disk::up_to_date)) {
        return "The disk of a member that is in sync is UpToDate.";
    }
    return nullptr;
}

const char* broken_resync_invariant(const volume& target) {
    unsigned sources = 0;
    for (const peer_volume* each : target.at) {
        const connection now = each->state.connection;
        if (state_of(*each).heard && !each->peer.link.up) {
            return "A peer's report is forgotten with its connection.";
        }
        if (now > connection::connected && now < connection::ahead && !target.has_disk()) {
            return "A resync or verify needs a disk.";
        }
        sources += now == connection::sync_target ? 1 : 0;
    }
    if (sources > 1) {
        return "A disk is resynced from one peer at a time.";
    }
    if (sources == 1 && target.state.disk != disk::inconsistent) {
        return "A sync target is Inconsistent.";
    }
    return nullptr;
}

} // namespace

const char* broken_role_invariant(const machinery& resource) {
    const node& own = node_of(resource);
    if (own.claim != 0 && own.claim != own.backed) {
        return "A node that asks for votes gives its own to nobody else.";
    }
    if (own.claim != 0 && own.leader != nullptr) {
        return "A node that asks for votes has no leader.";
    }
    if (own.is_superseded && own.backed != 0) {
        return "A superseded Primary takes no part in elections.";
    }
    if (is_primary(resource) && forwards(resource)) {
        return "The leader does not forward its requests.";
    }
    return nullptr;
}

const char* broken_invariant(const machinery& resource) {
    const node& own = node_of(resource);
    if (own.is_due) {
        return "An event ends only after the node has acted on all its changes.";
    }
    if (own.is_superseded && !is_primary(resource)) {
        return "Only a Primary is superseded.";
    }
    if (is_primary(resource) && (own.candidacy || own.leader != nullptr)) {
        return "A Primary is neither a candidate nor a follower.";
    }
    const bool is_native = !is_mixed(resource);
    const char* broken = broken_role_invariant(resource);
    if (broken == nullptr && is_native) {
        broken = broken_vote_invariant(resource);
    }
    for (const auto& [number, each] : resource.volumes) {
        if (broken == nullptr) {
            broken = broken_leader_invariant(*each);
        }
        if (broken == nullptr && is_native && follows(*each)) {
            broken = broken_member_invariant(*each);
        }
        if (broken == nullptr) {
            broken = broken_resync_invariant(*each);
        }
    }
    return broken;
}

} // namespace lockstep::replica::mesh

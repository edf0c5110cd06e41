// The words in which the rules of a mesh are written.
#pragma once

#include <algorithm>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

using state::connection;
using state::disk;
using state::kinship;

// DRBD's code for a request that is not valid.
constexpr int code_invalid = 162;

// From here to position_origin: a disk with all completed writes, but without an exact position.
constexpr std::uint64_t first_complete_rank = state::position_origin - (std::uint64_t{1} << 32U);

constexpr std::string_view client_has_disk =
    "the peer has a disk, and is configured without one here. Correct that, then: drbdadm adjust.";
constexpr std::string_view primary_is_superseded =
    "this Primary has older data. Stop what uses the device, then: drbdadm secondary --force; "
    "drbdadm connect.";
constexpr std::string_view unrelated_data =
    "Unrelated data. On the node to be overwritten: drbdadm down, create-md, up; on the others: "
    "drbdadm connect.";

inline node_mask own_bit(const volume& target) {
    return mask_of(*target.owner->node_id);
}
inline node_mask bit_of(const peer_volume& there) {
    return there.peer.node_ids ? mask_of(there.peer.node_ids->peer) : 0;
}
inline const options::disk_options& sync_options(const peer_volume& there) {
    return there.own_sync_options ? *there.own_sync_options : there.own.options;
}

inline bool is_primary(const machinery& all) {
    return all.common.role == state::role::primary;
}
inline std::uint64_t random_id(machinery& all) {
    return all.world.random_number() | 1U;
}

inline disk disk_of(const report& said) {
    return static_cast<disk>(said.disk);
}
inline bool has_disk(const report& said) {
    return disk_of(said) >= disk::inconsistent;
}
inline bool is_complete(const report& said) {
    return disk_of(said) >= disk::outdated;
}
// A node that has had no disk tells its peers the newest generation that it knows of.
inline bool relays_generation(const volume& target) {
    return target.is_client || (target.disk == nullptr && state_of(target).capacity_sectors == 0 &&
                                !is_mixed(*target.owner));
}
inline bool follows(const volume& target) {
    return state_of(target).roster.id != 0;
}
// The Primary does not wait for this disk: the protocol is A or B, and it has a good one itself.
inline bool trails(const volume& target) {
    const peer* const leader = node_of(*target.owner).leader;
    return leader != nullptr && leader->handshake.received_protocol() != options::protocol::c &&
           (state_of(target).roster.in_step & mask_of(leader->node_ids->peer)) != 0;
}

inline bool is_blank(const state::lineage& line) {
    return line[0] == state::uuid_just_created;
}

// Each is a report, or the facts of a volume.
template <class One, class Other>
kinship kinship_of(const One& one, const Other& other) {
    return state::kinship_of({one.lineage, one.bases}, {other.lineage, other.bases});
}

// No bitmap covers what the disk of the node `node_id` lacks.
template <class Target, class Source>
bool needs_full_sync(const Target& target, std::uint32_t node_id, const Source& source) {
    return is_blank(target.lineage) ||
           state::was_rolled_back(target.lineage[0], source.bases.at(node_id), source.lineage);
}

// Or a roster.
template <class One, class Other>
bool have_same_content(const One& one, const Other& other) {
    return one.lineage[0] == other.lineage[0] && one.position == other.position;
}

// For secondary_view.
template <class Disk>
std::uint64_t version_of(const Disk& one) {
    return one.lineage[0] ^ one.position;
}

template <class One, class Other>
bool is_ahead(const One& one, const Other& other) {
    const kinship found = kinship_of(one, other);
    return found == kinship::newer || (found == kinship::same && one.position > other.position);
}

// The peer stands behind the same claim as this node.
inline bool backs_same(const peer& other) {
    return state_of(other).heard && node_of(other.all).backed != 0 &&
           state_of(other).heard->backed == node_of(other.all).backed;
}

// The peers that have told of this volume.
template <class Use>
void each_neighbour(const volume& target, Use use) {
    for (peer_volume* each : target.at) {
        if (state_of(*each).heard) {
            use(*each, *state_of(*each).heard);
        }
    }
}

template <class Holds>
bool any_neighbour(const volume& target, Holds holds) {
    return std::ranges::any_of(target.at, [&](const peer_volume* each) {
        return state_of(*each).heard && holds(*each, *state_of(*each).heard);
    });
}

template <class Holds>
bool any_volume(const machinery& all, Holds holds) {
    return std::ranges::any_of(all.volumes,
                               [&](const auto& entry) { return holds(*entry.second); });
}

inline bool has_readable_peer(const volume& target) {
    return any_neighbour(target, [](const peer_volume& there, const report& said) {
        return there.serves_reads && disk_of(said) == disk::up_to_date;
    });
}

// This node or a neighbour knows of a later generation.
inline bool is_overtaken(const volume& target, const report& said) {
    return kinship_of(state_of(target), said) == kinship::newer ||
           any_neighbour(target, [&](const peer_volume&, const report& other) {
               return kinship_of(other, said) == kinship::newer;
           });
}

inline void look_again(machinery& all) {
    node_of(all).is_due = true;
}

} // namespace lockstep::replica::mesh

// Short questions about nodes, disks and reports, which the rules of both protocols ask.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "kernel/replica/mesh/common/node.hpp"

namespace lockstep::replica::mesh {

using state::kinship;

// DRBD's code for a request that is not valid.
constexpr int code_invalid = 162;
// A disk with a position from here to position_origin has all completed writes, but its exact
// position is not known.
constexpr std::uint64_t first_complete_rank = state::position_origin - (std::uint64_t{1} << 32U);

constexpr std::string_view client_has_disk =
    "the peer has a disk, and is configured without one here. Correct that, then: drbdadm adjust.";
constexpr std::string_view primary_is_superseded =
    "this Primary has older data. Stop what uses the device, then: drbdadm secondary --force; "
    "drbdadm connect.";
constexpr std::string_view unrelated_data =
    "Unrelated data. On the node to be overwritten: drbdadm down, create-md, up; on the others: "
    "drbdadm connect.";

inline std::uint64_t random_id(machinery& resource) {
    return resource.world.random_number() | 1U;
}

// --- nodes ---

inline node_mask own_bit(const volume& device) {
    return mask_of(*device.owner->node_id);
}

inline node_mask bit_of(const peer& remote) {
    return remote.node_ids ? mask_of(remote.node_ids->peer) : 0;
}

inline node_mask bit_of(const peer_volume& peer_device) {
    return bit_of(peer_device.peer);
}

// The node is the leader, or superseded. A forwarder does not count.
bool is_primary(const auto& part) {
    return role_of(part).is_primary();
}

bool is_superseded(const auto& part) {
    return role_of(part).as_superseded() != nullptr;
}

bool is_forwarder(const auto& part) {
    return role_of(part).as_forwarder() != nullptr;
}

// The peer that has this node's vote, or null.
peer* leader_of(const auto& part) {
    return role_of(part).voted_peer();
}

inline bool is_our_leader(const peer& remote) {
    return leader_of(remote) == &remote;
}

inline bool has_same_vote(const peer& remote) {
    const auto& received = state_of(remote).received;
    const std::uint64_t own = role_of(remote).voted_id();
    return received && own != 0 && received->backed == own;
}

inline bool is_disconnecting(const peer& remote) {
    return state_of(remote).disconnects_at != never;
}

// --- the leader's state ---

// Null unless this node is the leader.
inline leader_volume* led_volume(const volume& device) {
    const leader* const self = role_of(device).as_leader();
    return self != nullptr ? &self->volumes[device] : nullptr;
}

// The set is empty unless this node is the leader.
inline const replica_set& led_set(const volume& device) {
    return role_of(device).view(device).set;
}

inline service service_of(const volume& device) {
    const superseded* const self = role_of(device).as_superseded();
    return self != nullptr ? self->volumes[device].service : led_set(device).service();
}

inline bool own_disk_is_in_sync(const volume& device) {
    return (led_set(device).in_sync() & own_bit(device)) != 0;
}

// --- disks and reports ---

inline disk disk_of(const report& received) {
    return static_cast<disk>(received.disk);
}

inline bool has_disk(const report& received) {
    return disk_of(received) >= disk::inconsistent;
}

// The disk holds the whole data of some moment.
inline bool is_complete(const report& received) {
    return disk_of(received) >= disk::outdated;
}

inline bool is_blank(const state::lineage& history) {
    return history[0] == state::uuid_just_created;
}

// The local disk, or this tie-breaker, is in a replica set.
inline bool is_member(const volume& device) {
    return state_of(device).membership.id != 0;
}

// The leader does not wait for this disk: the protocol is A or B, and its own disk is in sync.
inline bool is_asynchronous(const volume& device) {
    const peer* const leader = leader_of(device);
    return leader != nullptr && leader->handshake.received_protocol() != options::protocol::c &&
           (state_of(device).membership.in_step & bit_of(*leader)) != 0;
}

// A third node is the leader, and its writes reach the two disks at different times.
inline bool is_written_by_third(const peer_volume& peer_device) {
    return is_member(peer_device.own) && !is_primary(peer_device) &&
           !is_our_leader(peer_device.peer);
}

inline const options::disk_options& sync_options(const peer_volume& peer_device) {
    return peer_device.own_sync_options ? *peer_device.own_sync_options : peer_device.own.options;
}

// The templates take a report or a volume_state, and have_same_content() a replica set too.
kinship kinship_of(const auto& one, const auto& other) {
    return state::kinship_of({one.lineage, one.bases}, {other.lineage, other.bases});
}

bool have_same_content(const auto& one, const auto& other) {
    return one.lineage[0] == other.lineage[0] && one.position == other.position;
}

bool is_ahead(const auto& one, const auto& other) {
    const kinship relation = kinship_of(one, other);
    return relation == kinship::newer ||
           (relation == kinship::same && one.position > other.position);
}

// The value of secondary_view::version.
std::uint64_t version_of(const auto& one) {
    return one.lineage[0] ^ one.position;
}

// No bitmap covers what the disk of the node `node_id` lacks.
bool needs_full_sync(const auto& target, std::uint32_t node_id, const auto& source) {
    return is_blank(target.lineage) ||
           state::was_rolled_back(target.lineage[0], source.bases.at(node_id), source.lineage);
}

inline bool is_newer(const state::lineage& history, const wire::roster& than) {
    return state::kinship_of({history, {}}, {than.lineage, {}}) == kinship::newer;
}

inline bool is_newer_than_led_set(const volume& device, const report& received) {
    const wire::roster& set = led_set(device).announced();
    return set.lineage[0] != 0 && is_newer(received.lineage, set);
}

// Neither disk is in a replica set, and the two have the same content.
inline bool is_equal_at_rest(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    const auto& received = state_of(peer_device).received;
    return received && received->roster == 0 && is_complete(*received) && !is_member(device) &&
           device.has_disk(disk::outdated) && have_same_content(*received, state_of(device));
}

// --- all peers or volumes ---

// A neighbour is a peer that has reported this volume in the present connection.
template <class Use>
void each_neighbour(const volume& device, Use use) {
    for (peer_volume* each : device.at) {
        if (const auto& received = state_of(*each).received) {
            use(*each, *received);
        }
    }
}

template <class Holds>
bool any_neighbour(const volume& device, Holds holds) {
    return std::ranges::any_of(device.at, [&](const peer_volume* each) {
        const auto& received = state_of(*each).received;
        return received && holds(*each, *received);
    });
}

template <class Holds>
bool any_report(const volume& device, Holds holds) {
    return any_neighbour(
        device, [&](const peer_volume&, const report& received) { return holds(received); });
}

template <class Holds>
bool any_node_report(const machinery& resource, Holds holds) {
    return std::ranges::any_of(resource.peers, [&](const peer* each) {
        const auto& received = state_of(*each).received;
        return received && holds(*each, *received);
    });
}

inline bool reports_disk(const report& received) {
    return has_disk(received);
}

inline bool reports_up_to_date(const report& received) {
    return disk_of(received) == disk::up_to_date;
}

inline bool reports_membership(const report& received) {
    return received.roster != 0;
}

// The metadata of all volumes are stored.
inline bool is_stored(const machinery& resource) {
    return !any_volume(resource,
                       [](const volume& each) { return !state_of(each).stored.is_current(); });
}

// This node or a neighbour knows a later generation than that of the report.
inline bool is_overtaken(const volume& device, const report& received) {
    return kinship_of(state_of(device), received) == kinship::newer ||
           any_report(device, [&](const report& other) {
               return kinship_of(other, received) == kinship::newer;
           });
}

} // namespace lockstep::replica::mesh

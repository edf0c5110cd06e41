#include "kernel/replica/mesh/common/quorum.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/engine_restart.hpp"
#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"

namespace lockstep::replica::mesh {

configured_nodes configured_for(const volume& device) {
    node_mask clients = device.is_client ? own_bit(device) : 0;
    node_mask disks = own_bit(device) | (device.has_disk() ? nodes_with_bitmaps(device) : 0);
    node_mask voteless = 0;
    for (const peer_volume* each : device.at) {
        clients |= each->peer.is_configured && each->is_client ? bit_of(*each) : 0;
        disks |= device.has_disk() ? 0 : bit_of(*each);
        voteless |= each->has_no_vote ? bit_of(*each) : 0;
        // As in DRBD 9, only the peers of a node are given that option.
        const auto& received = state_of(*each).received;
        voteless |= received && received->to_you.has_no_vote ? own_bit(device) : 0;
    }
    return {disks & ~clients, clients & ~voteless};
}

// An empty set, or one whose disks were all removed, stands for all configured nodes.
static node_mask voters_among(const configured_nodes& configured, node_mask set) {
    return (set & configured.disks) != 0 ? set & configured.all() : configured.all();
}

static state::votes count_among(const volume& device, node_mask set, node_mask present,
                                node_mask up_to_date) {
    const configured_nodes configured = configured_for(device);
    set = voters_among(configured, set);
    const node_mask clients = configured.tie_breakers & set;
    node_mask voters = configured.disks & set;
    const node_mask outdated = voters & state_of(device).left_outdated;
    voters &= ~outdated;
    const auto count = [](node_mask nodes) { return static_cast<unsigned>(std::popcount(nodes)); };
    return {count(voters & present & up_to_date),
            count(voters & present & ~up_to_date),
            count(outdated),
            count(voters & ~present),
            count(clients & present),
            count(clients & ~present)};
}

state::votes count_votes(const volume& device, node_mask present, node_mask up_to_date) {
    const wire::voter_sets sets = protocol_of(device).voters_in_force(device);
    const state::votes current = count_among(device, sets.current, present, up_to_date);
    return sets.next != sets.current && is_quorum(device, current)
               ? count_among(device, sets.next, present, up_to_date)
               : current;
}

static bool is_majority_of_disks(const volume& device, node_mask present) {
    const wire::voter_sets sets = protocol_of(device).voters_in_force(device);
    return std::ranges::all_of(std::array{sets.current, sets.next}, [&](node_mask set) {
        const state::votes counted = count_among(device, set, present, 0);
        return counted.here() > counted.unknown;
    });
}

// A disk in sync adds redundancy before it has a vote.
bool is_redundant(const volume& device, node_mask present, node_mask up_to_date) {
    const node_mask voters = protocol_of(device).voters_in_force(device).next;
    return state::has_redundancy(
        count_among(device, voters != 0 ? voters | up_to_date : 0, present, up_to_date),
        device.owner->resource_options.quorum_minimum_redundancy);
}

bool is_quorum(const volume& device, const state::votes& counted) {
    return state::has_quorum(counted, device.owner->resource_options.quorum,
                             protocol_of(device).tie_breakers_count(device));
}

state::votes votes_of_members(const volume& device) {
    const wire::roster& set = led_set(device).announced();
    return count_votes(device, set.members(), set.in_step);
}

bool is_dispensable(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    const replica_set& set = led_set(device);
    const node_mask members = set.announced().members() & ~(set.dropped() | bit_of(peer_device));
    const node_mask in_sync = set.announced().in_step & members;
    return device.owner->resource_options.quorum == options::node_count::off ||
           (is_quorum(device, count_votes(device, members, in_sync)) &&
            is_redundant(device, members, in_sync));
}

bool members_have_quorum(const volume& device) {
    return is_quorum(device, votes_of_members(device));
}

// The nodes that could vote for this one, and those of them that are UpToDate.
static std::pair<node_mask, node_mask> reachable_nodes(const volume& device) {
    const volume_state& own = state_of(device);
    const bool has_vote = (device.has_disk() || own.is_tie_breaker) && !defers_resync(device) &&
                          !is_newer_than_led_set(device, own.stored.last());
    node_mask present = has_vote ? own_bit(device) : 0;
    node_mask up_to_date = device.has_disk(disk::up_to_date) ? own_bit(device) : 0;
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        const bool is_free = state_of(each.peer).received->backed == 0 || has_same_vote(each.peer);
        if ((each.is_client ? received.is_witness
                            : has_disk(received) && !received.defers_resync) &&
            (!is_primary(device) || (is_free && !is_newer_than_led_set(device, received)))) {
            present |= bit_of(each);
            up_to_date |= reports_up_to_date(received) ? bit_of(each) : 0;
        }
    });
    return {present, up_to_date};
}

quorum_forecast forecast_quorum(const volume& device) {
    if (device.owner->resource_options.quorum == options::node_count::off) {
        return {};
    }
    const auto [present, up_to_date] = reachable_nodes(device);
    const wire::voter_sets sets = protocol_of(device).voters_in_force(device);
    const configured_nodes configured = configured_for(device);
    quorum_forecast made;
    made.absent =
        (voters_among(configured, sets.current) | voters_among(configured, sets.next)) & ~present;
    for (const peer_volume* each : device.at) {
        const node_mask lost = bit_of(*each) & present;
        if (lost != 0 &&
            !(is_quorum(device, count_votes(device, present & ~lost, up_to_date & ~lost)) &&
              is_redundant(device, present & ~lost, up_to_date & ~lost))) {
            made.needed |= lost;
        }
    }
    return made;
}

bool may_have_caught_up(const volume& device) {
    const wire::roster& set = led_set(device).announced();
    if (set.in_step == 0) {
        return count_among(device, 0, own_bit(device), 0).unknown > 0 ||
               std::ranges::any_of(device.at, [](const peer_volume* each) {
                   return each->peer.is_connected() && !each->is_client;
               });
    }
    node_mask following = is_member(device) ? own_bit(device) : 0;
    each_neighbour(device, [&following](const peer_volume& each, const report& received) {
        // An invited sync target has not answered yet, and cannot be a source.
        if (protocol_of(each).may_be_member(received) || disk_of(received) == disk::inconsistent) {
            following |= bit_of(each);
        }
    });
    return count_among(device, 0, set.members() & following, 0).unknown > 0;
}

static void yield_to_newer_data(volume& device, bool can_outvote) {
    each_neighbour(device, [&](peer_volume& each, const report& received) {
        if (!can_outvote && is_newer_than_led_set(device, received)) {
            supersede(*device.owner);
        }
        if (is_superseded(device)) {
            leave_as_superseded(each);
        }
    });
}

void judge_quorum(volume& device) {
    machinery& resource = *device.owner;
    volume_state& own = state_of(device);
    const options::node_count quorum = resource.resource_options.quorum;
    if (own.left_outdated != 0 && may_have_caught_up(device)) {
        own.left_outdated.set(0);
    }
    const auto [present, up_to_date] = reachable_nodes(device);
    const state::votes counted = count_votes(device, present, up_to_date);
    // Any majority of the disks has what the client knew before its restart.
    if (device.is_client && !own.is_tie_breaker && is_majority_of_disks(device, present)) {
        own.is_tie_breaker.set(true);
    }
    const bool has_votes = is_quorum(device, counted);
    if (is_primary(device)) {
        yield_to_newer_data(device, has_votes && state::is_exclusive(counted, quorum) &&
                                        !role_of(device).view(device).lacks_data);
    }
    const bool has_quorum =
        keeps_quorum_over_restart(device, has_votes) || quorum == options::node_count::off ||
        (has_votes && is_redundant(device, present, up_to_date) && !is_superseded(device));
    if (!own.has_quorum.set(has_quorum)) {
        return;
    }
    resource.log(log_level::notice, device,
                 has_quorum ? "quorum( no -> yes )" : "quorum( yes -> no )");
    if (!has_quorum && led_set(device).served_generation() != 0) {
        resource.helpers.call_for_volume("quorum-lost", device, {});
    }
    resource.world.changed();
}

} // namespace lockstep::replica::mesh

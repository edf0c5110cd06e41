// Which nodes count for the quorum of a volume. The arithmetic is in kernel/state/quorum.hpp.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"
#include "kernel/state/quorum.hpp"

namespace lockstep::replica::mesh {

struct configured_nodes {
    node_mask disks = 0;
    node_mask tie_breakers = 0;
    node_mask all() const { return disks | tie_breakers; }
};

configured_nodes configured_for(const volume& device);

// During a change of the voters, this counts in a set that lacks a quorum if there is one.
state::votes count_votes(const volume& device, node_mask present, node_mask up_to_date);
bool is_quorum(const volume& device, const state::votes& counted);
// The votes of the leader's replica set.
state::votes votes_of_members(const volume& device);
bool members_have_quorum(const volume& device);
// The nodes satisfy quorum-minimum-redundancy.
bool is_redundant(const volume& device, node_mask present, node_mask up_to_date);

// The leader keeps its quorum and its minimum redundancy if it also drops this member.
bool is_dispensable(const peer_volume& peer_device);

// What judge_quorum() would find after the loss of one more peer. It changes nothing.
struct quorum_forecast {
    node_mask needed = 0; // without any one of these peers this node would have no quorum
    node_mask absent = 0; // their votes count, and are missing
};
quorum_forecast forecast_quorum(const volume& device);

// Updates volume_state::has_quorum by the connected nodes. A leader that meets newer data and
// cannot outvote them is superseded.
void judge_quorum(volume& device);
// A disk outside the replica set could have resynced one that has left as Outdated.
bool may_have_caught_up(const volume& device);

} // namespace lockstep::replica::mesh

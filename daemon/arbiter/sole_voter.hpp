// Lets one of two voters keep the right to decide alone through its restarts. Pure.
//
// A node wins that right by the vote of the quorum device or by fencing the other, and stores it
// with the promise of its view. The right is valid only for the view that was promised last. The
// other node can win only after a common view, whose promise has ended the right on this disk.
//
// tests/model/arbitration.pml checks these rules with NODES=2.
#pragma once

#include <optional>

#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// Like configuration_record, this is the record of a removed resource, which earlier releases pass
// on. Their next promise ends the right. The epoch is the view, and the incarnation is the node.
constexpr const char* sole_voter_record = "/sole-voter";

// The only one of `voters` that the cluster lists, if it has half of the votes of two nodes.
std::optional<node_id> lone_half(const cluster_record& cluster, const node_set& voters);

resource_record right_to_decide_alone(node_id node, std::uint64_t view);
// `state` is that node's.
bool may_decide_alone(const ledger_state& state, node_id node);

} // namespace lockstep::arbiter

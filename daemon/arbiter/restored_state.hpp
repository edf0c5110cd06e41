// Recognizes a node whose stored state is older than one that it has acknowledged: an image of the
// machine was restored, or the machine was replaced and the old one is running again. Pure.
//
// A position is a view and the sum of the records' counters in it, so it only grows on one disk.
// Each node stores its own position with its records, and the highest position that it has seen
// each other node acknowledge. A view that a node forms alone does not advance its position, or a
// restored sole voter could overtake what the other node has seen.
//
// A restored node has forgotten promises, so it does not vote. Its disk is probably as old as its
// state, so the next view takes it out of each in-sync set. It counts again when that is committed.
//
// tests/model/restore.pml checks these rules.
#pragma once

#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// A state of an earlier release has no stored position, and is at the end of its last view.
version position_of(const ledger_state& state);
// The position of the records, which were written in the promised view.
version position_of_records(const ledger_state& state);

// Raises each entry of `into` to that of `other`.
void merge_positions(node_map<version>& into, const node_map<version>& other);

// Returns the names of the resources whose in-sync sets had one of these nodes.
std::set<std::string> leave_all_sets(ledger_state& state, const node_set& restored);

// On the disk the positions are records of removed resources, so that the state keeps the format
// that earlier releases read. Positions are dropped once such a release has rewritten them.
ledger_state with_positions_as_records(ledger_state state);
ledger_state with_positions_from_records(ledger_state state);

} // namespace lockstep::arbiter

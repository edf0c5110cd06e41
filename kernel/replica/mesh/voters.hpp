// Who counts for the quorum of a volume. The rules are in kernel/state/quorum.hpp.
#pragma once

#include "kernel/replica/mesh/facts.hpp"
#include "kernel/state/quorum.hpp"

namespace lockstep::replica::mesh {

// During a change of the voters, this counts in a set that lacks a quorum if there is one.
state::votes count_votes(const volume& target, node_mask here, node_mask up_to_date);
bool is_quorum(const volume& target, const state::votes& counted);
// By quorum-minimum-redundancy.
bool is_redundant(const volume& target, node_mask here, node_mask up_to_date);
// Called while a Primary serves. If a quorum has stored a generation that only its own disk holds,
// no other disk can be promoted, so it needs no votes until one of them resyncs.
void note_sole_copy(volume& target);
// By who is connected, as the status shows it.
void judge_quorum(volume& target);

// Any disk that follows no Primary could bring one that has left up to date, behind our back.
bool may_have_caught_up(const volume& target);

} // namespace lockstep::replica::mesh

// Who counts for the quorum of a volume. The rules are in kernel/state/quorum.hpp.
#pragma once

#include "kernel/replica/mesh/facts.hpp"
#include "kernel/state/quorum.hpp"

namespace lockstep::replica::mesh {

state::votes count_votes(const volume& target, node_mask here, node_mask up_to_date);
// By who is connected, as the status shows it.
void judge_quorum(volume& target);

// Any disk that follows no Primary could bring one that has left up to date, behind our back.
bool may_have_caught_up(const volume& target);

} // namespace lockstep::replica::mesh

// The resync of a node that reaches a Secondary, but not the Primary.
//
// Peers do not forward writes, so the target cannot become UpToDate. It copies in passes, and each
// pass copies what was marked at its start. The source clears a mark when the block is requested,
// because the target has stored that mark by then. A later write therefore marks the block again.
//
// If the source has no mark and no open write at the end of a pass, the target holds an exact copy
// of one moment, and becomes Outdated. It keeps its old generation: with the current one, it could
// outrank a crashed disk that has later writes.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// On the target.
bool can_be_indirect_source(const peer_volume& there);
// Null: no pass is due now.
peer_volume* due_indirect_source(volume& target);
// Before the first pass. The passes mark blocks, and in a generation that the Primary does not know
// these would look like writes, and so like a split brain.
void drop_unused_generations(peer_volume& source);
// True: the disk has become Outdated.
bool finish_indirect_pass(peer_volume& source);

// On the source, when the target has all blocks: the value of pair_report::end_position.
std::uint64_t end_of_indirect_pass(peer_volume& there);

} // namespace lockstep::replica::mesh

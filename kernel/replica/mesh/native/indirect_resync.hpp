// The resync of a node that reaches a follower, but not the leader.
//
// Followers do not forward writes, so the target cannot become UpToDate. It copies in passes, and
// each pass copies what was marked at its start. The source clears a mark when the block is
// requested, because the target has stored that mark by then. A later write therefore marks the
// block again.
//
// If the source has no mark and no open write at the end of a pass, the target holds an exact copy
// of one moment, and becomes Outdated. It keeps its old generation: with the current one, it could
// outrank a crashed disk that has later writes.
#pragma once

#include <cstdint>

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// The target calls these four.
bool can_be_indirect_source(const peer_volume& source);
// Null: no pass is due now.
peer_volume* due_indirect_source(volume& device);
// This comes before the first pass. The passes mark blocks, and in a generation that the leader
// does not know these would look like writes, and so like a split brain.
void drop_unused_generations(peer_volume& source);
// True: the disk has become Outdated.
bool finish_indirect_pass(peer_volume& source);

// The source calls this when the target has all blocks. It returns pair_report::end_position.
std::uint64_t end_of_indirect_pass(peer_volume& target);

} // namespace lockstep::replica::mesh::native

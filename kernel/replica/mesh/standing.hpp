// What a disk is worth that follows no Primary.
//
//     Outdated     a neighbour knows a later generation; it stays so until it meets a good disk
//                  of its own generation, or all disks
//     Consistent   a neighbour has more of the same generation, or has not said yet how
//     much UpToDate     otherwise
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

void judge_standing(volume& target);
// Neither follows a Primary, and the two have the same content.
bool is_equal(const peer_volume& there);

// By the word of the administrator: a generation that no quorum stands behind.
void declare_good(volume& target);
// The peer has declared the two equal, which were both just created.
void skip_first_sync(peer_volume& there);
void adopt_lineage(volume& target, const report& from);

} // namespace lockstep::replica::mesh

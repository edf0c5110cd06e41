// The command `resize`, on any node with a disk. One disk changes its size, and the others follow
// it by a resync (sizes.hpp). So that no two disks of different sizes pass for equal, that one gets
// a position of its own:
//
//     there is                    the disk of    its position is
//     a Primary with a disk       the Primary    in the next roster, which is without the others
//     a Primary without one       this node      likewise, and before the change
//     no Primary                  this node      moved by a random step, and before the change
//
// The command ends when all disks have the size: only then may those below be made smaller.
#pragma once

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

void resize(volume& target, const resize_arguments& arguments, on_outcome done);
// After an attach with a larger option `size`, once all disks are in sync. A smaller one is only
// logged, because a stale configuration must not cut off data.
void grow_to_configured_size(volume& target);

void resize_requested(peer_volume& from, const wire::resize_request& request);
void resize_answered(peer_volume& from, const wire::resize_reply& reply);

} // namespace lockstep::replica::mesh

// The command `resize`, on any node with a disk. One disk changes its size, and the others follow
// it by a resync (../common/sizes.hpp). Two disks of different sizes must not pass for equal, so
// that first disk gets a position of its own:
//
//     the mesh has               the first disk is  its position is
//     a leader with a disk       the leader's       in the next replica set, without the others
//     a leader without one       this node's        likewise, and before the change
//     no leader                  this node's        moved by a random step, before the change
//
// The command ends when all disks have the size. Only then may the backing devices shrink.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// Applies a larger option `size` after an attach, once all disks are in sync. A smaller one is only
// logged, because a stale configuration must not cut off data.
void grow_to_configured_size(volume& device);

void resize_requested(peer_volume& sender, const wire::resize_request& request);
void resize_answered(peer_volume& sender, const wire::resize_reply& reply);

} // namespace lockstep::replica::mesh::native

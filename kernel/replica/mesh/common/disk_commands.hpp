// The commands of drbdsetup for a disk of a mesh.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// The leader may not detach its last disk, nor one that its quorum needs.
outcome may_detach(const volume& device);
void outdate(volume& device, const on_outcome& done);
void invalidate(volume& device, bool reset_bitmap, const on_outcome& done);
// The peer is connected, and its protocol has invalidate-remote.
outcome can_ask_to_invalidate(const peer_volume& peer_device, bool reset_bitmap);
// new-current-uuid --force-resync: this new disk becomes the source of the first sync.
void force_resync(volume& device, const on_outcome& done);
outcome force_resync_refusal();
void new_current_uuid(volume& device, bool clear_bitmap, const on_outcome& done);

} // namespace lockstep::replica::mesh

// What an administrator can ask for a disk of a mesh.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// Not the last one that a Primary has, nor one that its own quorum needs.
outcome may_detach(const volume& target);
void outdate(volume& target, const on_outcome& done);
void invalidate(volume& target, bool reset_bitmap, const on_outcome& done);
void invalidate_from(peer_volume& source, bool reset_bitmap, const on_outcome& done);
void invalidate_remote(peer_volume& there, bool reset_bitmap, const on_outcome& done);
void invalidate_requested(peer_volume& from);
// new-current-uuid --force-resync: this new disk becomes the source of the first sync.
void force_resync(volume& target, const on_outcome& done);
outcome force_resync_refusal();
void new_current_uuid(volume& target, bool clear_bitmap, const on_outcome& done);
void resume_io(machinery& all);

} // namespace lockstep::replica::mesh

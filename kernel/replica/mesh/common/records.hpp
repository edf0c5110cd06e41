// What a mesh keeps in a superblock of v09, and which bitmap belongs to which peer.
//
//     the history                 volume_state::lineage
//     a node's bitmap identifier  its base; 0 if that is the current generation
//     a node's flag `outdated`    it has left as Outdated
//     the flag Primary            some node writes to this disk, so the activity log counts
#pragma once

#include <cstdint>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

error needs_v09();

// The peer gets a bitmap if it has none and needs one. All bits are set at first.
result<> assign_bitmap(peer_volume& peer_device);
void release_bitmap(volume& device, std::uint32_t node_id);
node_mask nodes_with_bitmaps(const volume& device);

// An attach calls the first before it reads the bitmaps, and the second afterwards.
result<> open_records(volume& device);
void load_records(volume& device);
void take_over_from_pair(volume& device);

// Writes are on their way to the disk.
bool is_written_to(const volume& device);
// Marks the superblock for a store if it differs from the state.
void update_records(volume& device);
// An asynchronous disk is lost. Its last superblock must claim no more than the one before: the
// writes that were to justify that may have failed, long after the leader has completed them.
void take_back_records(volume& device);

} // namespace lockstep::replica::mesh

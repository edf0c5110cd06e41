// What a mesh keeps in a superblock of v09, and which bitmap is whose.
//
//     the history                the lineage
//     a node's bitmap identifier its base; 0 if that is the current generation
//     a node's flag `outdated`   it has left as Outdated
//     Primary                    this disk is written to, by whomever: the activity log counts
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

error needs_v09();
// The peer gets a bitmap if it has none, and needs one; at first it lacks everything.
result<> assign_bitmap(peer_volume& there);
void release_bitmap(volume& target, std::uint32_t node_id);
node_mask nodes_with_bitmaps(const volume& target);

// Before the bitmaps of a disk that is being attached are read; and when they have been.
result<> open_records(volume& target);
void load_records(volume& target);
void take_over_from_pair(volume& target);

// Writes are on their way to the disk.
bool is_written_to(const volume& target);
// Marks the superblock if it does not say what is so.
void update_records(volume& target);
// A disk that trails is lost. Its last superblock must claim no more than the one before: the
// writes that were to justify that may have failed, long after the Primary has completed them.
void take_back_records(volume& target);

} // namespace lockstep::replica::mesh

// The functions by which the state of a disk, a resync or the resource changes. Each logs the
// change, tells the host, and schedules a reconcile.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

void set_disk(volume& device, disk next);
void set_state(peer_volume& peer_device, state::peer_part next);
void set_replication(peer_volume& peer_device, connection next);
// The role in `next` is ignored.
void set_suspension(machinery& resource, state::own_part next);
// The data path learns the role that role_state has entered. Under `is_hidden` the log and the host
// are not told, because they have seen a forwarder as Primary already.
void publish_role(machinery& resource, bool is_hidden = false);

// The node may have missed a write. On the leader this stops requests, until the protocol has
// replaced the replica set without that node. In other roles it does nothing.
void drop_member(volume& device, node_mask nodes);
// The local disk leaves its replica set, and marks the writes that have had no PEER_ACK.
void leave_replica_set(volume& device);
// Both steps, for a local disk that may lack a write. If its content is damaged, the caller must
// first mark the range and call set_position(), or the disk joins again without a resync. The DRBD
// 9 protocol undoes this on a Secondary, so a disk has to be detached there.
void drop_own_disk(volume& device);

// The disk is then equal to no other, and its next report waits for the store.
void set_position(volume& device, std::uint64_t position);
void mark_whole_disk(peer_volume& peer_device);
// The administrator declares the disk UpToDate, in a generation that no quorum has stored.
void declare_up_to_date(volume& device);
void adopt_lineage(volume& device, const report& source);
// The peer has declared the two disks equal, which were both just created.
void accept_skipped_sync(peer_volume& peer_device);

// Stores changed metadata, and updates volume_state::stored.
void store_state(volume& device);
// Ends the command when all that it has changed is stored.
void finish_when_stored(machinery& resource, on_outcome done);
// False: no buffer is free for a long packet. The node reconciles again when one may be.
bool can_send(machinery& resource);

} // namespace lockstep::replica::mesh

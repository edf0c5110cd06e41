// How a mesh goes on while writes wait for a peer under protocol A. Whatever the leader sends on
// the data connection arrives behind that backlog, which can take minutes.
//
// A replica set in which that peer stays a recipient therefore takes the meta connection
// (EARLY_ROSTER). The peer stores the set and its generation at once, and so votes as any other
// member. These rules make up for the writes that the set has overtaken:
//
//   - The peer gets the set only after all synchronous disks in sync have stored it. Its generation
//     never outranks a disk that has all completed writes.
//   - Until it has the writes of earlier generations, its superblock says Outdated, and so does its
//     disk if it leaves the set. No dropped disk, which may have those writes, is overwritten
//     from it, and neither of them is promoted without force.
//   - It becomes no sync source until it has the overtaken writes.
//   - The leader sends no IN_STEP_NOTICE until they have had their PEER_ACK.
//
// The leader's own disk must be in sync, and the protocol unchanged. Otherwise the generation has
// to follow all writes, and takes the data connection.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// The announced set would reach this peer early, and other disks have to confirm it first.
bool must_hold_back_set(const peer_volume& peer_device, node_mask confirmed);
// Sends the announced set by the connection that suits the peer.
void send_set(peer_volume& peer_device, leader_volume& led);

// Closes a connection whose backlog holds up a demotion, or the return of a peer that the quorum
// needs. The backlog is marked, and the peer is resynced when it has connected again.
void give_up_backlogs(machinery& resource);

} // namespace lockstep::replica::mesh::native

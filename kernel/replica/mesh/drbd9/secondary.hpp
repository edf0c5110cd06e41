// A node of a mixed mesh that is not Primary: whom it follows, what its disk is worth, and how the
// survivors of a Primary are made equal. Each of these says how far it has come in the stream of
// that one (PEER_DAGTAG), and who is ahead is the source for all writes that have had no PEER_ACK.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

void set_peer_role(peer& other, role next);
void consider_promotion(machinery& all, transaction& open);
void lose_leader(machinery& all);
void follow(machinery& all);
void judge_standing(volume& target);
// Two good disks that are connected, and not known to be equal.
bool has_odd_neighbour(const volume& target);

void take_generation(peer_volume& leader, node_mask weak);
// The Primary has written without this disk.
void note_left_out(peer_volume& leader);
// The peer's next packet waits for our superblock.
void read_on_when_stored(peer_volume& there);
void reconcile(peer& other);

} // namespace lockstep::replica::mesh::drbd9

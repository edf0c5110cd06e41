// Which node is the leader. Each node votes for at most one candidacy, until that is withdrawn or
// its connection is lost. A candidate wins when all its connected peers vote for it. Two leaders
// therefore have no follower in common, and at most one of them has a majority.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void choose_leader(machinery& resource);
// The node leaves its replica sets too.
void withdraw_vote(machinery& resource);
void drive_candidacy(machinery& resource);
// The leader, if it is Primary and this node may be Primary beside it.
peer* sharing_leader(const machinery& resource);
const char* broken_vote_invariant(const machinery& resource);

} // namespace lockstep::replica::mesh::native

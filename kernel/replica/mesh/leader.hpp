// A Primary works with the members of a roster; its own disk is a member like any other. Whenever
// one comes or goes there is a new roster, and no request begins or ends until all members have
// stored it. When one has gone, a roster with a new generation follows.
//
// A generation is made only when a quorum has stored the one before it. So whatever lies on disks
// that can't be reached is at most one ahead of the newest that a quorum knows. A Primary that is
// new, or has lost a disk or its quorum, therefore makes two before it serves: then its own is
// greater than all of those, which have never been served, and they give way without a split brain.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

constexpr unsigned generations_of_new_office = 2;

void lead(volume& target);
void log_replica_set(const volume& target, const wire::roster& next);
// It has missed a write, or may have.
void drop_member(volume& target, node_mask node);
// A Secondary judges its disk by the protocol that the Primary has announced. So after a change no
// request completes until the peer has stored a generation that follows the announcement.
void announce_protocol(peer& to);
// From what is known when all volumes have been looked at.
void decide_service(machinery& all);

// All members have stored the roster.
bool is_confirmed(const volume& target);
bool members_have_quorum(const volume& target);
bool is_newer_than_office(const volume& target, const report& said);
// The state that this node shows for the peer's disk.
state::disk peer_disk_of(const peer_volume& there, const report& said);
// It can become a member by a resync only.
bool is_left_out(const peer_volume& there);
bool is_left_out(const volume& target);

} // namespace lockstep::replica::mesh

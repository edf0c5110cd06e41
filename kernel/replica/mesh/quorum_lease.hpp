// The read lease of a mesh. An isolated Primary must complete no read that began after its
// successor completed a write.
//
// Each answered PING gives the Primary a lease from that peer (peer/read_lease.hpp). A read
// completes if the leases of a quorum last beyond its start. With fencing instead of a quorum it
// needs the leases of all members. In return, a node that has lost its Primary, or has just
// started, votes for no other until the lease that it may have granted has expired.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

void read_begins(app_request& read);
// The data have arrived. The read completes now, or when the leases have been renewed.
void read_ended(app_request& read);
void retry_held_reads(machinery& all);

// The connection to the node that has our vote is lost.
void keep_granted_lease(const peer& leader);
// Pass 0 for a new claim. After a refusal the mesh is evaluated again when the lease expires.
bool may_vote_for(machinery& all, std::uint64_t claim);
// DRBD 9's protocol has no such vote, so there a new Primary waits a whole lease for absent nodes.
void wait_out_absent_nodes(machinery& all);

} // namespace lockstep::replica::mesh

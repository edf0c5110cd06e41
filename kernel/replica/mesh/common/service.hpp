// Whether the requests of a Primary run, wait or fail.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// This is the last step of protocol::act(), when all volumes have been evaluated.
void decide_service(machinery& resource);
// resume-io: requests fail that wait for data.
void give_up_waiting(volume& device);
// A Secondary judges its disk by the replication protocol that the leader has announced. After a
// change, no request therefore completes until the peer has stored a generation that follows the
// announcement.
void announce_protocol(peer& remote);
void log_replica_set(const volume& device, const wire::roster& next);

} // namespace lockstep::replica::mesh

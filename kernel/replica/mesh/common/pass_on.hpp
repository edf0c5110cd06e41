// on-io-error pass_on in a mesh. The disk stays attached, leaves the replica set, and is repaired
// by a resync. The application gets the error only if no disk can serve the request.
//
// The disk does not become Inconsistent before that resync: it still has every completed write, and
// all disks may fail the same request.
#pragma once

#include <cstdint>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// False: the extent of the damage is unknown, so the disk has to be detached.
bool pass_error_on(volume& device, disk_management::failed_operation what, std::uint64_t sector);
// A disk that keeps failing waits ever longer for its next resync, and has no vote meanwhile.
bool defers_resync(const volume& device);

// Each either queues the request again or, if it has failed too often, completes it with EIO.
void retry_read(app_request& read);
void retry_write(app_request& write);

} // namespace lockstep::replica::mesh

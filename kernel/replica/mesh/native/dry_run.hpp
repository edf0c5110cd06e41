// connect --tentative. This node reports nothing, so the peer has nothing to act on. It logs what
// would follow from the peer's reports, and then stands alone.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void dry_run_report_received(peer_volume& peer_device, const report& received);
// Ends the connection when all volumes are judged, or when the peer takes too long.
void drive_dry_run(peer& remote);

} // namespace lockstep::replica::mesh::native

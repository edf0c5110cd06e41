// A graceful disconnect ends when both nodes have reported it; see ../common/connections.hpp.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void drive_disconnect(peer& remote);

} // namespace lockstep::replica::mesh::native

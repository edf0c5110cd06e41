// The start and the end of a verify, by reports; see ../common/verifies.hpp.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

bool can_compare(const peer_volume& peer_device);
void drive_verifies(volume& device);

} // namespace lockstep::replica::mesh::native

// What status and events2 show for a mesh.
#pragma once

#include "kernel/replica/mesh/common/node.hpp"

namespace lockstep::replica::mesh {

void describe(const machinery& resource, resource_status& status);

} // namespace lockstep::replica::mesh

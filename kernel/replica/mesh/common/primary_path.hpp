// Tells the nodes that have no connection to the leader that there is one. Each node reports the
// path by which it reaches the leader, so that the news cannot circle after a demotion.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// The value of node_report::primary_path.
node_mask path_to_primary(const machinery& resource);
// Another node is Primary, at any distance.
bool knows_primary(const machinery& resource);
bool has_distant_primary(const machinery& resource);

} // namespace lockstep::replica::mesh

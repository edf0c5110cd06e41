// Tells the nodes that have no connection to the Primary that there is one. Each node reports the
// path by which it reaches the Primary, so that the news cannot circle after a demotion.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

// The value of node_report::primary_path.
node_mask path_to_primary(const machinery& all);
// Another node is Primary, at any distance.
bool knows_primary(const machinery& all);
bool has_distant_primary(const machinery& all);

} // namespace lockstep::replica::mesh

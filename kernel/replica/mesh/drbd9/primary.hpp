// A Primary of a mixed mesh. It keeps a roster as in any mesh, but for itself: its members are the
// peers whose disks are even with its own, and the targets of its resyncs. When one is lost no
// request ends until the others have answered a PING, and then have taken a new generation.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

void drive_candidacy(machinery& all);
void lead(volume& target);
// All members have the generation; but for targets that run DRBD 9, which take it at the end.
bool is_confirmed(const volume& target);

} // namespace lockstep::replica::mesh::drbd9

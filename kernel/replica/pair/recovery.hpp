// The engine of a Primary has died while the kernel keeps its devices, and the next one takes its
// place: the users of the devices are to see a pause and nothing else.
//
// It is no promotion. Their caches hold what the disks here held, so the node must not be Secondary
// for a moment, in which the peer could overwrite these. It goes on as what the peer takes it for
// anyway, a Primary that has lost its link, and all rules for that hold: it is frozen or gets a
// generation, and fence-peer is asked. What was under way is in the activity log, as after any
// crash: those extents are resynced from here.
#pragma once

#include <string_view>

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

// See resource.
std::string_view recovery_obstacle(const machinery& all);
void recover_primary(machinery& all, const per_peer<recovery_facts>& peers);

} // namespace lockstep::replica

// A new engine continues as the Primary of a mesh; see ../recovery.hpp.
//
// It starts as a Primary that has just lost all its links: its replica set is its own disk. That
// disk has every completed write, and its activity log covers the others, so the peers resync from
// it. If they have elected another Primary meanwhile, their newer generation supersedes this one.
#pragma once

#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

std::string_view restart_obstacle(const machinery& all);
void continue_as_primary(machinery& all, const per_peer<recovery_facts>& before);

// The peers of the previous engine have `timeout` to reconnect. None is fenced before.
bool awaits_reconnects(machinery& all);
// Meanwhile I/O waits for the quorum, which is not reported as lost.
bool keeps_quorum_over_restart(volume& target, bool has_votes);

} // namespace lockstep::replica::mesh

// A new engine continues as the leader; see ../../pair/recovery.hpp for the purpose.
//
// It starts as a leader that has just lost all its links, so its replica set is its own disk. That
// disk has every completed write, and its activity log covers the others, so the peers resync from
// it. If they have elected another leader meanwhile, their newer generation supersedes this one.
#pragma once

#include <string_view>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

std::string_view restart_obstacle(const machinery& resource);
// The peers of the previous engine have `timeout` to reconnect. None is fenced before.
bool awaits_reconnects(machinery& resource);
// Meanwhile I/O waits for the quorum, which is not reported as lost.
bool keeps_quorum_over_restart(volume& device, bool has_votes);

} // namespace lockstep::replica::mesh

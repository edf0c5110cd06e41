// While a distant copy is away, the quorum may need this host. Only lockstepd knows what the
// Primary counts, so without it nothing is refused. drbdsetup never asks, and so no shutdown does.
#pragma once

#include "agent/drbdadm/session.hpp"

namespace lockstep::drbdadm {

// True if the command would take this host's vote away, and a daemon runs and objects. The reason
// is then on standard error.
bool daemon_refuses_stop(const session& run, const config::resource& owner);

} // namespace lockstep::drbdadm

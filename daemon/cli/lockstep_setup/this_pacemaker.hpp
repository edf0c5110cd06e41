// The Pacemaker of this node: its agents, and whether it can turn nodes off.
#pragma once

#include "daemon/cli/cman/agents.hpp"

namespace lockstep::daemon {

// Where there is none nothing is known of any agent. It does not have to run.
cman::pacemaker_here pacemaker_of_this_node();

} // namespace lockstep::daemon

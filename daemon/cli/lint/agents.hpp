// Asks the agents that a file names which parameters they have, and waits for each. An agent that
// fails or describes no parameter stays unknown.
#pragma once

#include <vector>

#include "daemon/cli/lint/mistakes.hpp"

namespace lockstep::lint {

void ask_resource_agents(const std::vector<settings::statement>& statements, surroundings& into);
// The fence agents too.
void ask_agents(const std::vector<settings::statement>& statements, surroundings& into);

} // namespace lockstep::lint

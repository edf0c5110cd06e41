// Checks the new and changed steps of a version as a standby checks its steps: without starting
// anything.
#pragma once

#include "agent/config/tree.hpp"
#include "daemon/cli/doctor/finding.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

// Only for the resources that could run on `host`. All steps of the resource `added` count as new,
// except for its units, which are not in place yet.
void check_new_steps(const policies& before, const policies& after, const config::document& drbd,
                     const std::string& host, const std::string& added, doctor::findings& into);

} // namespace lockstep::daemon

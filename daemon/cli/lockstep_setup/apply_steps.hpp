// Checks the new and changed steps of a version as a standby checks its steps: without starting
// anything.
#pragma once

#include "agent/config/tree.hpp"
#include "daemon/cli/doctor/finding.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

// Only for the resources that could run on `host`.
void check_new_steps(const policies& before, const policies& after, const config::document& drbd,
                     const std::string& host, doctor::findings& into);

} // namespace lockstep::daemon

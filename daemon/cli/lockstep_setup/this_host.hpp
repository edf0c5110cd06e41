// Checks of doctor that need the node itself, and not only its configuration.
#pragma once

#include "agent/config/tree.hpp"
#include "daemon/cli/doctor/finding.hpp"

namespace lockstep::daemon {

// `gets_certificate`: a resource that needs none yet.
void check_this_host(const config::document& drbd, const std::string& gets_certificate,
                     doctor::findings& into);

} // namespace lockstep::daemon

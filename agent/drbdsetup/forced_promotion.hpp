// lockstepd demotes a node that its record excludes. A forced promotion there would only leave a
// split brain, so it is refused beforehand.
#pragma once

#include <string>

namespace lockstep::drbdsetup {

// True if a daemon runs and objects. Its reason is then on standard error.
bool daemon_refuses_force(const std::string& resource);

} // namespace lockstep::drbdsetup

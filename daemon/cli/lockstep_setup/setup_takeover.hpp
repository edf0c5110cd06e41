// The part of `lockstep setup` that lets one of two nodes go on alone: a quorum device, fencing
// devices, or both. It runs the commands that add them to any other cluster.
#pragma once

#include <string>

#include "daemon/cli/setup/answers.hpp"
#include "daemon/cli/setup/survey.hpp"

namespace lockstep::daemon {

// What this node can try before it changes anything.
result<> try_takeover_means(const setup::answers& wanted, const setup::survey& here);
// The first node adds them, and the others wait for that.
result<> add_takeover_means(const setup::answers& wanted, const std::string& host);

} // namespace lockstep::daemon

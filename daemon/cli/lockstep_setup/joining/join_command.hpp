// `lockstep join`: the joining node's side of an invitation by `lockstep setup` or `lockstep
// invite`. What it has received is stored first, so that a repeated command needs no new
// invitation.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct join_options {
    change_options change;
    std::string invitation; // "-": it is read from the standard input
};

result<> join_cluster(const join_options& how, nlohmann::json& report);

} // namespace lockstep::daemon

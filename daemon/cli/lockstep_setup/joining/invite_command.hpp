// `lockstep invite`: adds a node to the cluster, or replaces a dead one. Nothing changes before
// that node has connected, and has passed all checks.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct invite_options {
    change_options change;
    std::string node;
    std::vector<std::string> addresses; // one for each link of corosync
    bool overwrites = false;
    unsigned valid_for_s = 3600;
};

result<> invite_node(const invite_options& how, nlohmann::json& report);

} // namespace lockstep::daemon

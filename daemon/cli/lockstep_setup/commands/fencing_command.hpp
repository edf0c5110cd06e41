// lockstep add-fencing: tries the fencing devices of nodes, and writes them into lockstep.conf.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct fencing_options {
    change_options change{};
    std::vector<std::string> words{}; // a node, its device, the next node, and so on
};

result<> add_fencing(const fencing_options& how, nlohmann::json& report);

} // namespace lockstep::daemon

// `lockstep replicas`: gives a resource its disks on exactly these nodes. New replicas are in sync
// before an old one is removed.
//
// The result is always a mesh, because a running mesh cannot become a pair. With two disks, a third
// host breaks the tie.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct replicas_options {
    change_options change;
    std::string resource;
    std::vector<std::string> nodes; // NODE or NODE:DISK
    bool overwrites = false;
};

result<> change_replicas(const replicas_options& how, nlohmann::json& report);

} // namespace lockstep::daemon

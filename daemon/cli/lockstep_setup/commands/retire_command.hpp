// `lockstep retire`: ends a resource. Its disks keep their data.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct retire_options {
    change_options change;
    std::string resource;
    std::string kept_on; // the node where the service goes on with local files
};

result<> retire_resource(const retire_options& how, nlohmann::json& report);

} // namespace lockstep::daemon

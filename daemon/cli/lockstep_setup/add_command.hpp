// `lockstep add`: makes a service of a recipe highly available.
#pragma once

#include "daemon/cli/lockstep_setup/add_plan.hpp"

namespace lockstep::daemon {

result<> add_service(const add_options& how, const std::string& host, nlohmann::json& report);

} // namespace lockstep::daemon

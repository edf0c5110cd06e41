// lockstep setup: asks, shows the plan, carries it out, and has the doctor look at it.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"
#include "daemon/cli/setup/answers.hpp"

namespace lockstep::daemon {

struct setup_options {
    change_options change{};
    setup::answers given{};
};

result<> set_up(setup_options how, const std::string& host, nlohmann::json& report);
// It fails if something on this node is in the way.
result<std::string> setup_plan_text(setup_options how, const std::string& host);

} // namespace lockstep::daemon

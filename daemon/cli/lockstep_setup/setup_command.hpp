// lockstep setup: asks, shows the plan, carries it out, and has the doctor look at it.
#pragma once

#include <string>

#include "daemon/cli/setup/answers.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct setup_options {
    setup::answers given;
    bool yes = false;
    bool dry_run = false;
    bool as_json = false; // of a dry run
};

result<> set_up(setup_options how, const std::string& host);

} // namespace lockstep::daemon

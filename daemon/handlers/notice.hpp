// What people are told: where, what has happened, what was done, and what to do now.
#pragma once

#include <string>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/handlers/occasion.hpp"
#include "daemon/handlers/rules.hpp"

namespace lockstep::handlers {

struct notice {
    std::string subject; // "alpha: resource r0: split-brain"
    std::string line;    // all of it, for a log
    std::string text;    // all of it, for a mail
};

// `done`: a sentence for each thing; none: nothing was done.
notice notice_of(const occasion& what, const std::vector<std::string>& done);

// The program that delivers it, without a limit or an environment.
daemon::program delivery_of(const notice& what, const addressee& to);

} // namespace lockstep::handlers

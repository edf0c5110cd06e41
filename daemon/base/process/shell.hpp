// Runs a command that a user has written.
#pragma once

#include <string>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::daemon {

// The command may hold a password. Every user can read the arguments of a process, but not its
// environment, so the shell gets the command there. The shell's children do not inherit it.
inline program shell_program(const std::string& command) {
    return {{"/bin/sh", "-c", R"(eval "unset LOCKSTEP_COMMAND; $LOCKSTEP_COMMAND")"},
            {},
            {"LOCKSTEP_COMMAND=" + command}};
}

} // namespace lockstep::daemon

// The part of `lockstep apply` that runs on each node. lockstepd starts it, and so does
// drbd.service after a crash.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/this_setup.hpp"

namespace lockstep::daemon {

struct apply_here_options {
    // check    reads a version from standard input, and prints the findings as JSON
    // install  reads the id of a stored version, and writes its files
    // finish   completes an interrupted installation
    // adjust   gives the running engines the settings of the files
    // reconnect  connects the links that were given up
    std::string action;
    setup_files files;
    std::string drbdadm = "drbdadm";
};

result<> apply_here(const apply_here_options& how);

} // namespace lockstep::daemon

// The part of `lockstep apply` that runs on each node. lockstepd starts it, and so does
// drbd.service after a crash.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/this_setup.hpp"

namespace lockstep::daemon {

struct apply_here_options {
    // An id is hexadecimal, and comes from standard input, as a version does.
    //   check      prints the findings about a version as JSON
    //   store      saves a version
    //   load       prints the stored version with that id
    //   install    writes the files of that id, and prints a sentence if it replaces local edits
    //   adjust     gives the running engines the settings of the files
    //   complete   notes that, removes old versions, and prints the id of one that is missing
    //   reconnect  connects the links that were given up
    //   finish     completes an interrupted installation
    //   compare    prints the paths of the files, and a warning of an edit or of an unfinished
    //              change, as JSON; it starts the supervisor
    //   supervise  see transaction/supervisor.hpp
    //   lint       reads a line for each node, an empty line and a lockstep.conf; prints a
    //              summary of its likely mistakes, then a line for each of the first ones
    //   task       see node_tasks.hpp and transaction/action_table.hpp
    std::string action;
    setup_files files;
    std::string drbdadm = "drbdadm";
};

result<> apply_here(const apply_here_options& how);

} // namespace lockstep::daemon

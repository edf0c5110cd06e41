// Finds the files that a program opens. Compose reads files such as `env_file` and `include`, and
// no container remembers them.
#pragma once

#include <set>
#include <string>

#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::containers {

// As run_to_end(). The program runs below `lockstep-compose watch`.
daemon::finished_program run_watched(daemon::program what, std::set<std::string>& opened);

// For that command: it runs the program, prints a null byte and a path for each file, and returns
// the program's exit code.
int watch(char** words);

} // namespace lockstep::containers

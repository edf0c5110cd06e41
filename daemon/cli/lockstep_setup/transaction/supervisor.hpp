// Goes on with a change whose command was killed, or whose node was lost. While a change is
// unfinished, each node has one such process. lockstepd starts it by `apply-here compare`, which it
// runs at its own start and whenever the journal has changed.
#pragma once

#include "daemon/cli/lockstep_setup/apply_here.hpp"

namespace lockstep::daemon {

// It does not wait for the new process.
void start_supervisor(const apply_here_options& how);
void supervise(const apply_here_options& how);

} // namespace lockstep::daemon

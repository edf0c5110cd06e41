// The unmount of a replicated file system ends all processes that use it, and so would end the
// command that has asked for the move.
#pragma once

namespace lockstep::daemon {

// Changes to / if the working directory is on a replicated device, and warns about the shell.
void leave_replicated_directory();

} // namespace lockstep::daemon

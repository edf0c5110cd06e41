// hide_local_files: once a service runs on the replicated files, the node's own copy is stale. At
// its old path a standby's backup would store it, and cron would run it.
#pragma once

#include "agent/drbdlinks/command_line.hpp"
#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/console.hpp"

namespace lockstep::drbdlinks {

// Renames the local copy of each link, whether the link is up or down, and deletes nothing. Returns
// the exit code.
int hide_local_files(const invocation& how, const configuration& of, const console& to);

} // namespace lockstep::drbdlinks

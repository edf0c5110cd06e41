// The engines' part of `lockstep apply` on one node: what `drbdadm adjust` would do with the files
// that this process sees, what speaks against it, and the adjustment itself.
//
// A link that was disconnected and a disk that was detached stay so, because an administrator or
// lockstepd has had a reason. But a disk that a version has detached is attached by a later one.
#pragma once

#include <string>
#include <vector>

#include "agent/drbdadm/last_valid.hpp"
#include "daemon/cli/lockstep_setup/apply_here.hpp"

namespace lockstep::daemon {

struct engine_findings {
    std::vector<std::string> actions;
    std::vector<std::string> errors;   // --force overrides them
    std::vector<std::string> shrinks;  // --allow-shrink does
    std::vector<std::string> refusals; // nothing does
};

engine_findings check_engines(const apply_here_options& how,
                              const drbdadm::node_configuration& files);

// The error may quote the files.
result<> adjust_engines(const apply_here_options& how);

// Connects the links that an engine has given up because the peer's settings did not match, as
// happens while one of the two still has an earlier version.
void reconnect_engines();

} // namespace lockstep::daemon

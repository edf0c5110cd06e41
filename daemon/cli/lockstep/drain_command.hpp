// `lockstep drain`: takes a node out of service for an upgrade or a reboot, and returns when it is
// a replica again and each resource is as safe as before.
#pragma once

#include <chrono>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct drain_options {
    std::string node;    // empty: this one
    std::string command; // for the shell; only if this node is drained
    bool is_forced = false;
    bool reboots = false;
    std::chrono::seconds limit{}; // of each request; the waits for resyncs and the node have none
};

// If the command or the reboot fails, the node stays on standby, so that nothing starts on a half
// upgraded one.
result<> drain(const drain_options& how);

} // namespace lockstep::daemon

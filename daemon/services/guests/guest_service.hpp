// Runs the guest of a resource, for the unit lockstep-guest@.service and its check.
#pragma once

#include <chrono>
#include <string>

#include "daemon/services/guests/guest.hpp"

namespace lockstep::guests {

// It leaves a process that writes each change of the guest's disks into its definition, so that
// the next start has the disks that this one has last had.
result<> start(const guest_settings& of);
// It asks the guest to shut down, and waits without a limit.
result<> stop(const guest_settings& of);
result<> kill(const guest_settings& of);
result<> check(const guest_settings& of);

// For the process that start() leaves. It ends with the guest.
result<> follow_disks(const guest_settings& of);

// Why the definition may not have the disks of the running guest; empty if it has them.
std::string unsaved_disks(const guest_settings& of);

// False: the guest still runs after that time.
bool shut_down(const std::string& guest, std::chrono::seconds limit);

} // namespace lockstep::guests

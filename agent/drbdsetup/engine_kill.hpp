// Ends an engine or its keeper that does not answer any more.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/owned_fd.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::drbdsetup {

// A pidfd. It is invalid unless the process has that name, which guards against a reused ID.
owned_fd open_process(std::int64_t pid, std::string_view expected_name);
// Finds "lockstep-engine" or "lockstep-keeper" without its help. Invalid if there is none.
owned_fd open_process_of(const control::runtime_directory& where, const std::string& resource,
                         std::string_view name);
// True if it has ended within the limit, or if the pidfd is invalid.
bool wait_for_end(const owned_fd& process, std::chrono::milliseconds limit);
// It does nothing with an invalid pidfd.
void kill_process(const owned_fd& process);

} // namespace lockstep::drbdsetup

// Ends an engine or its keeper that does not answer any more.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/owned_fd.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::drbdsetup {

// A pidfd. It is invalid unless the process has that name, which guards against a reused ID.
owned_fd open_process(std::int64_t pid, std::string_view expected_name);
// Finds the engine without its help. Invalid if there is none.
owned_fd open_engine_process(const control::runtime_directory& where, const std::string& resource);
// It does nothing with an invalid pidfd.
void kill_process(const owned_fd& process);

} // namespace lockstep::drbdsetup

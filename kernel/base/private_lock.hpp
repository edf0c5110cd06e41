// Lock files that only root can open. Any user can create and hold a file in /var/lock.
#pragma once

#include <string>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

// Opens or creates the file in /run/drbd/lock, without locking it. Invalid if this user cannot.
owned_fd open_private_lock(const std::string& name);

std::string private_lock_path(const std::string& name);

} // namespace lockstep

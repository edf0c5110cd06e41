// suspend-io --bdev-freeze: the file system on a device is clean when the I/O is suspended.
//
// A child process freezes the file system, and thaws it as soon as the I/O is suspended. The writes
// of the thaw wait in the engine. No file system thus stays frozen, however the suspension ends.
#pragma once

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::drbdsetup {

// The thaw starts when the result is closed. A device that is not mounted needs no freeze.
result<owned_fd> freeze_file_system(unsigned minor);

// The child keeps the mount busy. The wait is limited, because the I/O may still be suspended.
void wait_for_thaw(unsigned minor);

} // namespace lockstep::drbdsetup

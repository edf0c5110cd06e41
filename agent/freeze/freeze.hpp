// Freezes file systems for a short time, so that the thaw depends on no single process.
//
// A holder freezes and thaws them. Its parent, the guardian, thaws them if the holder dies or is
// stopped. The guardian has nothing open there, so a stop of the mount does not kill it. If both
// die, the monitor or the stop of the mount thaws them; see freeze_record.hpp.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::freeze {

struct request {
    std::vector<dev_t> devices;
    std::chrono::seconds limit; // from the moment when all are frozen
    // With a name, the freeze outlasts the caller, until end_freeze() or a SIGTERM for the holder.
    // Without one, it ends when the result of begin_freeze() is closed.
    std::string name{};
};

// The code of an error is an errno value: ENOENT if a device is not mounted, EBUSY if its file
// system is frozen already, and EOPNOTSUPP if that cannot be frozen and was synced in its place.
result<owned_fd> begin_freeze(const request& what);

// False if the freeze has ended earlier.
bool end_freeze(const std::string& name);

} // namespace lockstep::freeze

// A shell or a backup may use a bind mount when the links stop. The stop must not fail for that,
// and a lazy unmount would hide those processes from whoever unmounts the file system next. So the
// mount moves to a hidden name, where it stays in the mount table.
#pragma once

#include <string>

#include "agent/drbdlinks/configuration.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::drbdlinks {

// Returns the new path of the mount. Nothing is at the source afterwards.
result<std::string> move_busy_mount(const link& of);

// Removes the moved mounts that are no longer in use, and their mount points.
void remove_moved_mounts(const link& of);

} // namespace lockstep::drbdlinks

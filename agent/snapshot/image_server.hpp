// Serves an undo_image through FUSE, by a process of its own. The mount is attached nowhere, so the
// process ends with the last user of the image, and nothing is left to clean up after a kill.
#pragma once

#include "agent/snapshot/undo_image.hpp"

namespace lockstep::snapshots {

// Gives the caller a namespace whose mounts nobody else sees. Servers stay out of it, because they
// would keep it alive, and with it the mounts that keep them alive.
result<> enter_mount_namespace();

// The result is a detached mount of a read-only file, for move_mount(2).
result<owned_fd> serve_as_mount(undo_image& image);
// The result is an open file for a loop device. udev's rules know its name.
result<owned_fd> serve_as_writable_file(undo_image& image);

} // namespace lockstep::snapshots

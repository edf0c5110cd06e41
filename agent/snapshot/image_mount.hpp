// Makes an undo_image visible as a file, a device or a file system. Each lasts until it is
// unmounted or closed.
#pragma once

#include <sys/types.h>

#include "agent/snapshot/undo_image.hpp"

namespace lockstep::snapshots {

struct loop_device {
    owned_fd open; // the device goes with its last user
    std::string path;
    dev_t number = 0;
};

// Mounts the read-only image on a file, which is created if necessary.
result<> show_as_file(undo_image& image, const std::string& path);
// The device is writable; see undo_image::write().
result<loop_device> show_as_device(undo_image& image);
// Mounts the file system in the image read-only, after the replay of its journal.
result<> mount_file_system(undo_image& image, const std::string& directory);
// What mount(8) must be given so that this copy of a file system cannot harm the original, or the
// node. It fails where no options can.
result<std::string> options_for_copy(undo_image& image);

} // namespace lockstep::snapshots

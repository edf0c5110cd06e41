// What a file system says about its own state. These functions may wait for its device.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

namespace lockstep::mounts {

enum class fullness : std::uint8_t {
    has_room,
    nearly_full, // 95 % of its blocks or of its inodes are in use
    full,        // 99 %
};

// For a user other than root. One that is read-only, or cannot be asked, has room.
fullness fullness_of(const std::string& directory);

// The errors that a mounted ext2, ext3 or ext4 has recorded since its last check.
std::uint64_t recorded_errors(dev_t device);

// The device has one of these file systems, and its superblock asks for a check.
bool is_marked_for_check(const std::string& device);

} // namespace lockstep::mounts

// The mounts of the caller's mount namespace. No function here waits for a mounted device.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::mounts {

using mount_id = std::uint64_t; // unique among all namespaces

struct mount_entry {
    mount_id id = 0;
    mount_id parent = 0;
    dev_t device = 0; // btrfs and file systems without a device have the major number 0
    std::string source;
    std::string root; // the directory of the file system that is mounted
    std::string target;
    std::string type;
    bool is_read_only = false;
};

using mount_table = std::vector<mount_entry>;

// `proc` is a descriptor of /proc, because another namespace may have none, or another one.
result<mount_table> read_mount_table(int proc, const std::string& process = "self");

// The mount to which a path leads, also if its file system is dead. The code of an error is errno.
result<mount_id> mount_at(int proc, int directory, const std::string& path);

// With all links resolved, as the kernel names it; unchanged if that fails.
std::string real_path(const std::string& path);

// 0 if the path is no block device.
dev_t number_of_device(const std::string& path);

} // namespace lockstep::mounts

// The system calls for detached mounts, which glibc has only since 2.36. Each returns -1 and sets
// errno if it fails.
#pragma once

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace lockstep::mount_calls {

constexpr unsigned close_on_exec = 1;

inline int open_context(const char* type) {
    return static_cast<int>(::syscall(SYS_fsopen, type, close_on_exec));
}

inline int set_option(int context, const char* key, const char* value) {
    constexpr int set_string = 1;
    return static_cast<int>(::syscall(SYS_fsconfig, context, set_string, key, value, 0));
}

inline int create(int context) {
    constexpr int create_file_system = 6;
    return static_cast<int>(
        ::syscall(SYS_fsconfig, context, create_file_system, nullptr, nullptr, 0));
}

// `attributes`: MS_RDONLY, MS_NOSUID, MS_NODEV and MS_NOEXEC.
inline int mount(int context, unsigned attributes) {
    return static_cast<int>(::syscall(SYS_fsmount, context, close_on_exec, attributes));
}

inline int attach(int mount, const char* path) {
    constexpr int from_descriptor = 0x04;
    constexpr int follows_links = 0x10;
    return static_cast<int>(
        ::syscall(SYS_move_mount, mount, "", AT_FDCWD, path, from_descriptor | follows_links));
}

} // namespace lockstep::mount_calls

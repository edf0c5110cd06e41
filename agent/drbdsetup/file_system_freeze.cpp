#include "agent/drbdsetup/file_system_freeze.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <mntent.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <memory>
#include <thread>

#include <fmt/format.h>

#include "kernel/base/private_lock.hpp"

namespace lockstep::drbdsetup {

namespace {

constexpr int freeze_timeout_ms = 60000;
constexpr std::chrono::seconds thaw_timeout{3};

owned_fd open_freeze_lock(unsigned minor) {
    return open_private_lock(fmt::format("freeze-{}", minor));
}

// Only mounts of this device are opened, because another file system may hang.
owned_fd open_mount_point(dev_t device) {
    const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent("/proc/self/mounts", "re"),
                                                      ::endmntent);
    while (const mntent* const each = table ? ::getmntent(table.get()) : nullptr) {
        struct stat seen = {};
        if (!std::string_view(each->mnt_fsname).starts_with("/dev/") ||
            ::stat(each->mnt_fsname, &seen) != 0 || seen.st_rdev != device) {
            continue;
        }
        owned_fd found(::open(each->mnt_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (::fstat(found.get(), &seen) == 0 && seen.st_dev == device) {
            return found;
        }
    }
    return {};
}

// The child keeps none of the caller's pipes open, and ends only after the thaw.
void detach_from_caller(int parent) {
    sigset_t signals;
    ::sigfillset(&signals);
    ::sigprocmask(SIG_BLOCK, &signals, nullptr);
    ::setsid();
    ::dup2(parent, STDIN_FILENO);
    ::closefrom(STDOUT_FILENO);
}

void freeze_until_parent_closes(unsigned minor, dev_t device) {
    const owned_fd lock = open_freeze_lock(minor);
    ::flock(lock.get(), LOCK_SH | LOCK_NB);
    const owned_fd mount = open_mount_point(device);
    const bool is_frozen = ::ioctl(mount.get(), FIFREEZE, 0) == 0;
    // EBUSY: the administrator has frozen it, and will thaw it.
    int problem = is_frozen || mount.get() < 0 || errno == EBUSY ? 0 : errno;
    if (problem == EOPNOTSUPP) {
        problem = ::syncfs(mount.get()) == 0 ? 0 : errno;
    }
    ::send(STDIN_FILENO, &problem, sizeof problem, MSG_NOSIGNAL);
    if (is_frozen) {
        ::recv(STDIN_FILENO, &problem, sizeof problem, 0);
        ::ioctl(mount.get(), FITHAW, 0);
    }
}

} // namespace

result<owned_fd> freeze_file_system(unsigned minor) {
    const std::string path = fmt::format("/dev/drbd{}", minor);
    const auto failure = [&path](int problem) {
        return fail_errno(
            problem, "cannot freeze the file system on " + path, {},
            "I/O is not suspended. To suspend it without a freeze, add --bdev-freeze=no.");
    };
    struct stat device = {};
    if (::stat(path.c_str(), &device) != 0 || !S_ISBLK(device.st_mode)) {
        return owned_fd{};
    }
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) {
        return failure(errno);
    }
    owned_fd own(ends[0]);
    const owned_fd of_child(ends[1]);
    const pid_t child = ::fork();
    if (child < 0) {
        return failure(errno);
    }
    if (child == 0) {
        detach_from_caller(of_child.get());
        freeze_until_parent_closes(minor, device.st_rdev);
        ::_exit(0);
    }
    int problem = ETIMEDOUT;
    pollfd answer{own.get(), POLLIN, 0};
    if (::poll(&answer, 1, freeze_timeout_ms) == 1) {
        ::recv(own.get(), &problem, sizeof problem, 0);
    }
    if (problem != 0) {
        return failure(problem);
    }
    return own;
}

void wait_for_thaw(unsigned minor) {
    const owned_fd lock = open_freeze_lock(minor);
    const auto end = std::chrono::steady_clock::now() + thaw_timeout;
    while (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK &&
           std::chrono::steady_clock::now() < end) {
        std::this_thread::sleep_for(std::chrono::milliseconds(5)); // flock has no timeout
    }
}

} // namespace lockstep::drbdsetup

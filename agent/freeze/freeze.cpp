#include "agent/freeze/freeze.hpp"

#include <fcntl.h>
#include <mntent.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <memory>

#include "agent/freeze/freeze_record.hpp"
#include "kernel/base/private_lock.hpp"

namespace lockstep::freeze {

namespace {

constexpr int freeze_timeout_ms = 60000;
// The monitor of a mount holds the lock of the record for a moment.
constexpr std::chrono::seconds lock_patience{1};
constexpr int caller = STDIN_FILENO;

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

struct frozen_file_system {
    freeze_record record;
    owned_fd directory;
};

int freeze_device(dev_t device, std::vector<frozen_file_system>& frozen) {
    auto record = freeze_record::lock(device, lock_patience);
    if (!record) {
        return EBUSY;
    }
    owned_fd directory = open_mount_point(device);
    const int code = directory.valid() ? record->freeze(directory.get()) : ENOENT;
    if (code == EOPNOTSUPP && ::syncfs(directory.get()) != 0) {
        return errno;
    }
    if (code == 0) {
        frozen.push_back({*std::move(record), std::move(directory)});
    }
    return code;
}

bool is_wanted(const request& what) {
    constexpr int pause_ms = 2;
    pollfd closed{what.name.empty() ? caller : -1, POLLIN, 0};
    if (::poll(&closed, 1, pause_ms) == 1) {
        return false;
    }
    sigset_t pending;
    ::sigpending(&pending);
    return what.name.empty() || (::access(private_lock_path(what.name).c_str(), F_OK) == 0 &&
                                 ::sigismember(&pending, SIGTERM) == 0);
}

void remove_name(const request& what) {
    if (!what.name.empty()) {
        ::unlink(private_lock_path(what.name).c_str());
    }
}

// The file of the name is locked for as long as the file systems are sure to be frozen.
void hold(const request& what) {
    const owned_fd name = what.name.empty() ? owned_fd() : open_private_lock(what.name);
    int code = what.name.empty() || (name.valid() && ::flock(name.get(), LOCK_EX) == 0) ? 0 : errno;
    std::vector<frozen_file_system> frozen;
    for (const dev_t each : what.devices) {
        code = code == 0 ? freeze_device(each, frozen) : code;
    }
    const bool is_awaited = ::send(caller, &code, sizeof code, MSG_NOSIGNAL) == sizeof code;
    const auto deadline = std::chrono::steady_clock::now() + what.limit;
    while (code == 0 && is_awaited && is_wanted(what) &&
           std::chrono::steady_clock::now() < deadline) {
    }
    remove_name(what);
    for (const frozen_file_system& each : frozen) {
        each.record.thaw(each.directory.get());
    }
}

void guard(const request& what, pid_t holder) {
    int status = 0;
    while (::waitpid(holder, &status, WUNTRACED) == holder && WIFSTOPPED(status)) {
        ::kill(holder, SIGKILL);
    }
    if (WIFEXITED(status)) {
        return;
    }
    remove_name(what);
    for (const dev_t each : what.devices) {
        if (const auto record = freeze_record::lock(each, lock_patience);
            record && record->is_abandoned()) {
            record->thaw(open_mount_point(each).get());
        }
    }
}

// Neither process keeps a pipe of the caller open, or its working directory.
[[noreturn]] void run_detached(const request& what, int channel) {
    sigset_t signals;
    ::sigfillset(&signals);
    ::sigprocmask(SIG_BLOCK, &signals, nullptr);
    ::signal(SIGCHLD, SIG_DFL);
    ::signal(SIGTERM, SIG_DFL);
    ::setsid();
    ::dup2(channel, caller);
    ::closefrom(caller + 1);
    const pid_t holder = ::chdir("/") == 0 ? ::fork() : -1;
    if (holder == 0) {
        hold(what);
    } else if (holder > 0) {
        ::close(caller);
        guard(what, holder);
    }
    ::_exit(0);
}

tl::unexpected<error> failure(int code) {
    error why = fail_errno(code, "cannot freeze the file system").value();
    why.code = code;
    return tl::unexpected(std::move(why));
}

} // namespace

result<owned_fd> begin_freeze(const request& what) {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) {
        return failure(errno);
    }
    owned_fd own(ends[0]);
    owned_fd of_holder(ends[1]);
    const pid_t guardian = ::fork();
    if (guardian < 0) {
        return failure(errno);
    }
    if (guardian == 0) {
        run_detached(what, of_holder.get());
    }
    of_holder.reset();
    int code = ETIMEDOUT;
    pollfd answer{own.get(), POLLIN, 0};
    if (::poll(&answer, 1, freeze_timeout_ms) == 1 &&
        ::recv(own.get(), &code, sizeof code, 0) != sizeof code) {
        code = ECANCELED;
    }
    return code == 0 ? result<owned_fd>(std::move(own)) : failure(code);
}

bool end_freeze(const std::string& name) {
    const std::string path = private_lock_path(name);
    const owned_fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    const bool is_held = ::flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    return ::unlink(path.c_str()) == 0 && is_held;
}

} // namespace lockstep::freeze

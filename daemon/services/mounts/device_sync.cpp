#include "daemon/services/mounts/device_sync.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <set>

#include <fmt/format.h>

#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::mounts {

namespace {

// These functions return 0 or an errno value.

int sync_mounts(int proc, const std::string& device, dev_t number) {
    for (const mount_entry& each : read_mount_table(proc).value_or(mount_table{})) {
        if ((each.device == number || each.source == device) &&
            mount_at(proc, AT_FDCWD, each.target) == each.id) {
            const owned_fd top(::open(each.target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
            if (top.valid()) {
                return ::syncfs(top.get()) == 0 ? 0 : errno;
            }
        }
    }
    return 0;
}

int sync_device(int proc, const std::string& device) {
    const dev_t number = number_of_device(device);
    if (number == 0) {
        return 0;
    }
    int worst = 0;
    std::error_code ignored;
    for (const auto& holder : std::filesystem::directory_iterator(
             fmt::format("/sys/dev/block/{}:{}/holders", major(number), minor(number)), ignored)) {
        worst = std::max(worst, sync_device(proc, "/dev" / holder.path().filename()));
    }
    // BLKFLSBUF reaches a file system wherever it is mounted, even after a lazy unmount. syncfs is
    // still needed: it reports errors, and also works for btrfs.
    worst = std::max(worst, sync_mounts(proc, real_path(device), number));
    const owned_fd opened(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
    const bool is_flushed =
        opened.valid() && ::ioctl(opened.get(), BLKFLSBUF, 0) == 0 && ::fsync(opened.get()) == 0;
    return is_flushed ? worst : errno;
}

} // namespace

result<> sync_devices(int proc, const std::vector<std::string>& devices,
                      std::chrono::seconds limit) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
        return fail_errno(errno, "cannot start the sync");
    }
    const owned_fd answers(ends[0]);
    owned_fd answer(ends[1]);
    const pid_t child = ::fork();
    if (child < 0) {
        return fail_errno(errno, "cannot start the sync");
    }
    int code = 0;
    if (child == 0) {
        // The caller may wait for the end of our output.
        ::close(STDOUT_FILENO);
        ::close(STDERR_FILENO);
        std::set<dev_t> synced;
        for (const std::string& each : devices) {
            if (synced.insert(number_of_device(each)).second) {
                code = std::max(code, sync_device(proc, each));
            }
        }
        ::_exit(::write(answer.get(), &code, sizeof code) == sizeof code ? 0 : 1);
    }
    answer.reset();
    pollfd waiting{answers.get(), POLLIN, 0};
    if (::poll(&waiting, 1, static_cast<int>(std::chrono::milliseconds(limit).count())) != 1 ||
        ::read(answers.get(), &code, sizeof code) != sizeof code) {
        return fail(fmt::format("the sync did not finish within {} s", limit.count()));
    }
    return code == 0 ? result<>() : fail_errno(code, "the sync has failed");
}

} // namespace lockstep::mounts

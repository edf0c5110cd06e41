// lockstep-unmount: see unmount_program.hpp.
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/freeze/freeze_record.hpp"
#include "daemon/services/mounts/device_sync.hpp"
#include "daemon/services/mounts/file_system_state.hpp"
#include "daemon/services/mounts/mount_removal.hpp"
#include "daemon/services/mounts/processes.hpp"
#include "daemon/services/mounts/unmount_program.hpp"
#include "kernel/base/owned_fd.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::mounts;

int complain(const std::string& text) {
    fmt::print(stderr, "{}\n", text);
    return exit_failed;
}

int print(int proc, const removal_report& report) {
    for (std::string each : report.removed) {
        // A line break in a path must not start a line that names a process to be killed.
        std::ranges::replace(each, '\n', '?');
        fmt::print("{}{}\n", removed_label, each);
    }
    for (const pid_t each : report.users) {
        fmt::print("{}{} {}\n", user_label, each, name_of_process(proc, each));
    }
    if (report.refusals.empty()) {
        return 0;
    }
    complain(fmt::format("{}", fmt::join(report.refusals, "; ")));
    return report.is_busy ? exit_busy : exit_failed;
}

// A freeze whose holder lives is left to it.
int thaw(const std::string& directory, bool only_abandoned) {
    const owned_fd top(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    struct stat status = {};
    const auto record = ::fstat(top.get(), &status) == 0
                            ? freeze::freeze_record::lock(status.st_dev, {})
                            : std::nullopt;
    if (record && (!only_abandoned || record->is_abandoned())) {
        record->thaw(top.get());
    }
    return 0;
}

// A full file system works, and so does one without O_TMPFILE or a bind mount of a file.
int test_file_system(const std::string& directory, bool writes) {
    const owned_fd opened(
        ::open(directory.c_str(), O_CLOEXEC | (writes ? O_TMPFILE | O_WRONLY : O_DIRECTORY), 0600));
    std::array<char, 1024> entries;
    const int code = opened.valid() && (writes || ::getdents64(opened.get(), entries.data(),
                                                               entries.size()) >= 0)
                         ? 0
                         : errno;
    if (code != EIO && code != EROFS && code != EUCLEAN && code != ENOTCONN && code != ESTALE) {
        return 0;
    }
    complain(fmt::format("the file system does not work: {}; the kernel's log says why",
                         std::strerror(code)));
    return exit_broken;
}

int repair(const std::string& device) {
    if (!is_marked_for_check(device)) {
        return 0;
    }
    fmt::print("{} has recorded errors\n", device);
    std::fflush(stdout);
    ::execlp("e2fsck", "e2fsck", "-p", device.c_str(), nullptr);
    return complain(fail_errno(errno, "cannot run e2fsck").value().text());
}

int name_full_file_system(const std::vector<std::string>& directories) {
    for (const std::string& each : directories) {
        if (const fullness level = fullness_of(each); level != fullness::has_room) {
            fmt::print("the file system {} is {}\n", each,
                       level == fullness::full ? "full" : "nearly full");
            break;
        }
    }
    return 0;
}

} // namespace

int main(int argc, char** argv) try {
    const std::string verb = argc > 2 ? argv[1] : "";
    const std::vector<std::string> objects(argv + std::min(argc, 2), argv + argc);
    const owned_fd proc(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!proc.valid()) {
        return complain(fail_errno(errno, "cannot open /proc").value().text());
    }
    if (verb == "device") {
        return print(proc.get(), mount_removal(proc.get()).remove_devices(objects));
    }
    if (verb == "mount" && objects.size() == 1) {
        return print(proc.get(), mount_removal(proc.get()).remove_mount(std::stoull(objects[0])));
    }
    if ((verb == "reads" || verb == "writes") && objects.size() == 1) {
        thaw(objects[0], true);
        return test_file_system(objects[0], verb == "writes");
    }
    if ((verb == "thaw" || verb == "thaw-abandoned") && objects.size() == 1) {
        return thaw(objects[0], verb != "thaw");
    }
    if (verb == "repair" && objects.size() == 1) {
        return repair(objects[0]);
    }
    if (verb == "full") {
        return name_full_file_system(objects);
    }
    if (verb == "sync") {
        const auto synced = sync_devices(proc.get(), objects, sync_limit);
        return synced ? 0 : complain(synced.error().text());
    }
    return complain("usage: lockstep-unmount device DEVICE... | mount ID | sync DEVICE... | "
                    "reads DIRECTORY | writes DIRECTORY | thaw DIRECTORY | thaw-abandoned "
                    "DIRECTORY | repair DEVICE | full DIRECTORY...");
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep-unmount: %s\n", problem.what());
    return exit_failed;
}

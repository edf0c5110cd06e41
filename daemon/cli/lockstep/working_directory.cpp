#include "daemon/cli/lockstep/working_directory.hpp"

#include <mntent.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace fs = std::filesystem;

// A later mount covers the earlier ones.
static std::string device_below(const fs::path& directory) {
    const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent("/proc/self/mounts", "re"),
                                                      ::endmntent);
    std::string device;
    while (const mntent* const each = table ? ::getmntent(table.get()) : nullptr) {
        const fs::path top = each->mnt_dir;
        if (std::ranges::mismatch(top, directory).in1 == top.end()) {
            device = each->mnt_fsname;
        }
    }
    return device;
}

void leave_replicated_directory() {
    std::error_code unknown; // an empty path is on no device
    const fs::path directory = fs::current_path(unknown);
    if (const std::string device = device_below(directory);
        device.starts_with("/dev/drbd") && ::chdir("/") == 0) {
        fmt::print(stderr,
                   "lockstep: warning: your working directory {} is on {}. If that is unmounted, "
                   "your shell is ended too: run cd / first\n",
                   directory.string(), device);
    }
}

} // namespace lockstep::daemon

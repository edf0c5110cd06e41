#include "kernel/host/resync_turns.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>

namespace lockstep::host {

constexpr instant turn_unit = 2 * second; // for which one byte of the file stands
constexpr off_t turn_units = 5;

// A device on several disks counts as the first of them.
std::string physical_disk_of(const std::string& path) {
    namespace fs = std::filesystem;
    struct stat what = {};
    if (::stat(path.c_str(), &what) != 0) {
        return path;
    }
    const dev_t device = S_ISBLK(what.st_mode) ? what.st_rdev : what.st_dev;
    std::string number = fmt::format("{}:{}", major(device), minor(device));
    std::error_code problem;
    fs::path at = fs::canonical("/sys/dev/block/" + number, problem);
    while (!problem) {
        at = fs::exists(at / "partition", problem) ? at.parent_path() : at;
        fs::path below;
        for (fs::directory_iterator each(at / "slaves", problem), end; each != end;
             each.increment(problem)) {
            below = below.empty() ? each->path() : std::min(below, each->path());
        }
        if (below.empty()) {
            return at.filename();
        }
        at = fs::canonical(below, problem);
    }
    return number;
}

bool resync_turns::take(replica::volume_number volume, const std::function<std::string()>& disk,
                        bool is_long, instant now) {
    turn& own = turns_[volume];
    if (!own.file.valid()) {
        own.file.reset(::open(path_.c_str(), O_RDWR | O_CLOEXEC | O_CREAT, 0600));
        own.disk_hash = std::hash<std::string>()(disk()) % (1U << 24);
    }
    for (unsigned tried = 0; tried < places; ++tried, own.place = (own.place + 1) % places) {
        const std::uint64_t queue = own.disk_hash * 2 + (is_long ? 1 : 0);
        struct flock range = {};
        range.l_type = F_WRLCK;
        range.l_start = static_cast<off_t>(((queue * places + own.place) << 32) + now / turn_unit);
        range.l_len = turn_units;
        if (::fcntl(own.file.get(), F_OFD_SETLK, &range) == 0 || errno != EAGAIN) {
            return true;
        }
    }
    return false;
}

} // namespace lockstep::host

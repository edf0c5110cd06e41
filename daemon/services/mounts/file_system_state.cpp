#include "daemon/services/mounts/file_system_state.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::mounts {

namespace {

// Some file systems have no limit of inodes, and report none at all.
fullness level_of(std::uint64_t used, std::uint64_t available) {
    return used == 0                ? fullness::has_room
           : available <= used / 99 ? fullness::full
           : available <= used / 19 ? fullness::nearly_full
                                    : fullness::has_room;
}

} // namespace

fullness fullness_of(const std::string& directory) {
    struct statvfs found {};
    if (::statvfs(directory.c_str(), &found) != 0 || (found.f_flag & ST_RDONLY) != 0) {
        return fullness::has_room;
    }
    return std::max(level_of(found.f_blocks - found.f_bfree, found.f_bavail),
                    level_of(found.f_files - found.f_ffree, found.f_favail));
}

std::uint64_t recorded_errors(dev_t device) {
    std::error_code ignored;
    const auto entry = std::filesystem::read_symlink(
        fmt::format("/sys/dev/block/{}:{}", major(device), minor(device)), ignored);
    std::uint64_t count = 0;
    std::ifstream("/sys/fs/ext4" / entry.filename() / "errors_count") >> count;
    return count;
}

bool is_marked_for_check(const std::string& device) {
    constexpr off_t magic_offset = 1024 + 0x38; // s_magic and s_state, little-endian
    constexpr unsigned errors_detected = 2;
    std::array<unsigned char, 4> fields{};
    const owned_fd opened(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
    return ::pread(opened.get(), fields.data(), fields.size(), magic_offset) == 4 &&
           fields[0] == 0x53 && fields[1] == 0xef && (fields[2] & errors_detected) != 0;
}

} // namespace lockstep::mounts

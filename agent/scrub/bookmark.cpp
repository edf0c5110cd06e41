#include "agent/scrub/bookmark.hpp"

#include <cerrno>
#include <fstream>

#include <fmt/format.h>

namespace lockstep::scrub {

bookmark read_bookmark(const std::filesystem::path& file) {
    std::ifstream from(file);
    bookmark place;
    return from >> place.volume >> place.sector >> place.differing ? place : bookmark{};
}

// The line has a fixed length and is overwritten in place, because truncation makes ext4 flush.
result<> write_bookmark(const std::filesystem::path& file, const bookmark& place) {
    std::error_code ignored;
    std::filesystem::create_directories(file.parent_path(), ignored);
    std::ofstream to(file, std::filesystem::exists(file, ignored) ? std::ios::in : std::ios::out);
    to << fmt::format("{:5} {:20} {:20}\n", place.volume, place.sector, place.differing)
       << std::flush;
    if (!to) {
        return fail_errno(errno, "cannot store the position of the scrub", file,
                          "make the directory writable, or give --state-directory");
    }
    return {};
}

} // namespace lockstep::scrub

#include "daemon/cli/transfer/file_tree.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/crc32c.hpp"

namespace lockstep::transfer {

namespace {

constexpr std::uint64_t stat_block_bytes = 512;

using inode_set = std::set<std::pair<dev_t, ino_t>>;

// Times count in seconds, because not every file system keeps fractions.
void add_entry(const std::string& path, std::size_t root_length, inode_set& hard_links,
               file_tree& into) {
    struct stat found = {};
    if (::lstat(path.c_str(), &found) != 0) {
        return;
    }
    const std::string facts = fmt::format("{} {} {} {} {} {}", found.st_mode, found.st_uid,
                                          found.st_gid, S_ISREG(found.st_mode) ? found.st_size : 0,
                                          found.st_mtime, path.substr(root_length));
    into.fingerprint += crc32c(std::as_bytes(std::span(facts)));
    into.last_change_ns = std::max<std::int64_t>(
        into.last_change_ns, found.st_ctim.tv_sec * 1'000'000'000 + found.st_ctim.tv_nsec);
    if (found.st_nlink == 1 || S_ISDIR(found.st_mode) ||
        hard_links.emplace(found.st_dev, found.st_ino).second) {
        ++into.files;
        into.bytes += static_cast<std::uint64_t>(found.st_blocks) * stat_block_bytes;
    }
    if (!S_ISDIR(found.st_mode)) {
        return;
    }
    std::error_code failed;
    for (std::filesystem::directory_iterator each(path, failed), end; !failed && each != end;
         each.increment(failed)) {
        add_entry(each->path(), root_length, hard_links, into);
    }
}

} // namespace

file_tree measure_tree(const std::string& path) {
    file_tree made;
    inode_set hard_links;
    add_entry(path, path.size(), hard_links, made);
    return made;
}

} // namespace lockstep::transfer

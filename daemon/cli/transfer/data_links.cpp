#include "daemon/cli/transfer/data_links.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::transfer {

namespace {

namespace fs = std::filesystem;

constexpr int symbolic_links_max = 40; // as in the kernel

constexpr std::array kernel_directories = {"/dev", "/proc", "/sys"};
constexpr std::array paths_of_the_node = {"/bin",
                                          "/boot",
                                          "/etc/corosync",
                                          "/etc/drbd.conf",
                                          "/etc/drbd.d",
                                          "/etc/lockstep.conf",
                                          "/etc/passwd",
                                          "/etc/systemd/system",
                                          "/lib",
                                          "/root",
                                          "/run",
                                          "/sbin",
                                          "/tmp",
                                          "/usr/bin",
                                          "/usr/lib/lockstep",
                                          "/usr/sbin",
                                          "/usr/share",
                                          "/var/lib/corosync",
                                          "/var/lib/dpkg",
                                          "/var/lib/drbd",
                                          "/var/lib/lockstep",
                                          "/var/lib/pacemaker",
                                          "/var/log",
                                          "/var/tmp"};

std::string normal(const fs::path& path) {
    const fs::path made = path.lexically_normal();
    return made.has_filename() ? made : made.parent_path();
}

// The directory entry that a path names, whatever symbolic links lead to its parent.
std::string place_of(const fs::path& path) {
    std::error_code failed;
    const fs::path parent = fs::weakly_canonical(path.parent_path(), failed);
    return failed ? path : parent / path.filename();
}

// A symbolic link above all links stays as it is on each node, so it is not followed.
void follow(const std::string& wanted, std::span<const std::string> moved,
            std::vector<std::string>& needed, int depth = 0) {
    const fs::path path = wanted;
    fs::path prefix;
    for (auto part = path.begin(); part != path.end() && depth < symbolic_links_max; ++part) {
        prefix =
            normal(*part == ".." ? fs::path(mounts::real_path(prefix)) / *part : prefix / *part);
        std::error_code is_no_link;
        const fs::path target = fs::read_symlink(prefix, is_no_link);
        fs::path rest;
        std::for_each(std::next(part), path.end(), [&rest](const auto& each) { rest /= each; });
        if (!is_no_link && (rest.empty() || is_within_any(prefix, moved))) {
            needed.push_back(prefix);
            follow(fs::path(place_of(prefix)).parent_path() / target / rest, moved, needed,
                   depth + 1);
            return;
        }
    }
    needed.push_back(normal(depth < symbolic_links_max ? prefix : path));
}

std::string remedy_for(const mounts::mount_entry& in_the_way) {
    return in_the_way.type == "rpc_pipefs"
               ? "on each node with a disk, run nfsconf --set general pipefs-directory "
                 "/run/rpc_pipefs, and reboot"
               : "mount that file system elsewhere, keep the files in a directory below its top, "
                 "and leave a symbolic link to that directory here";
}

} // namespace

bool is_within(const std::string& path, const std::string& directory) {
    return path == directory || directory == "/" || path.starts_with(directory + "/");
}

bool is_within_any(const std::string& path, std::span<const std::string> links) {
    const std::string place = place_of(path);
    return std::ranges::any_of(links, [&](const std::string& each) {
        return is_within(path, each) || is_within(place, place_of(each));
    });
}

std::string original_of(const std::string& link) {
    std::error_code ignored; // then the link is down
    const std::string aside = link + ".drbdlinks";
    return fs::exists(fs::symlink_status(aside, ignored)) ? aside : link;
}

std::string stale_copy_of(const std::string& link) {
    const fs::path path = link;
    return path.parent_path() / fmt::format(".{}.drbdlinks-stale", path.filename().string());
}

// SQLite keeps its journal beside the real path of a database, so only a symbolic link brings the
// journal to the resource.
bool suits_bind_mount(const std::string& link) {
    std::error_code ignored; // a missing path becomes a symbolic link
    const std::string original = original_of(link);
    const std::string path =
        fs::exists(fs::symlink_status(original, ignored)) ? original : stale_copy_of(link);
    const fs::file_status status = fs::symlink_status(path, ignored);
    if (!fs::is_regular_file(status)) {
        return fs::is_directory(status);
    }
    std::string head(4096, ' ');
    std::ifstream(path).read(head.data(), std::ssize(head));
    return head.find('\0') != std::string::npos && !head.starts_with("SQLite format");
}

// A new link may enclose a symbolic link that was not followed before, so this takes several
// rounds.
std::vector<std::string> links_for(std::span<const std::string> paths,
                                   const std::string& mount_directory) {
    std::vector<std::string> moved = {mount_directory};
    for (int round = 0; round < symbolic_links_max; ++round) {
        std::vector<std::string> needed;
        for (const std::string& each : paths) {
            follow(each, moved, needed);
        }
        std::vector<std::string> next = {mount_directory};
        for (const std::string& each : needed) {
            if (!is_within_any(each, next)) {
                next.erase(std::remove_if(next.begin() + 1, next.end(),
                                          [&each](const std::string& other) {
                                              return is_within_any(other, {&each, 1});
                                          }),
                           next.end());
                next.push_back(each);
            }
        }
        if (std::exchange(moved, next) == next) {
            break;
        }
    }
    return {moved.begin() + 1, moved.end()};
}

result<> check_name(const std::string& link, const std::string& mount_directory) {
    const std::string shown = daemon::printable_line(link);
    if (shown != link || link.find_first_of("'\\") != std::string::npos) {
        return fail(fmt::format("{} cannot move, because its name has a quote, a backslash or an "
                                "unprintable character",
                                shown),
                    {}, "rename it");
    }
    if (std::ranges::any_of(kernel_directories,
                            [&link](const char* each) { return is_within(link, each); })) {
        return fail(link + " cannot move, because it is a device or belongs to the kernel", {},
                    "copy its data into a regular file, and let the service use that");
    }
    for (const std::string each : paths_of_the_node) {
        if (is_within_any(each, {&link, 1})) {
            return fail(
                fmt::format("{} cannot move, because each node needs its own {}", link, each), {},
                "give the service's files a directory of their own");
        }
    }
    if (is_within_any(mount_directory, {&link, 1})) {
        return fail(fmt::format("{} cannot move, because it contains the mount point {}", link,
                                mount_directory),
                    {}, "choose another one by --directory");
    }
    return {};
}

// A mount point cannot be renamed. One further down would fail at the boot after a crash, when its
// path leads through a dangling link.
result<> check_mounts(const std::string& link) {
    const owned_fd proc(::open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC));
    const std::string place = place_of(original_of(link));
    return mounts::read_mount_table(proc.get())
        .and_then([&](const mounts::mount_table& table) -> result<> {
            for (const mounts::mount_entry& each : table) {
                if (is_within(each.target, place)) {
                    return fail(fmt::format("{} cannot move, because {} is a mount point", link,
                                            daemon::printable_line(each.target)),
                                {}, remedy_for(each));
                }
            }
            return {};
        });
}

} // namespace lockstep::transfer

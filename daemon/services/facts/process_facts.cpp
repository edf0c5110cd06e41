#include "daemon/services/facts/process_facts.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <sstream>

#include <fmt/format.h>

namespace lockstep::facts {

namespace {

constexpr unsigned long kernel_thread_flag = 0x00200000;

// A user's systemd has units of the same names, but below its own service.
std::string unit_of(pid_t pid) {
    std::ifstream groups(fmt::format("/proc/{}/cgroup", pid));
    for (std::string line; std::getline(groups, line);) {
        if (!line.starts_with("0::") && line.find(":name=systemd:") == std::string::npos) {
            continue;
        }
        std::istringstream path(line);
        for (std::string part; std::getline(path, part, '/');) {
            if (part.ends_with(".service") || part.ends_with(".scope")) {
                // systemd escapes the names that the kernel might use.
                return part.substr(part.starts_with('_') ? 1 : 0);
            }
        }
    }
    return {};
}

std::vector<std::string> descriptors_of(pid_t pid) {
    std::vector<std::string> all;
    const auto close = [](DIR* opened) { ::closedir(opened); };
    const std::unique_ptr<DIR, decltype(close)> directory(
        ::opendir(fmt::format("/proc/{}/fd", pid).c_str()), close);
    while (const dirent* const each = directory ? ::readdir(directory.get()) : nullptr) {
        if (each->d_name[0] != '.') {
            all.emplace_back(each->d_name);
        }
    }
    return all;
}

// A server of a network file system is not asked.
std::optional<struct statx> status_of(const std::string& link) {
    struct statx found {};
    return ::statx(AT_FDCWD, link.c_str(), AT_STATX_DONT_SYNC, STATX_BASIC_STATS | STATX_MNT_ID,
                   &found) == 0
               ? std::optional(found)
               : std::nullopt;
}

dev_t file_system_of(const struct statx& file) {
    return makedev(file.stx_dev_major, file.stx_dev_minor);
}

int open_flags(pid_t pid, const std::string& descriptor) {
    std::ifstream info(fmt::format("/proc/{}/fdinfo/{}", pid, descriptor));
    int flags = O_RDONLY;
    for (std::string word; info >> word;) {
        if (word == "flags:") {
            info >> std::oct >> flags;
            break;
        }
    }
    return flags;
}

// The names in map_files of its shared mappings that it may write to.
std::vector<std::string> writable_mappings(pid_t pid) {
    std::vector<std::string> all;
    std::ifstream maps(fmt::format("/proc/{}/maps", pid));
    for (std::string line; std::getline(maps, line);) {
        const std::size_t rights = line.find(' ') + 1;
        if (line.size() > rights + 3 && line[rights + 1] == 'w' && line[rights + 3] == 's') {
            char* dash = nullptr;
            const auto begin = std::strtoull(line.c_str(), &dash, 16);
            all.push_back(fmt::format("{:x}-{:x}", begin, std::strtoull(dash + 1, nullptr, 16)));
        }
    }
    return all;
}

std::optional<location> location_of(pid_t pid, const struct statx& file, storage_map& storages) {
    if (S_ISBLK(file.stx_mode)) {
        return storages.of_device(makedev(file.stx_rdev_major, file.stx_rdev_minor));
    }
    return S_ISREG(file.stx_mode) || S_ISDIR(file.stx_mode)
               ? std::optional(storages.of_open_file(pid, file.stx_mnt_id, file_system_of(file)))
               : std::nullopt;
}

// The descriptor may have been closed and used again since `file` was read.
void add_written(const std::string& link, const struct statx& file, storage lies_on,
                 bool is_random_access, open_files& into) {
    const std::string path = link_target(link);
    const auto now = status_of(link);
    if (path.starts_with('/') && now && now->stx_ino == file.stx_ino &&
        file_system_of(*now) == file_system_of(file)) {
        const bool has_content =
            S_ISBLK(now->stx_mode) || (now->stx_nlink > 0 && now->stx_size > 0);
        into.written.push_back(
            {path, lies_on, has_content, is_random_access, is_visible(link, path)});
    }
}

} // namespace

std::string link_target(const std::string& link) {
    std::error_code ignored;
    return std::filesystem::read_symlink(link, ignored);
}

bool is_visible(const std::string& link, const std::string& path) {
    const auto opened = status_of(link);
    const auto named = status_of(path);
    return !opened ||
           (named && named->stx_ino == opened->stx_ino &&
            file_system_of(*named) == file_system_of(*opened)) ||
           link_target(link) != path;
}

std::optional<process> read_process(pid_t pid) {
    std::string line;
    std::getline(std::ifstream(fmt::format("/proc/{}/stat", pid)), line, '\0');
    const std::size_t begin = line.find('(');
    const std::size_t end = line.rfind(')');
    if (begin == std::string::npos || end == std::string::npos) {
        return std::nullopt;
    }
    process made{pid, 0, {0, pid}, line.substr(begin + 1, end - begin - 1), {}};
    std::istringstream fields(line.substr(end + 1));
    const auto skip = [&fields](int count) {
        for (std::string word; count > 0 && fields >> word; --count) {
        }
    };
    unsigned long flags = 0;
    skip(1);
    fields >> made.parent;
    skip(4);
    fields >> flags;
    skip(12);
    fields >> made.started.ticks;
    if (!fields || (flags & kernel_thread_flag) != 0) {
        return std::nullopt;
    }
    made.unit = unit_of(pid);
    // Without this test, a process that has ended meanwhile would seem to be in no unit.
    return !made.unit.empty() || ::access(fmt::format("/proc/{}", pid).c_str(), F_OK) == 0
               ? std::optional(std::move(made))
               : std::nullopt;
}

std::vector<std::string> environment_of(pid_t pid) {
    std::vector<std::string> all;
    std::ifstream entries(fmt::format("/proc/{}/environ", pid));
    for (std::string each; std::getline(entries, each, '\0');) {
        all.push_back(each);
    }
    return all;
}

open_files open_files_of(pid_t pid, storage_map& storages, const resource_names& own,
                         bool wants_all) {
    open_files found;
    const auto examine = [&](const std::string& link, const std::string& descriptor) {
        const auto file = status_of(link);
        if (!file) {
            return;
        }
        found.file_systems.insert(file_system_of(*file));
        if (S_ISSOCK(file->stx_mode)) {
            found.sockets.insert(file->stx_ino);
        }
        const auto place = location_of(pid, *file, storages);
        if (!place) {
            return;
        }
        const storage lies_on = place->for_service(own);
        if (lies_on == storage::shared) {
            found.network_mounts.insert(place->network_mount);
        }
        if (S_ISDIR(file->stx_mode) ||
            (lies_on != storage::local && lies_on != storage::other_resource && !wants_all)) {
            return;
        }
        const int flags = descriptor.empty() ? O_RDWR : open_flags(pid, descriptor);
        if ((flags & O_ACCMODE) != O_RDONLY) {
            add_written(link, *file, lies_on,
                        (flags & O_APPEND) == 0 && descriptor != "1" && descriptor != "2", found);
            std::ranges::set_difference(
                place->resources, own,
                std::inserter(found.other_resources, found.other_resources.end()));
        }
    };
    examine(fmt::format("/proc/{}/cwd", pid), {});
    for (const std::string& each : descriptors_of(pid)) {
        examine(fmt::format("/proc/{}/fd/{}", pid, each), each);
    }
    for (const std::string& each : writable_mappings(pid)) {
        examine(fmt::format("/proc/{}/map_files/{}", pid, each), {});
    }
    return found;
}

std::set<ino_t> sockets_of(pid_t pid) {
    constexpr std::string_view prefix = "socket:[";
    std::set<ino_t> all;
    for (const std::string& each : descriptors_of(pid)) {
        if (const std::string target = link_target(fmt::format("/proc/{}/fd/{}", pid, each));
            target.starts_with(prefix)) {
            all.insert(std::strtoull(target.c_str() + prefix.size(), nullptr, 10));
        }
    }
    return all;
}

} // namespace lockstep::facts

#include "daemon/services/mounts/processes.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <sstream>

#include <fmt/format.h>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::mounts {

namespace {

// Empty if the process has ended.
std::vector<std::string> entries_of(int proc, const std::string& directory) {
    owned_fd descriptor(::openat(proc, directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const auto close = [](DIR* opened) { ::closedir(opened); };
    const std::unique_ptr<DIR, decltype(close)> listing(::fdopendir(descriptor.get()), close);
    std::vector<std::string> names;
    if (listing == nullptr) {
        return names;
    }
    descriptor.release();
    while (const dirent* const each = ::readdir(listing.get())) {
        if (each->d_name[0] != '.') {
            names.emplace_back(each->d_name);
        }
    }
    return names;
}

std::string content_of(int proc, const std::string& path) {
    const owned_fd file(::openat(proc, path.c_str(), O_RDONLY | O_CLOEXEC));
    std::string text;
    std::array<char, 4096> part{};
    for (ssize_t got = 0; (got = ::read(file.get(), part.data(), part.size())) > 0;) {
        text.append(part.data(), static_cast<std::size_t>(got));
    }
    return text;
}

bool is_on(int proc, const std::string& path, const std::set<mount_id>& mounts) {
    const auto mount = mount_at(proc, proc, path);
    return mount && mounts.contains(*mount);
}

// The names that /proc/PID/fd gives to the Unix sockets which are bound on these mounts.
std::set<std::string> sockets_on(int proc, const std::set<mount_id>& mounts) {
    std::set<std::string> names;
    std::istringstream lines(content_of(proc, "self/net/unix"));
    for (std::string line; std::getline(lines, line);) {
        const std::size_t path = line.find(" /");
        if (path != std::string::npos && is_on(proc, line.substr(path + 1), mounts)) {
            const std::string fields = line.substr(0, path);
            names.insert(fmt::format("socket:[{}]", fields.substr(fields.rfind(' ') + 1)));
        }
    }
    return names;
}

bool is_one_of(int proc, const std::string& link, const std::set<std::string>& sockets) {
    std::array<char, 64> text{};
    return !sockets.empty() && ::readlinkat(proc, link.c_str(), text.data(), text.size() - 1) > 0 &&
           sockets.contains(text.data());
}

std::vector<std::string> references_of(int proc, pid_t pid) {
    std::vector<std::string> links = {fmt::format("{}/cwd", pid), fmt::format("{}/root", pid),
                                      fmt::format("{}/exe", pid)};
    for (const char* const kind : {"fd", "map_files"}) {
        for (const std::string& each : entries_of(proc, fmt::format("{}/{}", pid, kind))) {
            links.push_back(fmt::format("{}/{}/{}", pid, kind, each));
        }
    }
    return links;
}

} // namespace

std::vector<pid_t> all_processes(int proc) {
    std::vector<pid_t> all;
    for (const std::string& each : entries_of(proc, ".")) {
        if (pid_t pid = 0;
            std::from_chars(each.data(), each.data() + each.size(), pid).ec == std::errc()) {
            all.push_back(pid);
        }
    }
    return all;
}

std::set<pid_t> users_of(int proc, const std::set<mount_id>& mounts) {
    const std::set<std::string> sockets = sockets_on(proc, mounts);
    std::set<pid_t> users;
    for (const pid_t pid : all_processes(proc)) {
        if (pid != ::getpid() &&
            std::ranges::any_of(references_of(proc, pid), [&](const std::string& link) {
                return is_on(proc, link, mounts) || is_one_of(proc, link, sockets);
            })) {
            users.insert(pid);
        }
    }
    return users;
}

std::set<mount_id> mounts_of_processes(int proc, dev_t file_system) {
    std::set<mount_id> all;
    std::set<ino_t> namespaces;
    for (const pid_t pid : all_processes(proc)) {
        struct stat found {};
        if (::fstatat(proc, fmt::format("{}/ns/mnt", pid).c_str(), &found, 0) != 0 ||
            !namespaces.insert(found.st_ino).second) {
            continue;
        }
        for (const mount_entry& each :
             read_mount_table(proc, std::to_string(pid)).value_or(mount_table{})) {
            if (each.device == file_system) {
                all.insert(each.id);
            }
        }
    }
    return all;
}

std::string name_of_process(int proc, pid_t pid) {
    const std::string name = content_of(proc, fmt::format("{}/comm", pid));
    return fmt::format("{} ({})", name.empty() ? "?" : name.substr(0, name.find('\n')), pid);
}

} // namespace lockstep::mounts

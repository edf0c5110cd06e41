// What /proc says about one process. A process may end at any time, and then has nothing.
#pragma once

#include <sys/types.h>

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::facts {

// Orders processes by their age.
struct start_time {
    std::uint64_t ticks = 0; // since the boot
    pid_t pid = 0;

    // NOLINTNEXTLINE(modernize-use-nullptr): the 0 is in code that the compiler generates
    auto operator<=>(const start_time&) const = default;
};

struct process {
    pid_t pid = 0;
    pid_t parent = 0;
    start_time started;
    std::string name;
    std::string unit; // of the system's systemd; empty: none
};

// None also for a thread of the kernel.
std::optional<process> read_process(pid_t pid);

// The entries of its environment, each NAME=VALUE.
std::vector<std::string> environment_of(pid_t pid);

struct open_files {
    std::vector<file_evidence> written; // regular files and block devices, open or mapped
    std::set<ino_t> sockets;
    std::set<dev_t> file_systems;         // of all its files and its working directory
    std::set<std::string> network_mounts; // of these too; see location
    resource_names other_resources;       // of the written files
};

// `written` has the files on local storage and on other resources than `own`, and the rest only if
// `wants_all`.
open_files open_files_of(pid_t pid, storage_map& storages, const resource_names& own = {},
                         bool wants_all = false);

std::set<ino_t> sockets_of(pid_t pid);

// The target of a link in /proc; empty if it is gone.
std::string link_target(const std::string& link);

// Whether `path`, which was the target of that link, leads this process to the same file. That is
// also assumed of a file that has been renamed or deleted since.
bool is_visible(const std::string& link, const std::string& path);

} // namespace lockstep::facts

#include "daemon/services/containers/kernel_view.hpp"

#include <fcntl.h>
#include <linux/openat2.h>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <thread>

#include <fmt/format.h>

#include "daemon/services/containers/project_health.hpp"
#include "daemon/services/containers/project_report.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::containers {

namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

// Symbolic links are resolved as the container would resolve them.
std::optional<struct stat> status_in(const container& it, const std::string& path) {
    const owned_fd root(::open(fmt::format("/proc/{}/root", it.pid).c_str(), O_PATH | O_CLOEXEC));
    const open_how how{O_PATH | O_CLOEXEC, 0, RESOLVE_IN_ROOT};
    const owned_fd file(
        static_cast<int>(::syscall(SYS_openat2, root.get(), path.c_str(), &how, sizeof how)));
    struct stat found {};
    return ::fstat(file.get(), &found) == 0 ? std::optional(found) : std::nullopt;
}

bool is_data(const container& it, const std::string& path, const struct stat& file) {
    return S_ISREG(file.st_mode) && file.st_size > 0 && holds_data(it, path, file.st_ctime);
}

result<std::string> data_in_directory(const container& it, const fs::path& directory) {
    std::error_code failed;
    std::vector<fs::path> below;
    for (fs::directory_iterator each(directory, failed), end; !failed && each != end;
         each.increment(failed)) {
        const std::string path = each->path().native().substr(it.layer_directory.size());
        if (struct stat file{}; ::lstat(each->path().c_str(), &file) != 0) {
            continue; // the container has just removed it
        } else if (is_data(it, path, file)) {
            return path;
        } else if (S_ISDIR(file.st_mode)) {
            below.push_back(each->path());
        }
    }
    if (failed && failed != std::errc::no_such_file_or_directory) {
        return fail_errno(failed.value(), "cannot be read", directory);
    }
    for (const fs::path& each : below) {
        if (auto found = data_in_directory(it, each); found != "") {
            return found;
        }
    }
    return std::string();
}

// Each line is a letter, a blank and a path. The directories above a changed file are listed too.
std::string data_in_difference(const container& it, const std::string& listed) {
    std::set<std::string> paths;
    std::istringstream lines(listed);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("A /") || line.starts_with("C /")) {
            paths.insert(line.substr(2));
        }
    }
    for (const std::string& path : paths) {
        const auto below = paths.lower_bound(path + "/");
        if ((below != paths.end() && below->starts_with(path + "/")) ||
            std::ranges::count(it.mounts, path, &mount::destination) != 0) {
            continue;
        }
        const auto file = it.runs() ? status_in(it, path) : std::nullopt;
        if (it.runs() ? file && is_data(it, path, *file) : holds_data(it, path, std::nullopt)) {
            return path;
        }
    }
    return {};
}

bool listens_inside(const container& it, std::uint16_t port) {
    constexpr std::string_view listening = "0A";
    const std::string suffix = fmt::format(":{:04X}", port);
    for (const char* const table : {"tcp", "tcp6"}) {
        std::ifstream lines(fmt::format("/proc/{}/net/{}", it.pid, table));
        for (std::string number, local, remote, state, rest;
             lines >> number >> local >> remote >> state && std::getline(lines, rest);) {
            if (state == listening && local.ends_with(suffix)) {
                return true;
            }
        }
    }
    return false;
}

// The counter PassiveOpens of the container's network namespace.
std::string accepted_connections(const container& it) {
    constexpr int column = 6;
    std::ifstream lines(fmt::format("/proc/{}/net/snmp", it.pid));
    std::string value;
    for (std::string line; std::getline(lines, line);) {
        std::istringstream fields(line);
        for (int at = 0; line.starts_with("Tcp:") && at <= column; ++at) {
            fields >> value;
        }
    }
    return value;
}

bool connects(const std::string& address, std::uint16_t port) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) {
        return false;
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> held(found, ::freeaddrinfo);
    const owned_fd link(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval limit{3, 0};
    ::setsockopt(link.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    return ::connect(link.get(), found->ai_addr, found->ai_addrlen) == 0;
}

// Both engines keep a socket of their own at a published port, so a connection succeeds even if
// the firewall no longer forwards it.
bool reaches(const container& it, const std::string& address, std::uint16_t port) {
    const std::string before = accepted_connections(it);
    if (!connects(address, port)) {
        return false;
    }
    const auto deadline = std::chrono::steady_clock::now() + 3s;
    while (accepted_connections(it) == before) {
        if (std::chrono::steady_clock::now() > deadline) {
            return false;
        }
        std::this_thread::sleep_for(5ms);
    }
    return true;
}

} // namespace

// The engine's own comparison reads the whole image, which takes seconds.
result<std::string> data_in_layer(const engine& of, const container& it) {
    if (it.status == "created") {
        return std::string();
    }
    return !it.layer_directory.empty()
               ? data_in_directory(it, it.layer_directory)
               : of.run({"container", "diff", it.id}).map([&it](const std::string& listed) {
                     return data_in_difference(it, listed);
                 });
}

// A container that has just ended writes nowhere.
void find_visible_mounts(container& it, dev_t device) {
    for (mount& each : it.mounts) {
        const auto seen = it.runs() ? status_in(it, each.destination) : std::nullopt;
        each.is_visible = seen ? seen->st_dev == device : !status_in(it, "/");
    }
}

std::vector<pid_t> processes_of(const container& it) {
    std::vector<pid_t> all(it.pid > 1 ? 1 : 0, it.pid);
    for (std::size_t at = 0; at < all.size(); ++at) {
        std::error_code ended;
        for (fs::directory_iterator task(fmt::format("/proc/{}/task", all[at]), ended), end;
             !ended && task != end; task.increment(ended)) {
            std::ifstream children(task->path() / "children");
            for (pid_t child = 0; children >> child;) {
                all.push_back(child);
            }
        }
    }
    return all;
}

std::set<std::string> answering_ports(std::span<const container> all, const std::string& address) {
    std::set<std::string> found;
    for (const container& it : all) {
        for (const published_port& each : it.ports) {
            const std::string target = !each.address.empty() ? each.address
                                       : address.empty()     ? "127.0.0.1"
                                                             : address;
            if (it.runs() && each.is_tcp && (address.empty() || target == address) &&
                !found.contains(name_of(it, each)) && listens_inside(it, each.inside) &&
                reaches(it, target, each.outside)) {
                found.insert(name_of(it, each));
            }
        }
    }
    return found;
}

} // namespace lockstep::containers

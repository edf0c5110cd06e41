#include "agent/drbdmeta/minor.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agent/drbdmeta/console.hpp"
#include "kernel/base/private_lock.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::drbdmeta {

namespace {

constexpr unsigned drbd_major = 147;
constexpr unsigned minors_max = 1U << 20U;
constexpr const char* lock_directory = "/var/lock";

std::optional<unsigned> digits_only(std::string_view text) {
    if (text.empty() || text.size() > 7 ||
        !std::all_of(text.begin(), text.end(), [](unsigned char c) { return std::isdigit(c); })) {
        return {};
    }
    const auto value = static_cast<unsigned>(std::strtoul(std::string(text).c_str(), nullptr, 10));
    return value < minors_max ? std::optional<unsigned>(value) : std::nullopt;
}

struct answer {
    std::string text;
    int exit_code = -1; // -1: could not be run
};

// Our own drbdsetup lies beside this program when both are installed; otherwise PATH decides.
std::string find_drbdsetup() {
    std::array<char, 4096> path = {};
    const ssize_t length = ::readlink("/proc/self/exe", path.data(), path.size() - 1);
    if (length > 0) {
        std::string candidate(path.data(), static_cast<std::size_t>(length));
        candidate.replace(candidate.find_last_of('/') + 1, std::string::npos, "drbdsetup");
        if (::access(candidate.c_str(), X_OK) == 0) {
            return candidate;
        }
    }
    return "drbdsetup";
}

answer ask_drbdsetup(unsigned minor) {
    answer reply;
    if (const auto ended =
            run_and_collect({.words = {find_drbdsetup(), std::to_string(minor), "dstate"},
                             .errors = program_start::null_device})) {
        reply.text = ended->text;
        reply.exit_code = ended->exit_code.value_or(reply.exit_code);
    }
    return reply;
}

bool is_writable_by_root_only(const owned_fd& file) {
    struct stat status = {};
    return file.valid() && ::fstat(file.get(), &status) == 0 && status.st_uid == 0 &&
           (status.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

// The tools take write locks only. Any user who can read the file can take a read lock.
result<> wait_for_lock(const owned_fd& file, const std::string& path, bool ignores_readers) {
    using namespace std::chrono_literals;
    struct flock whole = {};
    whole.l_type = F_WRLCK;
    const auto deadline = std::chrono::steady_clock::now() + 1s;
    while (::fcntl(file.get(), F_SETLK, &whole) != 0) {
        if (errno != EINTR && errno != EAGAIN && errno != EACCES) {
            return stop(20, fmt::format("fcntl({},...): {}\n", path, std::strerror(errno)));
        }
        struct flock holder = whole;
        ::fcntl(file.get(), F_GETLK, &holder);
        if (ignores_readers && holder.l_type == F_RDLCK) {
            return {};
        }
        if (std::chrono::steady_clock::now() >= deadline) {
            return stop(20,
                        fmt::format("lock on {} currently held by pid:{}\n", path, holder.l_pid));
        }
        std::this_thread::sleep_for(20ms);
    }
    return {};
}

} // namespace

std::optional<unsigned> minor_of(const std::string& device) {
    for (const std::string_view prefix : {"", "/dev/drbd", "minor-"}) {
        if (device.starts_with(prefix)) {
            if (auto number = digits_only(std::string_view(device).substr(prefix.size()))) {
                return number;
            }
        }
    }
    struct stat status = {};
    if (::stat(device.c_str(), &status) == 0 && S_ISBLK(status.st_mode) &&
        major(status.st_rdev) == drbd_major) {
        return minor(status.st_rdev);
    }
    return {};
}

result<minor_lock> minor_lock::take(unsigned minor) {
    const std::string name = fmt::format("drbd-{}-{}", drbd_major, minor);
    minor_lock lock;
    lock.private_ = open_private_lock(name);
    const bool has_private = lock.private_.valid();
    if (auto taken =
            has_private ? wait_for_lock(lock.private_, private_lock_path(name), false) : result<>{};
        !taken) {
        return tl::unexpected(taken.error());
    }
    const std::string path = fmt::format("{}/{}", lock_directory, name);
    lock.shared_.reset(
        ::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
    if (has_private && !is_writable_by_root_only(lock.shared_)) {
        return lock;
    }
    if (!lock.shared_.valid()) {
        return stop(20, fmt::format("open({}): {}\n", path, std::strerror(errno)));
    }
    return wait_for_lock(lock.shared_, path, has_private).map([&lock] { return std::move(lock); });
}

result<bool> is_attached(unsigned minor) {
    // States of drbdsetup that mean a disk in use; 8.4 prints "local/peer".
    constexpr std::array attached = {"Attaching", "Failed",   "Negotiating", "Inconsistent",
                                     "Outdated",  "DUnknown", "Consistent",  "UpToDate"};
    constexpr std::array detached = {"Diskless", "Unconfigured"};
    const char* const vouched = std::getenv("LOCKSTEP_DETACHED_MINOR");
    if (vouched != nullptr && digits_only(vouched) == minor) {
        return false;
    }
    const answer reply = ask_drbdsetup(minor);
    // 10: no such minor, 20: no module; -1 and 127: no drbdsetup.
    if (reply.exit_code == 10 || reply.exit_code == 20 || reply.exit_code == -1 ||
        reply.exit_code == 127) {
        return false;
    }
    const std::string state = reply.text.substr(0, reply.text.find_first_of("/\n"));
    const auto is = [&state](const char* name) { return state == name; };
    if (std::any_of(attached.begin(), attached.end(), is)) {
        return true;
    }
    if (std::any_of(detached.begin(), detached.end(), is)) {
        return false;
    }
    return stop(20, fmt::format("Unexpected output from drbdsetup >{}<\n", state));
}

} // namespace lockstep::drbdmeta

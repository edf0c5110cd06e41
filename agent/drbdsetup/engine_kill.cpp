#include "agent/drbdsetup/engine_kill.hpp"

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace lockstep::drbdsetup {

namespace {

namespace fs = std::filesystem;

// Both the engine and its keeper hold this lock, also after a rename or a change of the engine.
bool holds_claim(const fs::path& process, const fs::path& claim) {
    std::error_code ignored;
    for (fs::directory_iterator at(process / "fd", ignored); at != fs::directory_iterator();
         at.increment(ignored)) {
        // The name comes first, because a look at the file of a hung device would wait.
        if (fs::read_symlink(*at, ignored).filename() == claim.filename() &&
            fs::equivalent(*at, claim, ignored)) {
            return true;
        }
    }
    return false;
}

} // namespace

owned_fd open_process(std::int64_t pid, std::string_view expected_name) {
    owned_fd process(static_cast<int>(::syscall(SYS_pidfd_open, static_cast<pid_t>(pid), 0)));
    std::string name;
    std::ifstream("/proc/" + std::to_string(pid) + "/comm") >> name;
    return name == expected_name ? std::move(process) : owned_fd();
}

owned_fd open_process_of(const control::runtime_directory& where, const std::string& resource,
                         std::string_view name) {
    const fs::path claim =
        where.root() + "/claims/resource-" + control::encode_name(resource) + ".lock";
    std::error_code ignored;
    for (fs::directory_iterator at("/proc", ignored); at != fs::directory_iterator();
         at.increment(ignored)) {
        const long pid = std::strtol(at->path().filename().c_str(), nullptr, 10);
        owned_fd process = pid > 0 ? open_process(pid, name) : owned_fd();
        if (process.valid() && holds_claim(*at, claim)) {
            return process;
        }
    }
    return {};
}

bool wait_for_end(const owned_fd& process, std::chrono::milliseconds limit) {
    pollfd ended = {process.get(), POLLIN, 0};
    return !process.valid() || ::poll(&ended, 1, static_cast<int>(limit.count())) > 0;
}

void kill_process(const owned_fd& process) {
    if (process.valid()) {
        ::syscall(SYS_pidfd_send_signal, process.get(), SIGKILL, nullptr, 0);
    }
}

} // namespace lockstep::drbdsetup

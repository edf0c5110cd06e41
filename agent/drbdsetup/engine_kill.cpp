#include "agent/drbdsetup/engine_kill.hpp"

#include <sys/socket.h>
#include <sys/syscall.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agent/drbdsetup/engine_client.hpp"

namespace lockstep::drbdsetup {

namespace {

namespace fs = std::filesystem;

std::string first_argument(const fs::path& process) {
    std::ifstream words(process / "cmdline");
    std::string word;
    std::getline(std::getline(words, word, '\0'), word, '\0');
    return word;
}

// Another runtime directory, such as a container's, may have a resource of the same name.
bool holds_claim_in(const fs::path& process, const control::runtime_directory& where) {
    std::error_code ignored;
    for (fs::directory_iterator at(process / "fd", ignored); at != fs::directory_iterator();
         at.increment(ignored)) {
        const fs::path file = fs::read_symlink(*at, ignored);
        if (file.parent_path().filename() == "claims" &&
            fs::equivalent(*at, fs::path(where.root()) / "claims" / file.filename(), ignored)) {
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

// The credentials of the socket name only the first engine that listened at it. A successor
// inherits the socket, and is found by its command line.
owned_fd open_engine_process(const control::runtime_directory& where, const std::string& resource) {
    ucred listener = {};
    socklen_t size = sizeof listener;
    if (const auto client = engine_client::begin(where, resource, now_ms())) {
        ::getsockopt((*client)->descriptor(), SOL_SOCKET, SO_PEERCRED, &listener, &size);
    }
    std::error_code ignored;
    for (fs::directory_iterator at("/proc", ignored); at != fs::directory_iterator();
         at.increment(ignored)) {
        const long pid = std::strtol(at->path().filename().c_str(), nullptr, 10);
        owned_fd process = pid > 0 ? open_process(pid, "lockstep-engine") : owned_fd();
        if (process.valid() && (pid == listener.pid || first_argument(*at) == resource) &&
            holds_claim_in(*at, where)) {
            return process;
        }
    }
    return {};
}

void kill_process(const owned_fd& process) {
    if (process.valid()) {
        ::syscall(SYS_pidfd_send_signal, process.get(), SIGKILL, nullptr, 0);
    }
}

} // namespace lockstep::drbdsetup

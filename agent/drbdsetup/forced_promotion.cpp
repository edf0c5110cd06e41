#include "agent/drbdsetup/forced_promotion.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::drbdsetup {

bool daemon_refuses_force(const std::string& resource) {
    constexpr int daemon_objects = 3;
    std::error_code ignored;
    const std::string program =
        std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("lockstep");
    const std::array<const char*, 7> words = {"lockstep", "--wait",         "5",    "may-force",
                                              "--",       resource.c_str(), nullptr};
    const owned_fd reason(::memfd_create("reason", MFD_CLOEXEC));
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawn_file_actions_adddup2(&files, reason.get(), STDERR_FILENO);
    pid_t child = 0;
    const int problem = ::posix_spawn(&child, program.c_str(), &files, nullptr,
                                      const_cast<char* const*>(words.data()), environ);
    ::posix_spawn_file_actions_destroy(&files);
    int status = 0;
    if (problem != 0 || ::waitpid(child, &status, 0) != child || !WIFEXITED(status) ||
        WEXITSTATUS(status) != daemon_objects) {
        return false;
    }
    std::array<char, 1024> text{};
    if (::pread(reason.get(), text.data(), text.size() - 1, 0) > 0) {
        std::fputs(text.data(), stderr);
    }
    return true;
}

} // namespace lockstep::drbdsetup

#include "kernel/host/run_program.hpp"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::host {

std::vector<char*> exec_list(std::vector<std::string>& words, char** more) {
    std::vector<char*> list;
    list.reserve(words.size() + 1);
    for (std::string& each : words) {
        list.push_back(each.data());
    }
    for (; more != nullptr && *more != nullptr; ++more) {
        list.push_back(*more);
    }
    list.push_back(nullptr);
    return list;
}

result<> run_program(std::vector<std::string> words, std::vector<std::string> variables) {
    const owned_fd output(::memfd_create("output", MFD_CLOEXEC));
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
    ::posix_spawn_file_actions_adddup2(&files, output.get(), STDERR_FILENO);
    pid_t child = -1;
    const int problem =
        ::posix_spawn(&child, words[0].c_str(), &files, nullptr, exec_list(words).data(),
                      exec_list(variables, environ).data());
    ::posix_spawn_file_actions_destroy(&files);
    if (problem != 0) {
        return fail_errno(problem, "cannot be run", words[0]);
    }
    int status = -1;
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (status == 0) {
        return {};
    }
    std::string said(1024, '\0');
    said.resize(static_cast<std::size_t>(
        std::max<ssize_t>(::pread(output.get(), said.data(), said.size(), 0), 0)));
    std::ranges::replace(said, '\n', ' ');
    return fail("has failed: " + said, words[0]);
}

} // namespace lockstep::host

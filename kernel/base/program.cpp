#include "kernel/base/program.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

namespace {

void redirect(posix_spawn_file_actions_t& files, int source, int standard) {
    if (source == program_start::null_device) {
        ::posix_spawn_file_actions_addopen(&files, standard, "/dev/null",
                                           standard == STDIN_FILENO ? O_RDONLY : O_WRONLY, 0);
    } else if (source != program_start::inherited) {
        ::posix_spawn_file_actions_adddup2(&files, source, standard);
    }
}

void describe_files(const program_start& what, posix_spawn_file_actions_t& files) {
    redirect(files, what.input, STDIN_FILENO);
    redirect(files, what.output, STDOUT_FILENO);
    redirect(files, what.errors, STDERR_FILENO);
    if (what.kept_open) {
        ::posix_spawn_file_actions_adddup2(&files, *what.kept_open, *what.kept_open);
    }
    if (what.closes_others) {
        ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    }
    if (what.directory != nullptr) {
        ::posix_spawn_file_actions_addchdir_np(&files, what.directory);
    }
}

void describe_process(const program_start& what, posix_spawnattr_t& attributes) {
    using grouping = program_start::grouping;
    int flags = what.group == grouping::own_group     ? POSIX_SPAWN_SETPGROUP
                : what.group == grouping::own_session ? POSIX_SPAWN_SETSID
                                                      : 0;
    if (what.resets_signals) {
        sigset_t signals;
        ::sigemptyset(&signals);
        ::posix_spawnattr_setsigmask(&attributes, &signals);
        ::sigfillset(&signals);
        ::posix_spawnattr_setsigdefault(&attributes, &signals);
        flags |= POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
    }
    ::posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
}

} // namespace

std::vector<char*> exec_list(std::vector<std::string>& words) {
    std::vector<char*> list;
    list.reserve(words.size() + 1);
    for (std::string& each : words) {
        list.push_back(each.data());
    }
    list.push_back(nullptr);
    return list;
}

std::vector<std::string> environment_with(std::vector<std::string> variables) {
    for (char** each = environ; *each != nullptr; ++each) {
        variables.emplace_back(*each);
    }
    return variables;
}

result<pid_t> start_program(program_start what) {
    const std::vector<char*> words = exec_list(what.words);
    const auto variables = what.environment ? exec_list(*what.environment) : std::vector<char*>();
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    describe_files(what, files);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    describe_process(what, attributes);
    pid_t child = -1;
    const int problem = ::posix_spawnp(&child, words.front(), &files, &attributes, words.data(),
                                       what.environment ? variables.data() : environ);
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&files);
    if (problem != 0) {
        auto failure = fail_errno(problem, "the program could not be started", what.words.front());
        failure.value().code = problem;
        return failure;
    }
    return child;
}

std::optional<int> wait_for_program(pid_t child) {
    int status = 0;
    while (::waitpid(child, &status, 0) < 0) {
        if (errno != EINTR) {
            return std::nullopt;
        }
    }
    return status;
}

result<program_output> run_and_collect(program_start what) {
    const owned_fd collected(::memfd_create("output", MFD_CLOEXEC));
    if (!collected.valid()) {
        return fail_errno(errno, "cannot collect the output of a program", what.words.front());
    }
    for (int* const stream : {&what.output, &what.errors}) {
        *stream = *stream == program_start::inherited ? collected.get() : *stream;
    }
    return start_program(std::move(what)).map([&collected](pid_t child) {
        program_output ended{std::nullopt, std::string(4096, '\0')};
        if (const int status = wait_for_program(child).value_or(SIGKILL); WIFEXITED(status)) {
            ended.exit_code = WEXITSTATUS(status);
        }
        const ssize_t size = ::pread(collected.get(), ended.text.data(), ended.text.size(), 0);
        ended.text.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
        return ended;
    });
}

} // namespace lockstep

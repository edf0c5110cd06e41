#include "kernel/base/program.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <utility>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

namespace {

// In the order of PATH. Unlike execvp(), nothing hands a file that is no program to the shell: an
// empty file would succeed there.
std::vector<std::string> possible_files(const std::string& name) {
    if (name.empty() || name.find('/') != std::string::npos) {
        return {name};
    }
    const char* const path = std::getenv("PATH");
    std::vector<std::string> files;
    const std::string all = std::string(path != nullptr ? path : "/bin:/usr/bin") + ":";
    for (std::size_t begin = 0, end = 0; begin < all.size(); begin = end + 1) {
        end = all.find(':', begin);
        files.push_back((end == begin ? "." : all.substr(begin, end - begin)) + "/" + name);
    }
    return files;
}

// What the new process needs. It shares the memory of this one until its execve(), so it may only
// make system calls.
class new_process {
public:
    explicit new_process(program_start& what)
        : what_(what), files_(possible_files(what.words.front())), words_(exec_list(what.words)),
          variables_(what.environment ? exec_list(*what.environment) : std::vector<char*>()) {}

    // Signals are blocked meanwhile, so that no handler of ours runs in the new process.
    result<pid_t> start() {
        sigset_t all;
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_SETMASK, &all, &blocked_);
        const pid_t child = clone();
        const int problem = child < 0 ? errno : problem_;
        ::pthread_sigmask(SIG_SETMASK, &blocked_, nullptr);
        if (problem == 0) {
            return child;
        }
        if (child > 0) {
            wait_for_program(child);
        }
        auto failure = fail_errno(problem, "the program could not be started", what_.words.front());
        failure.value().code = problem;
        return failure;
    }

private:
    // posix_spawn() does the same, but it cannot call `before_exec`.
    [[gnu::noinline]] pid_t clone() {
        // NOLINTBEGIN(clang-analyzer-*)
        const pid_t child = ::vfork();
        if (child == 0) {
            problem_ = take_place() ? execute() : errno;
            ::_exit(127);
        }
        // NOLINTEND(clang-analyzer-*)
        return child;
    }

    static bool pass_on(int source, int target) {
        return source == target ? ::fcntl(source, F_SETFD, 0) == 0 : ::dup2(source, target) >= 0;
    }

    static bool redirect(int source, int standard) {
        if (source == program_start::null_device) {
            source =
                ::open("/dev/null", (standard == STDIN_FILENO ? O_RDONLY : O_WRONLY) | O_CLOEXEC);
            return source >= 0 && pass_on(source, standard);
        }
        return source == program_start::inherited || pass_on(source, standard);
    }

    bool take_place() const {
        using grouping = program_start::grouping;
        return redirect(what_.input, STDIN_FILENO) && redirect(what_.output, STDOUT_FILENO) &&
               redirect(what_.errors, STDERR_FILENO) &&
               (!what_.kept_open || pass_on(*what_.kept_open, *what_.kept_open)) &&
               (what_.directory == nullptr || ::chdir(what_.directory) == 0) &&
               (what_.group != grouping::own_group || ::setpgid(0, 0) == 0) &&
               (what_.group != grouping::own_session || ::setsid() >= 0);
    }

    void restore_signals() const {
        for (int number = 1; number < NSIG; ++number) {
            struct sigaction present = {};
            if (::sigaction(number, nullptr, &present) == 0 && present.sa_handler != SIG_DFL &&
                (what_.resets_signals || present.sa_handler != SIG_IGN)) {
                std::signal(number, SIG_DFL);
            }
        }
        sigset_t none;
        ::sigemptyset(&none);
        ::pthread_sigmask(SIG_SETMASK, what_.resets_signals ? &none : &blocked_, nullptr);
    }

    // Returns only an errno value.
    [[gnu::noinline]] int execute() const {
        if (what_.closes_others) {
            ::closefrom(STDERR_FILENO + 1);
        }
        restore_signals();
        if (what_.before_exec) {
            what_.before_exec();
        }
        int problem = ENOENT;
        for (const std::string& file : files_) {
            ::execve(file.c_str(), words_.data(), what_.environment ? variables_.data() : environ);
            if (errno != ENOENT && errno != ENOTDIR) {
                problem = errno;
                if (problem != EACCES) {
                    break;
                }
            }
        }
        return problem;
    }

    const program_start& what_;
    const std::vector<std::string> files_;
    const std::vector<char*> words_;
    const std::vector<char*> variables_;
    sigset_t blocked_{};
    volatile int problem_ = 0; // written by the new process
};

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
    return new_process(what).start();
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

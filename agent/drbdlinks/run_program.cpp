#include "agent/drbdlinks/run_program.hpp"

#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "kernel/base/owned_fd.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::drbdlinks {

namespace {

// Whether it has ended in time.
bool wait_for_end(pid_t pid, std::chrono::milliseconds limit) {
    const owned_fd ends(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
    if (!ends.valid() || limit.count() == 0) {
        return true;
    }
    const auto deadline = std::chrono::steady_clock::now() + limit;
    for (;;) {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
            deadline - std::chrono::steady_clock::now());
        pollfd waits = {ends.get(), POLLIN, 0};
        const int ready = ::poll(&waits, 1, static_cast<int>(std::max<long>(left.count(), 0)));
        if (ready >= 0 || errno != EINTR) {
            return ready != 0;
        }
    }
}

} // namespace

result<> run_program(const std::vector<std::string>& words, std::chrono::milliseconds limit) {
    const std::string told = fmt::format("{}", fmt::join(words, " "));
    const auto started = start_program({.words = words,
                                        .input = program_start::null_device,
                                        .group = program_start::grouping::own_group});
    if (!started) {
        return fail_errno(started.error().code, "can't run " + told);
    }
    const pid_t pid = *started;
    const bool in_time = wait_for_end(pid, limit);
    if (!in_time) {
        ::kill(-pid, SIGKILL);
    }
    const auto ended = wait_for_program(pid);
    if (!ended) {
        return fail_errno(errno, "can't tell how it ended: " + told);
    }
    const int status = *ended;
    if (!in_time) {
        return fail(
            fmt::format("{} took longer than {} s, and was killed", told, limit.count() / 1000));
    }
    if (WIFSIGNALED(status)) {
        return fail(fmt::format("{} was ended by signal {}", told, WTERMSIG(status)));
    }
    if (WEXITSTATUS(status) != 0) {
        return fail(fmt::format("{} ended with exit code {}", told, WEXITSTATUS(status)));
    }
    return {};
}

} // namespace lockstep::drbdlinks

#include "daemon/process/child_process.hpp"
#include "daemon/process/descriptor_limit.hpp"
#include "daemon/process/printable.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/process_protection.hpp"
#include "kernel/base/program.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>

#include <fmt/format.h>

namespace lockstep::daemon {

namespace {

constexpr std::size_t complaint_bytes_max = 8192;

struct pipe_ends {
    owned_fd read;
    owned_fd write;

    // 0 or an errno value. Only our end does not wait: the child may not expect that of its own.
    int open() {
        int ends[2];
        if (::pipe2(ends, O_CLOEXEC) != 0) {
            return errno;
        }
        read.reset(ends[0]);
        write.reset(ends[1]);
        return ::fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0 ? 0 : errno;
    }
};

// It may take its time to die, which nobody waits for. What is left of it is taken away when
// another program starts.
std::vector<pid_t>& killed() {
    static std::vector<pid_t> all;
    return all;
}

void reap_killed() {
    std::erase_if(killed(), [](pid_t each) { return ::waitpid(each, nullptr, WNOHANG) != 0; });
}

// A file in memory takes all of it at once: nobody has to wait until the program reads.
int open_input(const std::string& text, owned_fd& input) {
    input.reset(text.empty() ? ::open("/dev/null", O_RDONLY | O_CLOEXEC)
                             : ::memfd_create("input", MFD_CLOEXEC));
    if (input.get() < 0) {
        return errno;
    }
    for (std::size_t at = 0; at < text.size();) {
        const ssize_t put = ::write(input.get(), text.data() + at, text.size() - at);
        if (put < 0 && errno != EINTR) {
            return errno;
        }
        at += put > 0 ? static_cast<std::size_t>(put) : 0;
    }
    return text.empty() || ::lseek(input.get(), 0, SEEK_SET) == 0 ? 0 : errno;
}

// The daemon parses what its tools print, so they get LC_ALL=C. No child may talk to systemd in the
// daemon's name.
std::vector<std::string> environment_for(const program& what) {
    std::vector<std::string> added = what.environment;
    if (!what.is_service) {
        added.emplace_back("LC_ALL=C");
    }
    std::vector<std::string> all = added;
    for (char** each = environ; *each != nullptr; ++each) {
        const std::string_view present(*each);
        const std::string_view name = present.substr(0, present.find('=') + 1);
        const bool replaced = std::any_of(added.begin(), added.end(), [&](const auto& other) {
            return std::string_view(other).substr(0, name.size()) == name;
        });
        if (!replaced && name != "NOTIFY_SOCKET=" && !name.starts_with("WATCHDOG_")) {
            all.emplace_back(present);
        }
    }
    return all;
}

// Signals are as a program expects them, whatever the daemon does with its own.
result<pid_t> spawn(const program& what, int input, int output, int complaints) {
    std::optional<unprotected_children> for_service;
    if (what.is_service) {
        for_service.emplace();
    }
    const original_descriptor_limit for_child;
    return start_program({.words = what.words,
                          .environment = environment_for(what),
                          .input = input,
                          .output = output,
                          .errors = complaints,
                          .closes_others = true,
                          .resets_signals = true,
                          .group = program_start::grouping::own_group});
}

// Up to what is there now. False at the end.
template <class Take>
bool read_all(int descriptor, Take take) {
    std::array<char, 16384> part;
    for (;;) {
        const ssize_t got = ::read(descriptor, part.data(), part.size());
        if (got > 0) {
            take(std::string_view(part.data(), static_cast<std::size_t>(got)));
        } else if (got == 0 || errno != EINTR) {
            return got != 0 && errno == EAGAIN;
        }
    }
}

tl::unexpected<error> not_started(int code, std::string what, std::string name = {}) {
    auto failure = fail_errno(code, std::move(what), std::move(name));
    failure.value().code = code;
    return failure;
}

} // namespace

bool is_shortage(int errno_value) {
    // ENOSPC is what epoll reports for its limit of watches.
    return errno_value == EMFILE || errno_value == ENFILE || errno_value == ENOMEM ||
           errno_value == EAGAIN || errno_value == ENOSPC;
}

std::string child_end::text() const {
    std::string said = complaint;
    while (!said.empty() && said.back() == '\n') {
        said.pop_back();
    }
    const std::string how = exit_code  ? fmt::format("exit code {}", *exit_code)
                            : too_late ? "killed because it took too long"
                                       : "killed";
    return said.empty() ? how : fmt::format("{}: {}", how, said);
}

child_process::child_process(qb_loop_t* loop, pid_t pid, hooks calls)
    : loop_(loop), pid_(pid), calls_(std::move(calls)), limit_(loop, [this] {
          too_late_ = true;
          kill();
      }) {}

result<std::unique_ptr<child_process>> child_process::start(qb_loop_t* loop, const program& what,
                                                            hooks calls) {
    reap_killed();
    const std::string& name = what.words.at(0);
    owned_fd input;
    if (const int code = open_input(what.input, input); code != 0) {
        return not_started(code, "no standard input for a program", name);
    }
    pipe_ends output;
    pipe_ends complaints;
    for (pipe_ends* each : {&output, &complaints}) {
        if (const int code = each->open(); code != 0) {
            return not_started(code, "no pipe to a program", name);
        }
    }
    const auto started = spawn(what, input.get(), output.write.get(), complaints.write.get());
    if (!started) {
        return tl::unexpected(started.error());
    }
    const pid_t pid = *started;
    std::unique_ptr<child_process> made(new child_process(loop, pid, std::move(calls)));
    // This frees a descriptor, so that a program that has started is not killed for lack of one.
    input.reset();
    const int exits = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
    if (exits < 0) {
        return not_started(errno, "the end of a program can't be waited for", name);
    }
    if (const auto refused = made->watch(exits, output.read.release(), complaints.read.release())) {
        return tl::unexpected(*refused);
    }
    if (what.limit.count() > 0) {
        made->limit_.set(what.limit);
    }
    return made;
}

std::optional<error> child_process::watch(int exits, int output, int complaints) {
    exits_ = std::make_unique<watched_descriptor>(loop_, exits, [this] { exited(); });
    output_ = std::make_unique<watched_descriptor>(loop_, output, [this] {
        if (!read_output()) {
            output_->ignore();
        }
    });
    complaints_ =
        std::make_unique<watched_descriptor>(loop_, complaints, [this] { read_complaints(); });
    for (const auto* each : {&exits_, &output_, &complaints_}) {
        if ((*each)->refusal() != 0) {
            return not_started((*each)->refusal(), "the main loop does not take a descriptor")
                .value();
        }
    }
    return std::nullopt;
}

child_process::~child_process() {
    if (!is_reaped_) {
        kill();
        killed().push_back(pid_);
        reap_killed();
    }
}

void child_process::kill() {
    if (!is_reaped_) {
        ::kill(-pid_, SIGKILL);
    }
}

void child_process::send_signal(int number) const {
    if (!is_reaped_) {
        ::kill(pid_, number);
    }
}

bool child_process::read_output() {
    std::string all;
    const bool goes_on =
        read_all(output_->descriptor(), [&](std::string_view part) { all += part; });
    if (!all.empty() && calls_.printed) {
        calls_.printed(all);
    }
    return goes_on;
}

void child_process::read_complaints() {
    const bool goes_on = read_all(complaints_->descriptor(), [&](std::string_view part) {
        complaint_ += part.substr(0, complaint_bytes_max - complaint_.size());
    });
    if (!goes_on) {
        complaints_->ignore();
    }
}

void child_process::exited() {
    int status = 0;
    const pid_t ended = ::waitpid(pid_, &status, WNOHANG);
    if (ended == 0) {
        return;
    }
    is_reaped_ = true;
    // What it started may hold the pipes open still, so their ends are not waited for.
    read_output();
    read_complaints();
    limit_.cancel();
    exits_.reset();
    output_.reset();
    complaints_.reset();
    child_end end;
    if (ended == pid_ && WIFEXITED(status)) {
        end.exit_code = WEXITSTATUS(status);
    }
    end.too_late = too_late_ && !end.exit_code;
    end.complaint = printable(complaint_);
    const auto call = std::move(calls_.ended);
    call(end);
}

} // namespace lockstep::daemon

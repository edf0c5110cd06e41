#include "daemon/base/process/child_process.hpp"
#include "daemon/base/process/descriptor_limit.hpp"
#include "daemon/base/process/printable.hpp"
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
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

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

std::string helper_program(const std::string& name) {
    std::error_code ignored; // the start then fails, and names the path
    const auto self = std::filesystem::read_symlink("/proc/self/exe", ignored);
    const auto directory = self.parent_path();
    return (directory.string().ends_with("/lib/lockstep")
                ? directory
                : directory.parent_path() / "lib/lockstep") /
           name;
}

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
    if (not_started) {
        return said;
    }
    const std::string how = exit_code  ? fmt::format("exit code {}", *exit_code)
                            : too_late ? "killed because it took too long"
                                       : "killed";
    return said.empty() ? how : fmt::format("{}: {}", how, said);
}

// The loop shares it with the thread that starts the program. Either the loop sees `pid_`, or the
// new process sees `is_killed_` before it executes anything.
class child_process::process {
public:
    // On the other thread. Signals are as a program expects them, whatever the daemon does with its
    // own.
    result<pid_t> start(program_start what, bool is_service) {
        what.closes_others = true;
        what.resets_signals = true;
        what.group = program_start::grouping::own_group;
        what.before_exec = [this, is_service] {
            pid_ = ::getpid();
            if (is_killed_) {
                ::kill(pid_, SIGKILL);
            }
            restore_descriptor_limit();
            if (is_service) {
                give_up_protection();
            }
        };
        auto started = start_program(std::move(what));
        pid_ = started.value_or(0);
        is_starting = false;
        return started;
    }

    void kill() {
        is_killed_ = true;
        if (const pid_t pid = pid_; pid != 0) {
            ::kill(-pid, SIGKILL);
        }
    }

    void send_signal(int number) const {
        if (const pid_t pid = is_starting ? 0 : pid_.load(); pid != 0) {
            ::kill(pid, number);
        }
    }

    // Whether nothing is left of it.
    bool reap(std::optional<int>& exit_code) {
        if (is_starting) {
            return false;
        }
        int status = 0;
        const pid_t ended = pid_ == 0 ? -1 : ::waitpid(pid_, &status, WNOHANG);
        if (ended > 0 && WIFEXITED(status)) {
            exit_code = WEXITSTATUS(status);
        }
        if (ended != 0) {
            pid_ = 0;
        }
        return ended != 0;
    }

    // A killed one may take its time to die, which nobody waits for: a later call reaps it.
    static void abandon(std::shared_ptr<process> one) {
        static std::vector<std::shared_ptr<process>> killed;
        one->kill();
        killed.push_back(std::move(one));
        std::optional<int> ignored;
        std::erase_if(killed, [&ignored](const auto& each) { return each->reap(ignored); });
    }

    std::atomic<bool> is_starting = false; // meanwhile only the other thread may wait for it

private:
    std::atomic<pid_t> pid_ = 0; // 0: there is no such process yet, or any more
    std::atomic<bool> is_killed_ = false;
};

child_process::child_process(qb_loop_t* loop, const program& what, hooks calls)
    : loop_(loop), process_(std::make_shared<process>()), calls_(std::move(calls)),
      limit_(loop,
             [this] {
                 if (refusal_) {
                     fail(*refusal_);
                     return;
                 }
                 too_late_ = true;
                 kill();
             }),
      start_(loop) {
    if (const auto begun = start(what); !begun) {
        refusal_ = begun.error();
        output_.reset();
        complaints_.reset();
        limit_.set({});
    } else if (what.limit.count() > 0) {
        limit_.set(what.limit);
    }
}

result<> child_process::start(const program& what) {
    const std::string& name = what.words.at(0);
    const auto its = std::make_shared<std::array<owned_fd, 3>>();
    if (const int code = open_input(what.input, (*its)[0]); code != 0) {
        return not_started(code, "no standard input for a program", name);
    }
    pipe_ends output;
    pipe_ends complaints;
    for (pipe_ends* each : {&output, &complaints}) {
        if (const int code = each->open(); code != 0) {
            return not_started(code, "no pipe to a program", name);
        }
    }
    (*its)[1] = std::move(output.write);
    (*its)[2] = std::move(complaints.write);
    auto watched = watch(output_, output.read.release(), [this] {
                       if (!read_output()) {
                           output_->ignore();
                       }
                   }).and_then([&] {
        return watch(complaints_, complaints.read.release(), [this] { read_complaints(); });
    });
    if (!watched) {
        return watched;
    }
    const program_start how{.words = what.words,
                            .environment = environment_for(what),
                            .input = (*its)[0].get(),
                            .output = (*its)[1].get(),
                            .errors = (*its)[2].get()};
    process_->is_starting = true;
    const int code = start_.run(
        [process = process_, its, how, is_service = what.is_service] {
            // They close before the loop needs another one, to wait for the program's end.
            const auto kept = std::move(*its);
            return process->start(how, is_service);
        },
        [this](const result<pid_t>& pid) { started(pid); });
    if (code != 0) {
        process_->is_starting = false;
        return not_started(code, "no thread to start a program", name);
    }
    return {};
}

result<> child_process::watch(std::unique_ptr<watched_descriptor>& place, int descriptor,
                              std::function<void()> readable) {
    place = std::make_unique<watched_descriptor>(loop_, descriptor, std::move(readable));
    if (place->refusal() != 0) {
        return not_started(place->refusal(), "the main loop does not take a descriptor");
    }
    return {};
}

void child_process::started(const result<pid_t>& pid) {
    const auto watched = pid.and_then([this](pid_t running) -> result<> {
        const int exits = static_cast<int>(::syscall(SYS_pidfd_open, running, 0));
        if (exits < 0) {
            return not_started(errno, "the end of a program can't be waited for");
        }
        return watch(exits_, exits, [this] { exited(); });
    });
    if (!watched) {
        fail(watched.error());
    }
}

void child_process::fail(const error& why) {
    kill();
    end({.complaint = printable(why.text()), .not_started = why});
}

child_process::~child_process() {
    process::abandon(process_);
}

void child_process::kill() {
    process_->kill();
}

void child_process::send_signal(int number) const {
    process_->send_signal(number);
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
    child_end how;
    if (!process_->reap(how.exit_code)) {
        return;
    }
    // What it started may hold the pipes open still, so their ends are not waited for.
    read_output();
    read_complaints();
    how.too_late = too_late_ && !how.exit_code;
    how.complaint = printable(complaint_);
    end(how);
}

void child_process::end(const child_end& how) {
    limit_.cancel();
    exits_.reset();
    output_.reset();
    complaints_.reset();
    const auto call = std::move(calls_.ended);
    call(how);
}

} // namespace lockstep::daemon

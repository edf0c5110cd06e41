// A program that runs beside the daemon, in a process group of its own, and what it says.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/base/loop/descriptor.hpp"
#include "daemon/base/loop/timer.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct program {
    std::vector<std::string> words;       // [0] is looked up in PATH
    std::string input;                    // what it reads from its standard input
    std::vector<std::string> environment; // NAME=VALUE, besides what the daemon has
    std::chrono::milliseconds limit{};    // then it is killed; 0: never
    bool is_service = false; // it gets the system's locale, and no protection from the OOM killer
};

// The path of a program in lib/lockstep of this installation.
std::string helper_program(const std::string& name);

// The errno value means that this process or the system lacks descriptors, memory or processes.
bool is_shortage(int errno_value);

struct child_end {
    std::optional<int> exit_code{};     // none: it was killed, or nobody knows
    bool too_late = false;              // killed for that
    std::string complaint{};            // the beginning of its standard error, made printable
    std::optional<error> not_started{}; // its code is an errno value, and `complaint` has its text
    std::string text() const;           // "exit code 10: no such resource"
};

class child_process {
public:
    struct hooks {
        // As much of its standard output as has arrived.
        std::function<void(std::string_view)> printed;
        // Comes last, and may destroy the child_process.
        std::function<void(const child_end&)> ended;
    };

    // Does not wait until the program is loaded. None of the hooks is called before this returns.
    child_process(qb_loop_t* loop, const program& what, hooks calls);
    // Kills it if it has not ended; nobody is told.
    ~child_process();
    child_process(const child_process&) = delete;
    child_process& operator=(const child_process&) = delete;

    // Together with what it started. `ended` comes when it is gone, which takes as long as the
    // kernel likes.
    void kill();
    void send_signal(int number) const; // only to the program itself

private:
    class process;

    result<> start(const program& what);
    result<> watch(std::unique_ptr<watched_descriptor>& place, int descriptor,
                   std::function<void()> readable);
    void started(const result<pid_t>& pid);
    void fail(const error& why);
    void end(const child_end& how);
    bool read_output();
    void read_complaints();
    void exited();

    qb_loop_t* const loop_;
    const std::shared_ptr<process> process_;
    hooks calls_;
    bool too_late_ = false;
    std::string complaint_;
    std::optional<error> refusal_; // why start() has failed
    loop_timer limit_;
    background_call start_;
    std::unique_ptr<watched_descriptor> exits_;
    std::unique_ptr<watched_descriptor> output_;
    std::unique_ptr<watched_descriptor> complaints_;
};

} // namespace lockstep::daemon

// Starts other programs, without a shell.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep {

struct program_start {
    // The values that a standard descriptor can have besides a descriptor of this process.
    static constexpr int inherited = -1;
    static constexpr int null_device = -2;
    enum class grouping : std::uint8_t { same_group, own_group, own_session };

    std::vector<std::string> words{}; // [0] is looked up in PATH unless it has a slash
    std::optional<std::vector<std::string>> environment{}; // none: that of this process
    int input = inherited;
    int output = inherited;
    int errors = inherited;
    std::optional<int> kept_open{}; // a descriptor that the program gets under the same number
    bool closes_others = false;     // also the descriptors without FD_CLOEXEC
    bool resets_signals = false;    // the program starts with none blocked or ignored
    grouping group = grouping::same_group;
    const char* directory = nullptr; // null: the working directory of this process
    // The new process calls it while it still shares the caller's memory, so it must not allocate.
    std::function<void()> before_exec{};
};

// It does not fork, which costs more than the rest of a short program if the caller is large.
// The calling thread waits until the program is loaded. The code of an error is an errno value.
result<pid_t> start_program(program_start what);
// The status as waitpid() gives it; none if `child` is no child of this process.
std::optional<int> wait_for_program(pid_t child);

struct program_output {
    std::optional<int> exit_code; // none: a signal has ended it
    std::string text;             // the first 4 KiB of the streams that were collected
};

// Runs it to its end, and collects those of its two output streams that `what` leaves inherited.
result<program_output> run_and_collect(program_start what);

// `variables` (NAME=VALUE), followed by the environment of this process.
std::vector<std::string> environment_with(std::vector<std::string> variables);
// As execve() takes them: pointers into `words`, then null.
std::vector<char*> exec_list(std::vector<std::string>& words);

} // namespace lockstep

// The parents of processes that have just ended. A process that writes a file may be gone before
// anybody can ask /proc about it.
//
// The kernel records each fork and exit in a ring for each processor, and overwrites the oldest
// records. Nothing has to read the rings until a parent is needed.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

namespace lockstep::facts {

class fork_log {
public:
    // Without perf events the log stays empty.
    fork_log();
    ~fork_log();
    fork_log(const fork_log&) = delete;
    fork_log& operator=(const fork_log&) = delete;

    std::optional<pid_t> parent_of(pid_t child) const;

private:
    std::vector<std::span<std::byte>> mappings_;
};

} // namespace lockstep::facts

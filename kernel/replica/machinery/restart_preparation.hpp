// Removes the write-intent marks before restart-engine, while I/O continues through the activity
// log. The next engine would otherwise resync every marked region.
#pragma once

#include <functional>
#include <vector>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class restart_preparation {
public:
    explicit restart_preparation(resource_context& context);

    // Calls `done` within ten seconds, even if a disk or a peer hangs and marks remain.
    void begin(std::function<void()> done);

private:
    void check();

    resource_context& context_;
    timer next_check_;
    instant deadline_ = never;
    std::vector<std::function<void()>> waiting_;
};

} // namespace lockstep::replica

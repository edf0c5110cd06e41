// drbdadm suspend-io. Administrators take snapshots once it returns, so it waits until the writes
// that had started are on the local disk and on the disks of all connected peers.
#pragma once

#include <vector>

#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class suspension {
public:
    explicit suspension(machinery& all);

    // If the writes do not end in time, `done` gets an error and I/O stays suspended.
    void suspend(on_outcome done);
    // Runs at the end of each event.
    void settle() {
        if (!waiting_.empty()) {
            check_writes();
        }
    }

private:
    void check_writes();
    void answer(const outcome& result);

    machinery& all_;
    std::vector<on_outcome> waiting_;
    timer deadline_;
};

} // namespace lockstep::replica

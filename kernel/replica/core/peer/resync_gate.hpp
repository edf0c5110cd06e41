// While c-min-rate is unset, a resync uses the time that the application leaves idle.
//
// The gate is open while the application has no request under way. A resync that delays those
// requests makes them last longer, and so closes the gate for longer. Beside an application that is
// never idle, the resync still gets a share of the time, so that it ends.
#pragma once

#include <cstdint>

#include "kernel/replica/api/timers.hpp"

namespace lockstep::replica {

class resync_gate {
public:
    struct activity {
        bool application = false; // has a request under way on this node
        bool resync = false;
        std::uint64_t application_sectors = 0; // a counter, for requests between two samples
    };

    // To be called before is_open(), and when a request of the resync ends.
    void sample(instant now, const activity& seen);
    bool is_open(instant now) const { return now >= busy_until_ || credit_ > 0; }
    // When to ask again after is_open() has said no.
    static instant next_at(instant now) { return now + milliseconds(2); }

private:
    instant sampled_at_ = 0;
    instant busy_until_ = 0;
    bool resync_was_busy_ = false;
    std::uint64_t application_sectors_ = 0;
    std::int64_t credit_ = 0; // nanoseconds for which the resync may run beside the application
};

} // namespace lockstep::replica

// How long a node refuses a resource after a failure. The pause doubles with each further failure,
// unless the services have run well in between. Sans I/O.
#pragma once

#include <algorithm>

#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/resource_ports.hpp"

namespace lockstep::daemon {

class failure_backoff {
public:
    static constexpr arbiter::instant first_pause = 10'000'000'000;

    void services_started(arbiter::instant now) { running_since_ = now; }
    void failed(arbiter::instant now) {
        if (running_since_ != 0 && now - running_since_ > runs_well_after) {
            reset();
        }
        running_since_ = 0;
    }
    arbiter::instant next_pause() {
        ++pauses_;
        return first_pause * (1U << std::min(failures_++, doublings_max));
    }
    void reset() { failures_ = 0; }
    std::uint32_t pauses() const { return pauses_; }     // since this daemon started
    bool has_run() const { return running_since_ != 0; } // since the last failure

private:
    static constexpr unsigned doublings_max = 6;
    static constexpr arbiter::instant runs_well_after = 60 * first_pause;

    unsigned failures_ = 0;
    std::uint32_t pauses_ = 0;
    arbiter::instant running_since_ = 0;
};

} // namespace lockstep::daemon

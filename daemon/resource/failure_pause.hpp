// After a failure a node refuses the resource for a while. The pause doubles with each further
// failure, unless the services have run well in between. Sans I/O.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/arbiter/trouble.hpp"

namespace lockstep::daemon {

class failure_pause {
public:
    static constexpr arbiter::instant shortest = 10'000'000'000;

    void services_started(arbiter::instant now) { running_since_ = now; }
    // Further failures during one pause are consequences of the first, and do not lengthen it.
    void begin(arbiter::trouble cause, arbiter::instant now) {
        if (running_since_ != 0 && now - running_since_ > runs_well_after) {
            forget_failures();
        }
        running_since_ = 0;
        if (!is_on()) {
            ++count_;
            until_ = now + shortest * (1U << std::min(failures_++, doublings_max));
        }
        cause.forced = cause_.forced;
        cause_ = std::move(cause);
    }
    // The other nodes need some time to see that in the report.
    void note_force(arbiter::trouble::force how, arbiter::instant now) {
        cause_.forced = how;
        extend(now);
    }
    void extend(arbiter::instant now) { until_ = std::max(is_on() ? until_ : 0, now + shortest); }
    void cut_short(arbiter::instant now) { until_ = now; }
    void end() {
        until_ = arbiter::never;
        cause_ = {};
    }
    void forget_failures() { failures_ = 0; }

    bool is_on() const { return until_ != arbiter::never; }
    arbiter::instant until() const { return until_; }
    const arbiter::trouble& cause() const { return cause_; }
    std::uint32_t number() const { return is_on() ? count_ : 0; } // since this daemon started
    bool has_run() const { return running_since_ != 0; }          // since the last failure

private:
    static constexpr unsigned doublings_max = 6;
    static constexpr arbiter::instant runs_well_after = 60 * shortest;

    arbiter::trouble cause_;
    arbiter::instant until_ = arbiter::never;
    unsigned failures_ = 0;
    std::uint32_t count_ = 0;
    arbiter::instant running_since_ = 0;
};

} // namespace lockstep::daemon

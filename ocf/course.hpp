// The way of an action to its goal: what to do next, from what the resource is now. Sans I/O.
//
//   it is  | start            | promote       | demote         | stop
//   -------+------------------+---------------+----------------+---------------
//   down   | adjust, twice at | not running   | not running    | done
//          | most             |               |                |
//   Second.| adjust once, wait| promote until | done           | take it down
//          | for the peer,done| time is up    |                | until it is
//   Primary| demote           | done          | demote until   | demote until
//          |                  |               | time is up     | time is up
//
// Whoever follows it looks at the resource after each step, and asks again.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "ocf/call.hpp"
#include "ocf/program_text.hpp"
#include "ocf/resource_state.hpp"

namespace lockstep::ocf {

enum class deed : std::uint8_t {
    none,         // only time passes
    check_resize, // a disk that has grown while it was not in use
    adjust,       // the engine does what drbd.conf says
    adjust_disks, // the same without the network
    promote,
    demote,
    take_down,
    end, // the action is over
};

struct step {
    deed what = deed::end;
    std::chrono::milliseconds pause{}; // before it
    error outcome;                     // of the action, at its end; its code is the exit code
};

// How a deed ended.
struct deed_end {
    int code = 0;
    complaint said; // may be empty
};

class course {
public:
    using duration = std::chrono::milliseconds;

    // `limit`: the action must have ended by then.
    course(const call& how, duration limit) : how_(how), limit_(limit) {}

    // `elapsed`: since the action began.
    step next(const resource_state& now, duration elapsed);
    // How the deed of the last step ended.
    void done(deed_end how);

private:
    step start(const resource_state& now, duration elapsed);
    step bring_up(const resource_state& now, duration elapsed);
    step promote(const resource_state& now, duration elapsed);
    step try_again(deed what);
    bool has_failed(deed what) const;
    step fails(std::string why, std::string remedy, int code = code_failure) const;

    const call& how_;
    const duration limit_;
    std::map<deed, int> tries_;
    deed last_ = deed::none;
    deed_end last_end_;
    resource_state before_try_;           // of the last adjust
    bool was_running_ = false;            // before start
    std::optional<duration> waits_since_; // for the peer, in start
};

} // namespace lockstep::ocf

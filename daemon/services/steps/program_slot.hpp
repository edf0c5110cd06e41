// A place for one program at a time: for things that must not be done beside each other.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"

namespace lockstep::services {

class program_slot {
public:
    struct program_end {
        daemon::child_end how;
        std::string printed;
        // It was killed and does not end: it waits for a device, and may do its work yet.
        bool is_stuck = false;
        bool is_missing = false;      // it could not even be started
        bool lacks_resources = false; // that was for lack of descriptors, memory or processes
    };
    using on_end = std::function<void(const program_end&)>;

    // Output beyond that limit is dropped.
    explicit program_slot(qb_loop_t* loop, std::size_t printed_bytes_max = 65536);

    // Takes the place of the one before, which is killed and of which nobody hears, and begins when
    // that is gone. `ended` is called at the latest two seconds after what.limit, which counts from
    // now. It may run the next.
    // One without words does nothing but wait for the one before, so it may end before this
    // returns.
    void run(daemon::program what, on_end ended);
    void cancel(); // kills it; nobody hears of it
    // Empty unless a program runs.
    std::string_view printed_so_far() const {
        return child_ != nullptr && !is_next_ ? printed_ : std::string_view();
    }

private:
    void begin();
    void expired();
    void exited(const daemon::child_end& how);
    void tell(const program_end& end);

    qb_loop_t* const loop_;
    const std::size_t printed_bytes_max_;
    daemon::program next_;
    on_end ended_;         // none: nobody waits
    bool is_next_ = false; // `next_` has not begun: the one before is not gone
    bool is_killed_ = false;
    std::string printed_;
    daemon::loop_timer limit_;
    std::unique_ptr<daemon::child_process> child_;
};

} // namespace lockstep::services

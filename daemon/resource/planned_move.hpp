// A move of a healthy Primary, for an administrator, `move-back`, `with` or `apart`. If the Primary
// cannot give up its device, it cancels the move and keeps the services, until a move is requested
// again. Sans I/O.
#pragma once

#include <optional>
#include <string>

#include "daemon/arbiter/record.hpp"

namespace lockstep::daemon {

class planned_move {
public:
    // Returns true if the demotion should be tried again. udev opens a device for a moment after
    // an unmount, and a state change of a peer may be under way.
    bool note_refused_demotion();
    void cancel(const std::string& reason);
    void reset();

    // Returns true if this node must claim its role again, which takes the move out of the record.
    // A new move in the record ends the cancellation.
    bool follow(const arbiter::resource_record& record);

    bool is_cancelled() const { return cause_.has_value(); }
    // It lets a command on another node tell its own cancellation from the previous one.
    unsigned cancellations() const { return cancellations_; }
    std::string cancellation() const;

private:
    std::optional<std::string> cause_;
    unsigned cancellations_ = 0;
    unsigned refused_demotions_ = 0;
    bool was_moving_ = false;
    std::optional<arbiter::version> claimed_upon_;
};

} // namespace lockstep::daemon

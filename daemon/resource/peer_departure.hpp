// Times the moment at which a node that shuts down disconnects one resource. Sans I/O.
//
// A peer that is not Primary yet when the link ends would have to fence this node first. So the
// node waits for its successor, but not for long: the machine may be about to lose its power.
#pragma once

#include "daemon/resource/node_ports.hpp"

namespace lockstep::daemon {

class peer_departure {
public:
    // Returns true once: the node is to disconnect now.
    bool is_due(bool is_taken_over, node_ports& ports) {
        constexpr arbiter::instant longer_than_any_lease = 10'000'000'000;
        if (has_left_) {
            return false;
        }
        if (deadline_ == arbiter::never) {
            alarm_ = deadline_ = ports.now() + longer_than_any_lease;
            ports.wake_resources_at(alarm_);
        }
        has_left_ = is_taken_over || ports.now() >= deadline_;
        return has_left_;
    }

    arbiter::instant wakes() const { return alarm_; }
    void timer(arbiter::instant now) { alarm_ = alarm_ <= now ? arbiter::never : alarm_; }

private:
    bool has_left_ = false;
    arbiter::instant deadline_ = arbiter::never;
    arbiter::instant alarm_ = arbiter::never;
};

} // namespace lockstep::daemon

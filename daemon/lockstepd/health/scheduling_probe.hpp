// Notices that this daemon or the local corosync gets too little CPU time. A slow corosync delays
// the messages of all nodes alike, so only the state of its process shows which one it is.
#pragma once

#include <sys/types.h>

#include <vector>

#include "daemon/supervision/messages.hpp"
#include "daemon/supervision/slowness.hpp"

namespace lockstep::probes {

class scheduling_probe {
public:
    explicit scheduling_probe(arbiter::instant interval) : interval_(interval) {}

    // By a timer of that interval, before anything is sent to corosync. 0: corosync does not run.
    void tick(pid_t corosync, arbiter::instant now);
    std::vector<supervision::fault> warnings() const;

private:
    const arbiter::instant interval_;
    arbiter::instant last_tick_ = 0;
    arbiter::instant stall_shown_until_ = 0;
    supervision::slowness long_delays_;
    supervision::sustained_slowness short_delays_;
    supervision::sustained_slowness corosync_;
};

} // namespace lockstep::probes

// Notices at once when the main process of a systemd unit ends.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "daemon/services/steps/program_slot.hpp"

namespace lockstep::services {

class unit_watch {
public:
    unit_watch(qb_loop_t* loop, std::function<void()> ended);

    // Does nothing while it watches.
    void watch(const std::vector<std::string>& units);
    void stop();

private:
    void watch_processes(const std::string& pids);

    qb_loop_t* const loop_;
    program_slot query_;
    std::list<daemon::watched_descriptor> processes_;
    daemon::loop_timer report_;
    bool has_missed_process_ = false; // since the last stop
};

} // namespace lockstep::services

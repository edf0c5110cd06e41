#include "daemon/lockstepd/health/scheduling_probe.hpp"

#include <fstream>
#include <string>

namespace lockstep::probes {

using supervision::check_load;
using supervision::millisecond;
using supervision::severity;

static bool is_behind(pid_t process) {
    std::string name;
    char state = 'S';
    std::ifstream("/proc/" + std::to_string(process) + "/stat") >> process >> name >> state;
    return name == "(corosync)" && state != 'S';
}

void scheduling_probe::tick(pid_t corosync, arbiter::instant now) {
    const arbiter::instant due = last_tick_ == 0 ? now : last_tick_ + interval_;
    last_tick_ = now;
    short_delays_.note(now > due + 100 * millisecond);
    long_delays_.note(now > due + 500 * millisecond);
    if (now > due + 2 * supervision::second) {
        stall_shown_until_ = now + supervision::recovery_shown_for;
    }
    corosync_.note(is_behind(corosync));
}

std::vector<supervision::fault> scheduling_probe::warnings() const {
    std::vector<supervision::fault> all;
    if (long_delays_.is_slow() || short_delays_.is_slow()) {
        all.push_back({"lockstepd", "", "lockstepd or the whole node is slow: it often stalls",
                       check_load, severity::degraded});
    } else if (last_tick_ < stall_shown_until_) {
        all.push_back(
            {"lockstepd", "",
             "lockstepd or the whole node has stalled for over 2 s within the last minute",
             check_load, severity::recovered});
    }
    if (corosync_.is_slow()) {
        all.push_back(
            {"corosync", "",
             "corosync is slow: it is mostly busy, stopped, or waiting for a CPU or a disk",
             check_load, severity::degraded});
    }
    return all;
}

} // namespace lockstep::probes

// Notices that the previous daemon died soon after its start. A daemon that keeps doing so may
// never complete a takeover.
#pragma once

#include <chrono>

namespace lockstep::probes {

class crash_loop {
public:
    crash_loop();
    ~crash_loop();
    crash_loop(const crash_loop&) = delete;
    crash_loop& operator=(const crash_loop&) = delete;

    bool is_suspected() const;

private:
    std::chrono::steady_clock::time_point suspected_until_;
};

} // namespace lockstep::probes

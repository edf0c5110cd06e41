#include "daemon/lockstepd/health/crash_loop.hpp"

#include <unistd.h>

#include <fstream>

namespace lockstep::probes {

constexpr const char* start_mark = "/run/lockstepd.started";
constexpr std::chrono::seconds short_life{10};

crash_loop::crash_loop() {
    const auto now = std::chrono::steady_clock::now();
    std::chrono::steady_clock::rep previous = 0;
    if (std::ifstream(start_mark) >> previous &&
        previous > (now - short_life).time_since_epoch().count()) {
        suspected_until_ = now + short_life;
    }
    std::ofstream(start_mark) << now.time_since_epoch().count();
}

crash_loop::~crash_loop() {
    ::unlink(start_mark);
}

bool crash_loop::is_suspected() const {
    return std::chrono::steady_clock::now() < suspected_until_;
}

} // namespace lockstep::probes

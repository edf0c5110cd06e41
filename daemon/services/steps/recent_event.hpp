// Remembers an event for a minute, so that a monitor which polls does not miss it.
#pragma once

#include <chrono>

namespace lockstep::services {

class recent_event {
public:
    void note() { until_ = std::chrono::steady_clock::now() + std::chrono::minutes(1); }
    bool is_recent() const { return std::chrono::steady_clock::now() < until_; }

private:
    std::chrono::steady_clock::time_point until_;
};

} // namespace lockstep::services

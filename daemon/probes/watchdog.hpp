// A watchdog device, which resets the node unless it is fed.
#pragma once

#include <string>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

class watchdog {
public:
    watchdog() = default;
    ~watchdog() { disarm(); }
    watchdog(const watchdog&) = delete;
    watchdog& operator=(const watchdog&) = delete;

    // Arms it first, if necessary. An empty name disarms it.
    result<> feed(const std::string& device);
    // Lets it expire within seconds. Returns true the first time, if it is armed.
    bool starve();

private:
    void disarm();

    std::string name_;
    owned_fd device_;
    bool is_starved_ = false;
};

} // namespace lockstep::probes

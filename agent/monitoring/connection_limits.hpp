// Keeps slow clients from occupying all connections of the exporter. The HTTP library limits only
// the time between two bytes, and stops accepting when it is full.
#pragma once

#include <chrono>
#include <cstddef>
#include <vector>

namespace lockstep::monitoring {

// The sockets stay the caller's: this class only shuts them down.
class connection_limits {
public:
    static constexpr std::size_t connections_max = 32;
    // For a whole request and its answer, and for the pause before it.
    static constexpr std::chrono::seconds request_time_max{10};

    // Beyond the limit, it replaces the connection whose last request is the oldest.
    void opened(int socket);
    void request_ended(int socket);
    void closed(int socket);
    void end_overdue();

private:
    struct connection {
        int socket;
        std::chrono::steady_clock::time_point deadline;
    };

    void end_oldest();

    std::vector<connection> open_; // the earliest deadline first
};

} // namespace lockstep::monitoring

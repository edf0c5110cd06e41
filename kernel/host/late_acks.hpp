// Moves TCP's acknowledgement of a lone answer behind the completion of its request.
//
// Data and answers use different sockets, so no acknowledgement can travel with a reply. Linux
// would send one from within each read, while a request waits. This class delays it, but only until
// the end of the pass: a sender with a small congestion window must not wait for the kernel's
// timer.
#pragma once

#include <cstddef>

#include "kernel/host/event_loop.hpp"

namespace lockstep::host {

class late_acks : deferred {
public:
    explicit late_acks(event_loop& loop);

    void received(int socket, std::size_t bytes);
    // Before the socket is closed.
    void stop();

private:
    void acknowledge();

    event_loop& loop_;
    int socket_ = -1;
    std::size_t lone_reads_ = 0; // in a row
    bool is_delaying_ = false;
};

} // namespace lockstep::host

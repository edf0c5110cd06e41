// Ctrl-C during a change.
#pragma once

#include <csignal>

namespace lockstep::daemon {

// While one exists, the first Ctrl-C is only noted. The second ends the process.
class interrupt_handler {
public:
    interrupt_handler();
    interrupt_handler(const interrupt_handler&) = delete;
    interrupt_handler& operator=(const interrupt_handler&) = delete;
    ~interrupt_handler();

private:
    struct sigaction before_ = {};
};

// True once for each noted Ctrl-C.
bool take_interrupt();

} // namespace lockstep::daemon

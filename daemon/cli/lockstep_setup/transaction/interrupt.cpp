#include "daemon/cli/lockstep_setup/transaction/interrupt.hpp"

#include <atomic>

namespace lockstep::daemon {

static std::atomic<bool> is_interrupted = false;

interrupt_handler::interrupt_handler() {
    struct sigaction wanted = {};
    wanted.sa_handler = [](int) { is_interrupted = true; };
    wanted.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
    ::sigaction(SIGINT, &wanted, &before_);
}

interrupt_handler::~interrupt_handler() {
    ::sigaction(SIGINT, &before_, nullptr);
}

bool take_interrupt() {
    return is_interrupted.exchange(false);
}

} // namespace lockstep::daemon

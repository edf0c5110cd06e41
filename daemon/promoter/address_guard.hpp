// Starts, watches and stops the program lockstep-address for one service address.
//
// That program gives the address a short lifetime in the kernel, and renews it while the engine
// proves that it is still the Primary. So the address of an isolated node expires even if all its
// processes hang. The program outlives lockstepd, whose restart must not disturb clients.
#pragma once

#include <functional>
#include <string>

#include "daemon/promoter/program_slot.hpp"
#include "daemon/promoter/recent_event.hpp"
#include "daemon/promoter/service_settings.hpp"

namespace lockstep::promoter {

class address_guard {
public:
    address_guard(qb_loop_t* loop, const service_address& address,
                  std::function<void(const std::string&)> log);

    // Also replaces a program that dies or hangs, until stop(). `started` gets the reason of a
    // failure, or an empty text.
    void start(std::function<void(const std::string&)> started);
    void forget_caller() { started_ = nullptr; }
    void stop();
    bool is_running() const { return pid() != 0 && !is_stalled(); }
    bool was_restarted() const { return restart_.is_recent(); }

private:
    void keep_running();
    void launch();
    pid_t pid() const;
    bool is_stalled() const;
    void kill() const;

    const service_address& address_;
    const std::function<void(const std::string&)> log_;
    // The program locks this file, and stores the monotonic time of its last round in it.
    const std::string lock_file_;
    std::function<void(const std::string&)> started_;
    program_slot starter_;
    daemon::loop_timer check_;
    recent_event restart_;
};

// The in-kernel DRBD cannot give that proof, so its addresses are permanent.
bool has_lease(const service_address& address);

} // namespace lockstep::promoter

// Starts, watches and stops the program lockstep-address for one service address.
//
// That program renews a lease while the engine proves that it is still the Primary. The kernel
// enforces it twice: a filter silences the address when the lease ends (address_filter.hpp), and
// the address has a lifetime of some seconds. So the address of an isolated node expires even if
// all its processes hang. The program outlives lockstepd, whose restart must not disturb clients.
#pragma once

#include <functional>
#include <string>

#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/services/steps/recent_event.hpp"
#include "daemon/services/steps/step_sequence.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

class address_guard {
public:
    address_guard(qb_loop_t* loop, const service_address& address,
                  std::function<void(const std::string&)> log);

    // Fails while a node has the address for itself: see address_claims.hpp.
    result<> claim();
    // Also replaces a program that dies or hangs, until stop().
    void start(std::function<void(const step_end&)> started);
    // The same, for an address that the agent is about to add and announce. It is not attempted
    // without the engine's proof: a Primary that wakes up may have been replaced long ago.
    void start_before_agent(std::function<void(const step_end&)> started);
    void forget_caller() { started_ = nullptr; }
    void stop();
    bool is_running() const { return pid() != 0 && !is_stalled(); }
    bool was_restarted() const { return restart_.is_recent(); }

private:
    void keep_running();
    void note_restart();
    void launch(bool is_before_agent = false);
    int lock() const;
    pid_t pid() const;
    bool is_stalled() const;
    bool is_outdated() const;
    void kill() const;

    const service_address& address_;
    const std::function<void(const std::string&)> log_;
    // The program locks this file, and stores a guard_record in it. If /run is full, the file stays
    // empty, and its modification time is that of the last round.
    const std::string lock_file_;
    // It stays open, so that the guard also works while the daemon lacks descriptors.
    mutable owned_fd lock_;
    bool is_claimed_ = false; // only then may the file be created
    std::function<void(const step_end&)> started_;
    program_slot starter_;
    daemon::loop_timer check_;
    recent_event restart_;
};

// The in-kernel DRBD cannot give that proof, so its addresses are permanent.
bool has_lease(const service_address& address);

// The lease that a filter enforces for the running address. `if_stopped` says whether the next
// start can have a filter.
result<std::chrono::milliseconds> enforced_lease(const service_address& address,
                                                 const result<>& if_stopped);

} // namespace lockstep::services

// What the parts of lockstepd share. They do the I/O around the core: each reads the core's state,
// and changes it only by an event.
#pragma once

#include <sys/random.h>

#include <cstdint>
#include <functional>
#include <string>

#include "daemon/base/loop/deferred_calls.hpp"
#include "daemon/cluster/store/state_directory.hpp"
#include "daemon/core/node_core.hpp"
#include "kernel/base/check.hpp"

namespace lockstep::daemon {

struct daemon_settings {
    std::string state_directory = "/var/lib/lockstepd";
    std::string config_file = "/etc/drbd.conf";
    std::string policy_file = "/etc/lockstep.conf";
    std::string drbdsetup = "drbdsetup";
    std::string drbdadm = "drbdadm";
    std::uint32_t lease_ms = 500;
    std::uint32_t outdate_limit_ms = 5000;
    std::uint32_t boot_limit_ms = 120'000;
};

// Never 0, which stands for none.
inline std::uint64_t random_identity() {
    std::uint64_t number = 0;
    LOCKSTEP_CHECK(::getrandom(&number, sizeof number, 0) == sizeof number);
    return number | 1;
}

// The daemon owns all of it, and outlives its parts.
struct node_environment {
    qb_loop_t* loop;
    const daemon_settings& settings;
    const node_core& core;
    state_directory& store;
    // What must be known after a crash is stored before anything that follows from it is sent or
    // commanded. All three therefore pass through this one queue.
    deferred_calls& deferred;
    std::function<void(const event&)> post;
    std::function<result<>()> reload; // of drbd.conf and lockstep.conf
    const corosync::cluster_settings& cluster = core.node().cluster;

    const std::string& own_name() const { return core.node().name; }
};

} // namespace lockstep::daemon

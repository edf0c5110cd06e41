// What all parts of a node's daemon share.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "daemon/arbiter/ledger.hpp"
#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/base/loop/deferred_calls.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/cluster/store/state_directory.hpp"
#include "daemon/lockstepd/control/clients.hpp"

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

// The daemon owns all of it, and outlives its parts.
struct node_environment {
    qb_loop_t* loop;
    const daemon_settings& settings;
    const corosync::cluster_settings& cluster; // it changes when corosync is reloaded
    state_directory& store;
    // What must be known after a crash is stored before anything that follows from it is sent or
    // commanded. All three therefore pass through this one queue.
    deferred_calls& deferred;
    std::function<void(client_number, const answer&)> reply;

    void refuse(client_number who, const std::string& why) const { reply(who, {1, why}); }
    // As corosync's nodelist has it; empty if that gives none.
    std::string own_name() const;
    // Why a command that all daemons take part in is refused; empty if all members know it.
    std::string refusal_for_old_members(const arbiter::ledger& book) const;
};

// It goes on while the machine is suspended, so a lease that ran out meanwhile has run out.
arbiter::instant boot_time();

} // namespace lockstep::daemon

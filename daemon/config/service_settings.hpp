// What lockstep.conf says of a resource's services:
//
//   services {
//       start-limit 120;                         # of every step that does not say otherwise
//       mount /dev/drbd0 /srv/data ext4 noatime;
//       links /etc/drbdlinks.conf;
//       unit postgresql@15-main.service { start-limit 600; }
//       ocf heartbeat:apache web { configfile /srv/data/httpd.conf; }
//       command exports { start "..."; stop "..."; monitor "..."; }
//       address 192.0.2.10/24 eth0;
//       local-files /var/lib/app/cache;
//   }
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/config/failover_times.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::services {

struct mount_step {
    std::string device;
    std::string directory; // absolute
    std::string type;
    std::string options; // as mount(8) takes them; may be empty

    bool operator==(const mount_step&) const = default;
};
struct links_step {
    std::string file; // a drbdlinks.conf

    bool operator==(const links_step&) const = default;
};
struct unit_step {
    std::string unit; // of systemd

    bool operator==(const unit_step&) const = default;
};
struct agent_step {
    std::string provider;
    std::string type;
    std::string instance; // the agent keeps its state by it: unique on a node
    std::vector<std::pair<std::string, std::string>> parameters;

    bool operator==(const agent_step&) const = default;
};
// Lines for /bin/sh. The monitor ends with 0 while it runs.
struct command_step {
    std::string start;
    std::string stop;
    std::string monitor;
    std::string instance{}; // marks the processes that it starts: unique on a node

    bool operator==(const command_step&) const = default;
};

// An `address` step, which is otherwise a call of the agent IPaddr2.
struct service_address {
    std::string resource;
    std::string address;
    unsigned prefix = 0;
    std::string interface;   // empty: see interface_of()
    bool is_leased = false;  // see address_guard.hpp
    bool is_of_node = false; // corosync uses it, so the step must not run
    std::chrono::milliseconds lease = corosync::address_lease_max;

    // Another lease is no reason to restart a service.
    bool operator==(const service_address& other) const {
        return std::tie(resource, address, prefix, interface, is_leased, is_of_node) ==
               std::tie(other.resource, other.address, other.prefix, other.interface,
                        other.is_leased, other.is_of_node);
    }
};

constexpr std::chrono::seconds address_lifetime{3};
constexpr std::chrono::milliseconds address_renewed_within{250};
// After the engine last proved that it may serve. The kernel may remove an address a second late.
constexpr std::chrono::milliseconds address_expires_within =
    address_renewed_within + address_lifetime + std::chrono::seconds(1);
// From the end of its lease on.
constexpr std::chrono::milliseconds address_filtered_for =
    address_expires_within + std::chrono::seconds(2);

// A program that reached its limit is killed, and has this long to end.
constexpr std::chrono::seconds killed_within{2};

struct service_step {
    std::variant<mount_step, links_step, unit_step, agent_step, command_step> what;
    std::string name;  // "unit postgresql.service": unique in its chain
    std::string where; // FILE:LINE
    std::chrono::seconds start_limit{100};
    std::chrono::seconds stop_limit{100};
    std::chrono::seconds monitor_limit{60};
    std::chrono::seconds monitor_interval{10}; // 0: it is not looked at once it runs
    unsigned restarts = 2; // in place, within an hour, before the chain has failed
    // Others reach the resource by it: it waits until nobody is served by the former primary.
    bool after_settling = false;
    bool kill_users = true; // of a mount that is busy when it is to be stopped
    std::optional<service_address> address{};

    bool operator==(const service_step&) const = default;
};

// What the verdict cannot learn from the kernel. These are no steps, so a change restarts nothing.
struct service_declarations {
    std::vector<std::string> data_paths;          // shell commands that print one path a line
    std::vector<std::string> local_files;         // patterns of fnmatch(3), without blanks
    std::vector<std::string> unchecked_addresses; // the service need not listen at these

    bool operator==(const service_declarations&) const = default;
};

// `services`: the statement with that name, within `resource NAME`. No step twice.
result<std::vector<service_step>> parse_services(const settings::statement& services,
                                                 const std::string& resource);

// The other statements of the same block.
result<service_declarations> parse_declarations(const settings::statement& services);

// The keywords of that block, and the options that it shares with the block of a step.
std::span<const std::string_view> service_keywords();
std::span<const std::string_view> step_options();

// The units of systemd that these steps run, by `unit` or by the agent lockstep:service.
std::vector<std::string> units_of(std::span<const service_step> steps);

// Whether they do the same, wherever that is written.
bool are_same(std::span<const service_step> steps, std::span<const service_step> others);

// How long others may still reach a chain after its stop() was called, at most: until the first
// step after settling is stopped. 0 if there is none.
std::chrono::seconds reachable_after_stop(std::span<const service_step> steps);

} // namespace lockstep::services

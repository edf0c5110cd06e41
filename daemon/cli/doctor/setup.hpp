// All that the set-up of a cluster consists of, as one node has it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/config/tree.hpp"
#include "agent/status/pacemaker_tool.hpp"
#include "daemon/cli/doctor/corosync_conf.hpp"
#include "daemon/fencing/plan.hpp"
#include "daemon/pacemaker/cib/configuration.hpp"

namespace lockstep::doctor {

struct file_on_disk {
    std::string path;
    unsigned mode = 0; // permissions
    bool is_roots = true;
    bool has_secret = false;   // a password or key is in it
    bool seems_secret = false; // by the guess of daemon/config/secrets.hpp
};

// A unit of systemd that a configuration names as a service, though it only stands for others.
struct idle_unit {
    std::string where;         // the place that names it
    std::string unit;          // "postgresql.service"
    std::string members;       // what runs the service; empty: systemd knows of none
    bool by_pacemaker = false; // else lockstepd, which looks at the members itself
};

// A service that the cluster starts, and that systemd starts at boot as well.
struct boot_unit {
    std::string where;
    std::string unit;
};

struct service_mount {
    std::string where;
    std::string resource;
    std::string device;
    std::string directory;
    std::set<std::string> follows{}; // the resources that it is `with`, also through others
    std::string backing_of{};        // the resource that has this device as a disk on this host
};

struct address_step {
    std::string where;
    std::string resource;
    std::string address;
    unsigned prefix = 0;
    std::string interface;
    std::optional<error> local_problem{}; // with the addresses and interfaces of this host
};

struct setup {
    std::string host;                            // uname -n
    config::document drbd;                       // resolved for that host
    std::optional<corosync_conf> corosync;       // none: there is no such file
    std::string corosync_refusal;                // why corosync does not start with it
    std::map<std::string, std::string> hosts;    // addresses that /etc/hosts gives to names
    std::optional<cib::configuration> pacemaker; // none: there is no Pacemaker
    status::pacemaker_commands commands;
    std::string fencer_problem;                // why lockstepd can't ask its fencer
    fencing::plan devices;                     // lockstepd's, to turn nodes off
    bool accepts_no_failover = false;          // setup's plan has said so, or no service had one
    std::set<std::string> by_lockstepd;        // resources that the daemons place
    std::set<std::string> recorded;            // resources of which they keep a record
    std::vector<std::string> missing_programs; // of handlers and fencing: a sentence each
    std::vector<file_on_disk> files;           // whose content root acts on
    std::vector<idle_unit> idle_units;
    std::vector<boot_unit> boot_units;
    std::vector<service_mount> mounts; // those of a resource are in the order of their start
    std::vector<address_step> addresses;
    bool drbd_service_is_disabled = false;
};

// Who decides where a resource is primary.
enum class manager : std::uint8_t { people, lockstepd, pacemaker };
manager manager_of(const setup& all, const config::resource& resource);

// Whether the other host of a resource needs a name in the cluster's own configuration.
bool is_managed(const setup& all, const config::resource& resource);

} // namespace lockstep::doctor

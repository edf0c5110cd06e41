// The set-up of the cluster, as it is on this node.
#pragma once

#include <optional>
#include <string>

#include "daemon/cli/doctor/finding.hpp"
#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::daemon {

struct setup_files {
    std::string drbd = "/etc/drbd.conf";
    std::string corosync = "/etc/corosync/corosync.conf";
    std::string lockstep = "/etc/lockstep.conf";
    std::string state_directory = "/var/lib/lockstepd";
    // The lockstep.conf that the cluster has now, when a new one is checked. A likely mistake is
    // then an error, unless this text has it too.
    std::optional<std::string> accepted_settings{};
    // A change is about to give this resource its record, its certificates and its units.
    std::string added_resource{};
};

// As the host of that name has it. What can't be read is a finding, and left out.
doctor::setup read_setup(const std::string& host, const setup_files& from, doctor::findings& into);

} // namespace lockstep::daemon

// What is on this node before anything is set up.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/cli/doctor/setup.hpp"
#include "daemon/cli/setup/disks.hpp"

namespace lockstep::setup {

struct survey {
    std::string host;
    std::vector<std::string> addresses; // its own, that others can reach
    std::vector<unused_disk> disks;
    // Which resource has them.
    std::map<std::string, std::string> minors;
    std::map<std::string, std::string> ports;
    // None also with Debian's example, whose only node is the loopback address.
    std::vector<doctor::corosync_node> cluster;
    bool has_example_cluster = false;
    std::string token;               // of that file, in ms
    std::string corosync_difference; // between the running corosync and the file
    bool runs_lone_corosync = false; // it knows only this node, so a restart disturbs nobody
    bool has_takeover_means = false; // a quorum device or a fencing device
    bool has_corosync = false;
    bool has_pacemaker = false; // it runs
    bool has_systemd = false;
    bool has_certificate = false; // for TLS
    std::uint64_t generation = 0; // a random one, for data that is there already
    std::function<std::string(const std::string& host)> address_of; // empty: unknown
    std::function<std::optional<std::string>(const std::string& path)>
        file; // none: it is not there
};

// Empty: it has none that another node could reach.
std::string address_of_host(const std::string& host);

survey survey_of(const doctor::setup& configured);

} // namespace lockstep::setup

// What a change has the cluster's manager do with a resource or a vote.
#pragma once

#include <string>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

// Empty: no online node is Primary.
std::string primary_of(const status::cluster_status& cluster, const std::string& resource);

// Makes the driver's node the Primary. `clone`: Pacemaker's, if it manages the resource.
result<> promote_here(driver& with, const std::string& resource, const std::string& clone = {});

struct change_record {
    static constexpr const char* name = "change-record";
    std::string command{}; // create, remove, add-node or remove-node
    std::string subject{}; // a resource or a node
    std::vector<std::string> options{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(change_record, command, subject, options)
};

// Puts all on hold, and then demotes them in this order.
struct stop_resources {
    static constexpr const char* name = "stop-resources";
    std::vector<std::string> resources{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(stop_resources, resources)
};

struct release_resources {
    static constexpr const char* name = "release-resources";
    std::vector<std::string> resources{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(release_resources, resources)
};

// Does nothing if the Primary is one of these nodes, or if there is none.
struct move_primary {
    static constexpr const char* name = "move-primary";
    std::string resource{};
    node_list to{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(move_primary, resource, to)
};

// On all nodes.
struct reload_corosync {
    static constexpr const char* name = "reload-corosync";
    bool is_unused = false;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(reload_corosync, is_unused)
};

struct load_into_pacemaker {
    static constexpr const char* name = "load-into-pacemaker";
    std::string file{};
    std::string text{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(load_into_pacemaker, file, text)
};

// Stops and deletes the first; the others are its members.
struct remove_from_pacemaker {
    static constexpr const char* name = "remove-from-pacemaker";
    std::vector<std::string> ids{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(remove_from_pacemaker, ids)
};

} // namespace lockstep::daemon

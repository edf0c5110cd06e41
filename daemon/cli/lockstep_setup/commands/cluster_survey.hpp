// What the commands of the life cycle share: the state from which they plan, and their course.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "daemon/cli/doctor/setup.hpp"
#include "daemon/cli/lockstep_setup/actions/disk_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

struct cluster_survey {
    daemon_places places;
    status::cluster_status cluster;
    doctor::setup configured;
    policies settings;
    apply::file_set files; // of this node

    static result<cluster_survey> take(const daemon_places& places);

    result<const config::resource*> resource(const std::string& name) const;
    bool is_pacemakers(const config::resource& it) const;
    bool has_pacemaker() const; // it manages any of the resources
    bool has_quorum_device() const {
        return configured.corosync && configured.corosync->has_device;
    }
    bool is_online(const std::string& node) const;
    result<> check_online(const node_list& nodes) const;
    // Fails unless all of them are connected and UpToDate.
    result<> check_in_sync(const std::string& resource, const node_list& nodes) const;
    // The key in `files` of the file that defines the resource.
    result<std::string> file_of(const config::resource& it) const;
    // A change edits the applied version. Without one, these steps apply this node's files first.
    result<std::vector<change::step>> steps_for_first_version(const change_options& how,
                                                              driver& with) const;
};

node_list hosts_of(const config::resource& it);
// Without the diskless hosts.
disks_by_node disks_of(const config::resource& it);
node_list nodes_in(const disks_by_node& disks);

struct change_plan {
    std::vector<change::step> steps{}; // none: there is nothing to change
    std::vector<std::string> notes{};  // what the administrator must know beforehand
    std::string summary{};             // of the state at the end

    void add(change::step it);
    void add(const std::vector<change::step>& more);
    std::string text() const;
};

using planner = std::function<result<change_plan>(const cluster_survey&, change_session&)>;

// Ends an earlier run, makes the plan, shows it, asks, and carries it out.
result<> run_change(const std::string& command, const change_options& how, nlohmann::json& report,
                    const planner& plan);

} // namespace lockstep::daemon

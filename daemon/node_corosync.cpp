// How the daemon follows a change of corosync's settings.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/log.hpp"
#include "daemon/node_daemon.hpp"

namespace lockstep::daemon {

node_names node_names_of(const corosync::cluster_settings& cluster) {
    node_names names{cluster.name, cluster.self, {}};
    for (const corosync::cluster_node& each : cluster.nodes) {
        names.nodes.push_back({each.id, each.name, each.address});
    }
    return names;
}

bool node_daemon::follow_corosync() {
    auto current = corosync::read_cluster_settings();
    if (!current) {
        log_error("the previous settings of corosync stay in effect: " + current.error().text());
        return false;
    }
    if (*current == cluster_) {
        return true;
    }
    // The arbiter and the resources keep this node's id and name for their lifetime.
    if (current->self != cluster_.self ||
        current->name_of(current->self) != cluster_.name_of(cluster_.self) ||
        store_.adopt_names(node_names_of(*current), arbiter_->book().state())) {
        log_notice("node ids or this node's name have changed in corosync: reinitializing");
        owner_.restart();
        return false;
    }
    const corosync::cluster_settings before = std::exchange(cluster_, *std::move(current));
    std::string names;
    for (const corosync::cluster_node& each : cluster_.nodes) {
        names += " " + cluster_.name_of(each.id);
    }
    log_notice(fmt::format("corosync's settings have changed: nodes{}, token {} ms", names,
                           cluster_.token.count()));
    for (const std::string& each : corosync::warnings(cluster_)) {
        log_error(each);
    }
    resources_->set_detection(cluster_.detection);
    responsive_->set_corosync_limit(corosync_stall_limit());
    supervisor_->follow_node_list();
    // A reload cancels fencing that is under way, so it is done only if necessary.
    if (!std::ranges::equal(before.nodes, cluster_.nodes, [](const auto& one, const auto& other) {
            return one.id == other.id && one.name == other.name;
        })) {
        reload();
    }
    return true;
}

} // namespace lockstep::daemon

#include "daemon/node/corosync_listener.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/log.hpp"

namespace lockstep::daemon {

void corosync_listener::membership(const std::optional<corosync::membership_view>& view) {
    const node_set nodes = view ? view->nodes : node_set{};
    fencing_.corosync_changed(nodes);
    supervisor_.corosync_changed(nodes);
    if (view) {
        node_set lost = std::exchange(seen_in_corosync_, nodes);
        lost.erase_if([&nodes](node_id each) { return nodes.contains(each); });
        resources_.lost(lost);
        std::string names;
        for (const node_id each : view->nodes) {
            names += " " + env_.cluster.name_of(each);
        }
        log_notice(
            fmt::format("corosync: nodes{}, {}", names, view->quorate ? "quorate" : "not quorate"));
    }
}

void corosync_listener::problem(const std::string& what) {
    log_error(what);
}

} // namespace lockstep::daemon

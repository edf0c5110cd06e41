#include "daemon/lockstepd/fencing_service.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"
#include "daemon/fencing/settings.hpp"

namespace lockstep::daemon {

result<> fencing_service::configure(const std::vector<settings::statement>& document) {
    auto plan = fencing::read_plan(document, env_.settings.policy_file);
    if (!plan) {
        return tl::unexpected(plan.error());
    }
    std::map<node_id, std::string> names;
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        names[each.id] = each.name;
    }
    fencing::fencer::hooks calls;
    calls.note = log_notice;
    calls.problem = log_error;
    calls.found_off = [this](node_id node) {
        env_.post(events::node_fenced{node, true, {}, false});
    };
    fencer_ = std::make_unique<fencing::fencer>(env_.loop, *std::move(plan), env_.cluster.self,
                                                std::move(names), std::move(calls));
    if (!in_corosync_.empty()) {
        fencer_->members(in_corosync_);
    }
    // What the one before was at has ended with it.
    for (const node_id node : under_way_) {
        const std::string why = "cancelled because the configuration was reloaded";
        log_error(fmt::format("node {} is not fenced: {}", env_.cluster.name_of(node), why));
        env_.deferred.add([this, node, why] { fenced(node, {false, {}, why}); });
    }
    return {};
}

void fencing_service::corosync_changed(const node_set& nodes) {
    in_corosync_ = nodes;
    fencer_->members(nodes);
}

node_set fencing_service::fenceable_nodes() const {
    node_set all;
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        if (fencer_->has_device(each.id)) {
            all.insert(each.id);
        }
    }
    return all;
}

void fencing_service::look_at_devices() {
    if (node_set now = fenceable_nodes(); now != env_.core.node().fenceable) {
        env_.post(events::fenceable_changed{std::move(now)});
    }
}

void fencing_service::fence(const effects::fence& order) {
    under_way_.insert(order.node);
    fencer_->fence(
        order.node, [this, node = order.node](const fencing::outcome& how) { fenced(node, how); },
        order.after);
}

void fencing_service::fenced(node_id node, const fencing::outcome& how) {
    under_way_.erase(node);
    look_at_devices();
    env_.post(events::node_fenced{node, how.done, how.text});
    ended_(node, how);
}

} // namespace lockstep::daemon

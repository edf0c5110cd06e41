#include "daemon/lockstepd/fencing_service.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/fencing/settings.hpp"
#include "daemon/lockstepd/log.hpp"

namespace lockstep::daemon {

// Where each half of a cluster wants to fence the other, the one that serves nobody waits.
constexpr std::chrono::seconds second_in_a_race{2};

fencing_service::fencing_service(const node_environment& env, local_resources& resources,
                                 on_end ended)
    : env_(env), arbiter_(resources.node().arbiter), resources_(resources),
      ended_(std::move(ended)) {}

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
    calls.found_off = [this](node_id node) { arbiter_.fenced(node, true); };
    fencer_ = std::make_unique<fencing::fencer>(env_.loop, *std::move(plan), env_.cluster.self,
                                                std::move(names), std::move(calls));
    if (!in_corosync_.empty()) {
        fencer_->members(in_corosync_);
    }
    // What the one before was at has ended with it.
    for (const auto& [node, who] : under_way_) {
        const std::string why = "cancelled because the configuration was reloaded";
        log_error(fmt::format("node {} is not fenced: {}", env_.cluster.name_of(node), why));
        env_.deferred.add([this, node = node, why] { fenced(node, {false, {}, why}); });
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
    const node_set fenceable = fenceable_nodes();
    for (const auto& [name, resource] : resources_.all()) {
        resource->configure_devices(fenceable);
    }
}

void fencing_service::fence(node_id node) {
    under_way_.try_emplace(node);
    const bool is_race = !arbiter_.book().open() && !resources_.is_serving();
    fencer_->fence(
        node, [this, node](const fencing::outcome& how) { fenced(node, how); },
        is_race ? second_in_a_race : std::chrono::seconds(0));
}

void fencing_service::fence_for(client_number who, node_id node) {
    if (node == env_.cluster.self) {
        env_.refuse(who, "this node does not fence itself: lockstep leave, then switch it off");
        return;
    }
    under_way_[node].push_back(who);
    fence(node);
}

void fencing_service::fence_stuck(node_id node) {
    const bool has_device = fencer_->has_device(node);
    log_error(
        fmt::format("node {} cannot stop its services, {}", env_.cluster.name_of(node),
                    has_device ? "so it will be fenced" : "and has no fencing device: reset it"));
    if (has_device && !under_way_.contains(node) && !arbiter_.is_off(node)) {
        fence(node);
    }
}

// The fencer has logged it.
void fencing_service::fenced(node_id node, const fencing::outcome& how) {
    look_at_devices();
    arbiter_.fenced(node, how.done);
    const auto asked = under_way_.extract(node);
    for (const client_number who : asked ? asked.mapped() : std::vector<client_number>{}) {
        if (how.done) {
            env_.reply(who, {});
        } else {
            env_.refuse(who, fmt::format("node {}: {}", env_.cluster.name_of(node), how.text));
        }
    }
    ended_(node, how);
}

} // namespace lockstep::daemon

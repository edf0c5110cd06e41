// Who is fenced, by which device, and who hears of it.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/fencing/settings.hpp"
#include "daemon/log.hpp"
#include "daemon/node_daemon.hpp"

namespace lockstep::daemon {

namespace {

// Where each half of a cluster wants to fence the other, the one that serves nobody waits.
constexpr std::chrono::seconds second_in_a_race{2};

} // namespace

result<> node_daemon::find_devices(const std::vector<settings::statement>& document) {
    auto plan = fencing::read_plan(document, settings_.policy_file);
    if (!plan) {
        return tl::unexpected(plan.error());
    }
    std::map<node_id, std::string> names;
    for (const corosync::cluster_node& each : cluster_.nodes) {
        names[each.id] = each.name;
    }
    fencing::fencer::hooks calls;
    calls.note = log_notice;
    calls.problem = log_error;
    calls.found_off = [this](node_id node) { arbiter_->fenced(node, true); };
    fencer_ = std::make_unique<fencing::fencer>(loop_, *std::move(plan), cluster_.self,
                                                std::move(names), std::move(calls));
    if (corosync_ != nullptr && corosync_->now()) {
        fencer_->members(corosync_->now()->nodes);
    }
    // What the one before was at has ended with it.
    for (const auto& [node, who] : fencing_nodes_) {
        const std::string why = "cancelled because the configuration was reloaded";
        log_error(fmt::format("node {} is not fenced: {}", cluster_.name_of(node), why));
        defer([this, node = node, why] { fenced(node, {false, {}, why}); });
    }
    return {};
}

node_set node_daemon::fenceable_nodes() const {
    node_set all;
    for (const corosync::cluster_node& each : cluster_.nodes) {
        if (fencer_->has_device(each.id)) {
            all.insert(each.id);
        }
    }
    return all;
}

// Pacemaker's devices come and go.
void node_daemon::look_at_devices() {
    const node_set fenceable = fenceable_nodes();
    for (const auto& [name, resource] : resources_->all()) {
        resource->configure_devices(fenceable);
    }
}

void node_daemon::fence(node_id node) {
    fencing_nodes_.try_emplace(node);
    const bool is_race = !arbiter_->book().open() && !resources_->is_serving();
    fencer_->fence(
        node, [this, node](const fencing::outcome& how) { fenced(node, how); },
        is_race ? second_in_a_race : std::chrono::seconds(0));
}

// The fencer has logged it.
void node_daemon::fenced(node_id node, const fencing::outcome& how) {
    look_at_devices();
    arbiter_->fenced(node, how.done);
    const auto asked = fencing_nodes_.extract(node);
    for (const client_number who : asked ? asked.mapped() : std::vector<client_number>{}) {
        if (how.done) {
            server_->reply(who, {});
        } else {
            refuse(who, fmt::format("node {}: {}", cluster_.name_of(node), how.text));
        }
    }
    look_at_all();
}

} // namespace lockstep::daemon

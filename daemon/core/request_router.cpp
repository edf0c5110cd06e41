#include "daemon/core/request_router.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/core/pacemaker_refusal.hpp"

namespace lockstep::daemon {

// It is refused, or takes its effect, by what the record says.
static bool is_of_record(verb what) {
    switch (what) {
    case verb::add_node:
    case verb::remove_node:
    case verb::create:
    case verb::remove:
    case verb::evict:
    case verb::hold:
    case verb::release:
    case verb::maintenance:
    case verb::force_majority:
    case verb::may_force:
    case verb::preview_evict:
    case verb::preview_rebalance:
    case verb::rebalance:
    case verb::restart:
    case verb::check_version:
    case verb::apply_version:
    case verb::run_task:
        return true;
    default:
        return false;
    }
}

request_router::request_router(node_situation& node, local_resources& resources,
                               cluster_health& health, file_places places, bool is_standby)
    : fencing(node, resources), fence_peer(node, resources), node_(node), resources_(resources),
      health_(health), placement_(node, resources, health, pending_, is_standby),
      files_(node, resources, std::move(places)) {}

void request_router::asked(client_number who, const request& what) {
    if (is_of_record(what.what) && !node_.arbiter.book().settled(what.resource)) {
        early_.emplace_back(who, what); // whether it can be done is known in a moment
        return;
    }
    if (what.resource == arbiter::configuration_record) {
        node_.out.refuse(who, "the name of a resource cannot begin with a slash");
        return;
    }
    const auto node = node_.cluster.named(what.node);
    // One that is gone from corosync's list may be in the record still.
    const bool is_removed = what.what == verb::remove_node;
    if (!what.node.empty() && !node && !is_removed) {
        std::string known;
        for (const corosync::cluster_node& each : node_.cluster.nodes) {
            known += " " + node_.cluster.name_of(each.id);
        }
        node_.out.refuse(
            who, fmt::format("{} is not in corosync's nodelist, which has{}", what.node, known));
        return;
    }
    // Under Pacemaker, setup and add of 0.3.0 left the records to the administrator's script.
    if (records_.is_recorded(what, node) &&
        (what.what == verb::create ? is_managed_by_pacemaker(resources_, health_, what.resource)
                                   : has_only_pacemaker_resources(resources_, health_))) {
        node_.out.reply(who, {0, {}});
        return;
    }
    if (!records_.prepare(what, node)) {
        early_.emplace_back(who, what);
        return;
    }
    const std::string refusal = refusal_for_pacemaker(
        resources_, health_, what, node_.cluster.name_of(node.value_or(node_.cluster.self)));
    refusal.empty() ? route(who, what, node) : node_.out.refuse(who, refusal);
}

void request_router::route(client_number who, const request& what, std::optional<node_id> node) {
    switch (what.what) {
    case verb::current: {
        const auto* const record = node_.arbiter.book().committed_resource(what.resource);
        return node_.out.reply(
            who, {record != nullptr && record->excludes(node_.self) ? code_not_current : 0, {}});
    }
    case verb::init:
    case verb::force_majority:
    case verb::add_node:
    case verb::remove_node:
        return records_.change_cluster(who, what, node);
    case verb::create:
        return records_.create(who, what.resource, node);
    case verb::remove:
        return records_.remove(who, what.resource);
    case verb::hold:
    case verb::release:
        return records_.set_held(who, what.resource, what.what == verb::hold);
    case verb::evict:
        return placement_.evict(who, what.resource, node);
    case verb::rebalance:
        return placement_.rebalance(who);
    case verb::preview_standby:
    case verb::preview_evict:
    case verb::preview_rebalance:
        return placement_.preview(who, what, node);
    case verb::restart:
        return orders_.restart(who, what.resource, what.argument);
    case verb::reboot:
        return orders_.reboot(who, *node);
    case verb::versions:
    case verb::check_version:
    case verb::apply_version:
    case verb::run_task:
        return files_.asked(who, what);
    case verb::maintenance:
        return placement_.begin_maintenance(who, what.resource);
    case verb::node_standby:
    case verb::node_online:
        return placement_.order_standby(who, *node, what.what == verb::node_standby);
    case verb::standby:
    case verb::online:
    case verb::leave:
    case verb::leave_for_reboot:
    case verb::rejoin:
        return placement_.set_leaving(who, what.what);
    case verb::begin_shutdown:
        node_.out.note("this node shuts down, and starts no service from now on");
        resources_.begin_shutdown();
        return node_.out.reply(who, {});
    case verb::fence:
        return what.resource.empty() || health_.corosync().is_quorate
                   ? fencing.fence_for(who, *node)
                   : node_.out.refuse(who, "this node is without quorum, and fences nobody");
    default:
        return what.what == verb::explain && resources_.known_of(what.resource).is_recorded
                   ? explain_to(who, what.resource)
                   : route_to_local(who, what);
    }
}

// These requests need a replica on this node.
void request_router::route_to_local(client_number who, const request& what) {
    local_resource* const resource = resources_.find(what.resource);
    if (resource == nullptr) {
        node_.out.refuse(
            who, fmt::format("resource {} is not one of this node, or its other host is no node "
                             "of corosync's nodelist",
                             what.resource));
        return;
    }
    switch (what.what) {
    case verb::promote:
        return placement_.promote(who, *resource);
    case verb::demote:
        return placement_.demote(who, *resource);
    case verb::may_force:
        return placement_.judge_force(who, *resource);
    case verb::explain:
        return explain_to(who, what.resource);
    case verb::look:
        // What its engine says of itself counts, not who asks.
        if (resource->engine()) {
            node_.arbiter.engine(what.resource, *resource->engine());
        }
        return node_.out.reply(who, {});
    default:
        return fence_peer.asked(who, what);
    }
}

void request_router::explain_to(client_number who, const std::string& resource) {
    known_of_resource known = resources_.known_of(resource);
    if (const auto& quorums = health_.reports().at(node_.self).quorums;
        known.engine.lacks_quorum && quorums.contains(resource)) {
        known.missing_votes = missing_votes_text(quorums.at(resource), resource);
    }
    const explanation explained = explain(known);
    const nlohmann::json text = {{"reason", explained.word},
                                 {"why", explained.why},
                                 {"evidence", explained.evidence},
                                 {"remedy", explained.remedy}};
    node_.out.reply(who, {0, text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
}

void request_router::look() {
    pending_.look();
    orders_.look();
    files_.look();
    for (const auto& [who, what] : std::exchange(early_, {})) {
        asked(who, what);
    }
}

void request_router::left(client_number who) {
    pending_.left(who);
    std::erase_if(early_, [who](const auto& each) { return each.first == who; });
    resources_.forget(who);
    fence_peer.left(who);
    files_.left(who);
}

void request_router::received(const supervision::message& what) {
    if (const auto* const order = std::get_if<supervision::standby_order>(&what);
        order != nullptr && order->node == node_.self) {
        placement_.set_leaving(std::nullopt, order->standby ? verb::standby : verb::online);
    } else if (const auto* const restart = std::get_if<supervision::restart_order>(&what)) {
        orders_.received(*restart);
    } else if (const auto* const reboot = std::get_if<supervision::reboot_order>(&what)) {
        orders_.received(*reboot);
    } else if (const auto* const outcome = std::get_if<supervision::order_result>(&what)) {
        orders_.received(*outcome);
    }
}

void request_router::members_changed(const node_set& members) {
    orders_.members_changed(members);
    files_.members_changed(members);
}

} // namespace lockstep::daemon

#include "daemon/lockstepd/request_router.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/lockstepd/log.hpp"
#include "daemon/lockstepd/pacemaker_refusal.hpp"
#include "daemon/lockstepd/status.hpp"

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

request_router::request_router(const node_environment& env, parts use)
    : env_(env), use_(std::move(use)), arbiter_(use_.resources.node().arbiter),
      records_(env, arbiter_, use_.pending) {}

void request_router::asked(client_number who, const request& what) {
    if (is_of_record(what.what) && !arbiter_.book().settled(what.resource)) {
        early_.emplace_back(who, what); // whether it can be done is known in a moment
        return;
    }
    if (what.resource == arbiter::configuration_record) {
        env_.refuse(who, "the name of a resource cannot begin with a slash");
        return;
    }
    const auto node = env_.cluster.named(what.node);
    // One that is gone from corosync's list may be in the record still.
    const bool is_removed = what.what == verb::remove_node;
    if (!what.node.empty() && !node && !is_removed) {
        std::string known;
        for (const corosync::cluster_node& each : env_.cluster.nodes) {
            known += " " + env_.cluster.name_of(each.id);
        }
        env_.refuse(who,
                    fmt::format("{} is not in corosync's nodelist, which has{}", what.node, known));
        return;
    }
    if (!records_.prepare(what, node)) {
        early_.emplace_back(who, what);
        return;
    }
    const std::string refusal =
        refusal_for_pacemaker(use_.resources, use_.supervisor, what,
                              env_.cluster.name_of(node.value_or(env_.cluster.self)));
    refusal.empty() ? route(who, what, node) : env_.refuse(who, refusal);
}

void request_router::route(client_number who, const request& what, std::optional<node_id> node) {
    switch (what.what) {
    case verb::status:
        return env_.reply(who, {0, use_.status()});
    case verb::history:
        return env_.reply(who, {0, use_.history()});
    case verb::log:
        return env_.reply(who, {0, log_text()});
    case verb::current:
        return env_.reply(who, {lacks_writes(what.resource) ? code_not_current : 0, {}});
    case verb::reload: {
        const result<> done = use_.reload();
        return done ? env_.reply(who, {}) : env_.refuse(who, done.error().text());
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
        return use_.placement.evict(who, what.resource, node);
    case verb::rebalance:
        return use_.placement.rebalance(who);
    case verb::preview_standby:
    case verb::preview_evict:
    case verb::preview_rebalance:
        return use_.placement.preview(who, what, node);
    case verb::restart:
        return use_.orders.restart(who, what.resource, what.argument);
    case verb::reboot:
        return use_.orders.reboot(who, *node);
    case verb::versions:
    case verb::check_version:
    case verb::apply_version:
    case verb::run_task:
        return use_.files.asked(who, what);
    case verb::maintenance:
        return use_.placement.begin_maintenance(who, what.resource);
    case verb::node_standby:
    case verb::node_online:
        return use_.placement.order_standby(who, *node, what.what == verb::node_standby);
    case verb::standby:
    case verb::online:
    case verb::leave:
    case verb::leave_for_reboot:
    case verb::rejoin:
        return use_.placement.set_leaving(who, what.what);
    case verb::begin_shutdown:
        log_notice("this node shuts down, and starts no service from now on");
        use_.resources.begin_shutdown();
        return env_.reply(who, {});
    case verb::fence:
        return what.resource.empty() || use_.is_quorate()
                   ? use_.fencing.fence_for(who, *node)
                   : env_.refuse(who, "this node is without quorum, and fences nobody");
    default:
        return what.what == verb::explain && known_of(what.resource).is_recorded
                   ? explain_to(who, what.resource)
                   : route_to_local(who, what);
    }
}

// These requests need a replica on this node.
void request_router::route_to_local(client_number who, const request& what) {
    local_resource* const resource = use_.resources.find(what.resource);
    if (resource == nullptr) {
        env_.refuse(who,
                    fmt::format("resource {} is not one of this node, or its other host is no node "
                                "of corosync's nodelist",
                                what.resource));
        return;
    }
    switch (what.what) {
    case verb::promote:
        return use_.placement.promote(who, *resource);
    case verb::demote:
        return use_.placement.demote(who, *resource);
    case verb::may_force:
        return use_.placement.judge_force(who, *resource);
    case verb::explain:
        return explain_to(who, what.resource);
    case verb::look:
        // What its engine says of itself counts, not who asks.
        if (resource->engine()) {
            arbiter_.engine(what.resource, *resource->engine());
        }
        return env_.reply(who, {});
    default:
        return use_.fence_peer.asked(who, what);
    }
}

// A new record has no members, because nobody knows yet who has all writes.
bool request_router::lacks_writes(const std::string& resource) const {
    const auto* const record = arbiter_.book().committed_resource(resource);
    return record != nullptr && !record->removed && !record->in_sync.empty() &&
           !record->in_sync.contains(env_.cluster.self);
}

known_of_resource request_router::known_of(const std::string& resource) const {
    known_of_resource known = use_.resources.known_of(
        resource, [this](node_id node) { return env_.cluster.name_of(node); });
    known.quorum_device = env_.cluster.quorum.device_host;
    if (known.engine.lacks_quorum) {
        known.missing_votes = missing_votes_text(
            use_.supervisor.quorum_of(*use_.resources.all().at(resource)), resource);
    }
    return known;
}

void request_router::explain_to(client_number who, const std::string& resource) {
    const explanation explained = explain(known_of(resource));
    const nlohmann::json text = {{"reason", explained.word},
                                 {"why", explained.why},
                                 {"evidence", explained.evidence},
                                 {"remedy", explained.remedy}};
    env_.reply(who, {0, text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
}

void request_router::look() {
    use_.pending.look();
    use_.orders.look();
    use_.files.look();
    for (const auto& [who, what] : std::exchange(early_, {})) {
        asked(who, what);
    }
}

void request_router::left(client_number who) {
    use_.pending.left(who);
    std::erase_if(early_, [who](const auto& each) { return each.first == who; });
    use_.resources.forget(who);
    use_.fence_peer.left(who);
    use_.files.left(who);
}

void request_router::problem(const std::string& what) {
    log_error(what);
}

} // namespace lockstep::daemon

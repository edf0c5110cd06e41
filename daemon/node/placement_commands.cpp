#include "daemon/node/placement_commands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/log.hpp"
#include "daemon/node/pacemaker_refusal.hpp"

namespace lockstep::daemon {

void placement_commands::promote(client_number who, local_resource& resource) {
    pending_.wait_for(who, [this, name = resource.name()] {
        const local_resource* const now = resources_.find(name);
        return now != nullptr && now->is_primary();
    });
    resource.promote(who);
}

void placement_commands::demote(client_number who, local_resource& resource) {
    pending_.wait_for(who, [this, name = resource.name()] {
        const local_resource* const now = resources_.find(name);
        return now == nullptr || now->is_free();
    });
    resource.demote(who);
}

// The arbiter would demote the node again, and its new generation would be a split brain.
void placement_commands::judge_force(client_number who, const local_resource& resource) {
    const auto* const record = resource.record();
    std::string refusal;
    if (record == nullptr || record->in_sync.empty() || resource.is_serving() ||
        resource.terms().two_primaries) {
        env_.reply(who, {});
        return;
    }
    if (record->primary && record->primary != env_.cluster.self &&
        arbiter_.book().members().contains(*record->primary)) {
        refusal = fmt::format("{0} is Primary of {1}, so lockstepd would demote this node again. "
                              "To move the resource, run lockstep evict {1}",
                              env_.cluster.name_of(*record->primary), resource.name());
    } else if (resource.is_mesh() ? record->primary && record->primary != env_.cluster.self &&
                                        resource.engine() && resource.engine()->lacks_quorum
                                  : !record->in_sync.contains(env_.cluster.self)) {
        refusal = fmt::format(
            "this node may lack acknowledged writes, so lockstepd would demote it again. To give "
            "them up, first run lockstep remove {0} and lockstep create {0} --in-sync {1}",
            resource.name(), env_.cluster.name_of(env_.cluster.self));
    }
    env_.reply(who, {refusal.empty() ? 0 : code_not_current, refusal});
}

void placement_commands::evict(client_number who, const std::string& resource,
                               std::optional<node_id> to) {
    const auto* const record = pending_.record_for(who, resource);
    if (record == nullptr) {
        return;
    }
    std::string others;
    for (const auto& [node, said] : resources_.node().reports.of(resource)) {
        const bool is_meant = to ? node == *to : node != record->primary;
        if (is_meant && node != record->primary && said.able && record->in_sync.contains(node)) {
            move(who, resource, node);
            return;
        }
        others += fmt::format("; {}: {}", env_.cluster.name_of(node),
                              node == record->primary           ? "is primary"
                              : !record->in_sync.contains(node) ? "not in sync"
                              : said.able            ? "eligible, but not the requested node"
                              : said.trouble.empty() ? "not eligible, or about to leave"
                                                     : said.trouble);
    }
    env_.refuse(who, fmt::format("no node can take resource {}{}", resource, others));
}

void placement_commands::move(client_number who, const std::string& resource, node_id to) {
    const auto done = [this, resource, to] {
        const auto* const record = arbiter_.book().committed_resource(resource);
        const auto& said_of = resources_.node().reports.of(resource);
        const auto place = said_of.find(to);
        return record != nullptr && record->primary == to && place != said_of.end() &&
               place->second.primary;
    };
    // Once it is in the record somebody else may want it elsewhere: they don't fight for it.
    auto propose = [this, resource, to, accepted = false]() mutable {
        const auto* const record = arbiter_.book().committed_resource(resource);
        accepted = accepted || (record != nullptr && record->preferred == to && record->moving);
        if (!accepted) {
            arbiter_.book().propose(resource, arbiter::move_to{to});
        }
    };
    const auto from = arbiter_.book().committed_resource(resource)->primary;
    pending_.change_record(who, resource, done, std::move(propose),
                           from ? cancelled_moves_on(*from, resource) : nullptr);
}

// Its resources go to others, or end; then the peers are left in good order: who outdates itself is
// neither missed nor fenced. Standby is a person's wish, and outlives this daemon; a node that
// leaves is about to be switched off, and is what it was before when it is back.
result<> placement_commands::set_leaving(verb how) {
    if (how == verb::standby || how == verb::online) {
        if (auto kept = env_.store.keep_standby(how == verb::standby); !kept) {
            return kept;
        }
    }
    if (how == verb::rejoin) {
        how = env_.store.standby().value_or(true) ? verb::standby : verb::online;
    }
    log_notice(how == verb::online ? "this node runs resources again"
                                   : "this node runs no resources from now on");
    resources_.leave(how == verb::online    ? departure::none
                     : how == verb::standby ? departure::standby
                                            : departure::leaves);
    supervisor_.publish();
    return {};
}

void placement_commands::set_leaving(client_number who, verb how) {
    if (const auto set = set_leaving(how); !set) {
        env_.refuse(who, set.error().text());
        return;
    }
    if (how == verb::online || how == verb::rejoin) {
        env_.reply(who, {});
        return;
    }
    pending_.wait_for(
        who,
        [this, how] { return how == verb::leave ? resources_.has_left() : resources_.is_free(); },
        [this] { return resources_.cancelled_moves(); });
}

bool placement_commands::can_order(client_number who, node_id node) {
    const bool is_online = arbiter_.book().members().contains(node);
    if (!is_online) {
        env_.refuse(who,
                    fmt::format("the daemon of {} is offline: start corosync and lockstepd there",
                                env_.cluster.name_of(node)));
    } else if (!group_.understands_supervision()) {
        env_.refuse(
            who,
            "an online node runs an older lockstepd, which lacks this command: upgrade it first");
    }
    return is_online && group_.understands_supervision();
}

void placement_commands::begin_maintenance(client_number who, const std::string& resource) {
    const auto* const record = pending_.record_for(who, resource);
    if (record == nullptr || !can_order(who, record->primary.value_or(env_.cluster.self))) {
        return;
    }
    const auto done = [this, resource] {
        const node_set& members = arbiter_.book().members();
        return !members.empty() && std::ranges::all_of(members, [&](node_id each) {
            const auto found = supervisor_.health().find(each);
            return found != supervisor_.health().end() &&
                   found->second.maintenance.contains(resource);
        });
    };
    pending_.change_record(who, resource, done, [this, resource] {
        if (arbiter_.book().committed_resource(resource)->held) {
            group_.send(supervision::maintenance_order{resource});
        } else {
            arbiter_.book().propose(resource, arbiter::set_held{true});
        }
    });
}

void placement_commands::order_standby(client_number who, node_id node, bool standby) {
    if (!can_order(who, node)) {
        return;
    }
    group_.send(supervision::standby_order{node, standby});
    pending_.wait_for(
        who,
        [this, node, standby] {
            const auto found = supervisor_.health().find(node);
            return found != supervisor_.health().end() && found->second.standby == standby &&
                   (!standby ||
                    std::ranges::none_of(
                        arbiter_.book().state().resources, [this, node](const auto& each) {
                            return each.second.primary == node &&
                                   !is_managed_by_pacemaker(resources_, supervisor_, each.first);
                        }));
        },
        standby ? cancelled_moves_on(node, {}) : nullptr);
}

std::function<std::string()> placement_commands::cancelled_moves_on(node_id node,
                                                                    const std::string& resource) {
    const auto cancellations = [this, node, resource] {
        std::map<std::string, std::string> found;
        const auto health = supervisor_.health().find(node);
        if (health == supervisor_.health().end()) {
            return found;
        }
        for (const supervision::fault& each : health->second.faults) {
            if (each.text.starts_with(move_cancelled_words) &&
                (resource.empty() || each.resource == resource)) {
                found[each.resource] = each.text;
            }
        }
        return found;
    };
    return [this, node, resource, cancellations, old = cancellations()] {
        const auto present = cancellations();
        std::string text;
        for (const auto& [name, record] : arbiter_.book().state().resources) {
            if (record.primary != node || is_managed_by_pacemaker(resources_, supervisor_, name) ||
                (!resource.empty() && name != resource)) {
                continue;
            }
            if (!present.contains(name) ||
                (old.contains(name) && old.at(name) == present.at(name))) {
                return std::string();
            }
            text += fmt::format("{}resource {} on {}: {}", text.empty() ? "" : "\n", name,
                                env_.cluster.name_of(node), present.at(name));
        }
        return text;
    };
}

} // namespace lockstep::daemon

#include "daemon/lockstepd/placement_commands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/log.hpp"
#include "daemon/lockstepd/move_preview.hpp"
#include "daemon/lockstepd/pacemaker_refusal.hpp"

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

node_namer placement_commands::namer() const {
    return [this](node_id node) { return env_.cluster.name_of(node); };
}

result<planned_eviction> placement_commands::eviction_of(const std::string& resource,
                                                         std::optional<node_id> to) const {
    return plan_eviction(resources_.node().plan.input(), resource, to, namer(), [&](node_id node) {
        const auto& trouble = resources_.node().reports.of(resource).at(node).trouble;
        return trouble ? trouble.text() : "not eligible, or about to leave";
    });
}

void placement_commands::evict(client_number who, const std::string& resource,
                               std::optional<node_id> to) {
    if (pending_.record_for(who, resource) == nullptr) {
        return;
    }
    auto planned = eviction_of(resource, to);
    if (!planned) {
        env_.refuse(who, planned.error().text());
        return;
    }
    planned->changes.push_back({resource, 0, planned->to});
    move(who, {{planned->recorded_for, planned->to}}, std::move(planned->changes));
}

void placement_commands::rebalance(client_number who) {
    const placement::cluster_input& now = resources_.node().plan.input();
    const auto moves = placement::plan_rebalance(now);
    move(who, moves, changes_by_moves(now, moves));
}

bool placement_commands::has_arrived(const std::string& resource, node_id node) const {
    const auto* const record = arbiter_.book().committed_resource(resource);
    const auto& reports = resources_.node().reports.of(resource);
    return record != nullptr && record->primary == node && reports.contains(node) &&
           reports.at(node).primary;
}

// Once a move is in the record, somebody else may want the resource elsewhere. It is therefore
// not proposed again.
void placement_commands::move(client_number who, const std::map<std::string, node_id>& moves,
                              std::vector<planned_change> changes) {
    std::vector<pending_requests::reason> cancellations;
    for (const auto& [resource, node] : moves) {
        if (const auto from = arbiter_.book().state().resources.at(resource).primary) {
            cancellations.push_back(cancelled_moves_on(*from, resource));
        }
    }
    const auto done = [this, changes = std::move(changes)] {
        return std::ranges::all_of(changes, [this](const planned_change& each) {
            return !each.to || has_arrived(each.resource, *each.to);
        });
    };
    std::map<std::string, std::function<void()>> proposals;
    for (const auto& [name, node] : moves) {
        proposals[name] = [this, resource = name, to = node, accepted = false]() mutable {
            const auto* const record = arbiter_.book().committed_resource(resource);
            accepted = accepted || (record != nullptr && record->preferred == to && record->moving);
            if (!accepted) {
                arbiter_.book().propose(resource, arbiter::move_to{to});
            }
        };
    }
    pending_.change_records(who, proposals, done, [cancellations] {
        std::string why;
        for (auto each = cancellations.begin(); why.empty() && each != cancellations.end();
             ++each) {
            why = (*each)();
        }
        return why;
    });
}

void placement_commands::preview(client_number who, const request& what,
                                 std::optional<node_id> node) {
    const placement::cluster_input& now = resources_.node().plan.input();
    move_preview made;
    if (what.what == verb::preview_standby) {
        made.node = node.value_or(env_.cluster.self);
        made.changes = changes_without(now, *made.node);
    } else if (what.what == verb::preview_rebalance) {
        if (!arbiter_.book().open()) {
            env_.refuse(who, "no majority of the voting nodes is online: see lockstep status");
            return;
        }
        made.changes = changes_by_moves(now, placement::plan_rebalance(now));
    } else if (const auto* const record = pending_.record_for(who, what.resource)) {
        const auto planned = eviction_of(what.resource, node);
        made = {record->primary, what.resource, planned ? planned->changes : made.changes,
                planned ? "" : planned.error().text()};
    } else {
        return;
    }
    env_.reply(who, {0, preview_text(made, resources_, supervisor_, namer())});
}

// Its resources go to others, or end; then the peers are left in good order: who outdates itself is
// neither missed nor fenced. Standby is a person's wish, and outlives this daemon; a node that
// leaves is about to be switched off, and is what it was before when it is back.
result<> placement_commands::set_leaving(verb how) {
    if (how == verb::standby || how == verb::online || how == verb::leave_for_reboot) {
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
        [this, how] { return how == verb::standby ? resources_.is_free() : resources_.has_left(); },
        [this] { return resources_.reasons_to_stay(); });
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
        std::map<std::string, supervision::fault> found;
        const auto health = supervisor_.health().find(node);
        if (health == supervisor_.health().end()) {
            return found;
        }
        for (const supervision::fault& each : health->second.faults) {
            if (each.cause == supervision::fault_cause::move_cancelled &&
                (resource.empty() || each.resource == resource)) {
                found[each.resource] = each;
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
                (old.contains(name) && old.at(name).serial == present.at(name).serial)) {
                return std::string();
            }
            text += fmt::format("{}resource {} on {}: {}", text.empty() ? "" : "\n", name,
                                env_.cluster.name_of(node), present.at(name).text);
        }
        return text;
    };
}

} // namespace lockstep::daemon

#include "daemon/core/placement_commands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"
#include "daemon/core/move_preview.hpp"
#include "daemon/core/pacemaker_refusal.hpp"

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
        node_.out.reply(who, {});
        return;
    }
    if (record->primary && record->primary != node_.cluster.self &&
        node_.arbiter.book().members().contains(*record->primary)) {
        refusal = fmt::format("{0} is Primary of {1}, so lockstepd would demote this node again. "
                              "To move the resource, run lockstep evict {1}",
                              node_.cluster.name_of(*record->primary), resource.name());
    } else if (resource.is_mesh() ? record->primary && record->primary != node_.cluster.self &&
                                        resource.engine() && resource.engine()->lacks_quorum
                                  : !record->in_sync.contains(node_.cluster.self)) {
        refusal = fmt::format(
            "this node may lack acknowledged writes, so lockstepd would demote it again. To give "
            "them up, first run lockstep remove {0} and lockstep create {0} --in-sync {1}",
            resource.name(), node_.cluster.name_of(node_.cluster.self));
    }
    node_.out.reply(who, {refusal.empty() ? 0 : code_not_current, refusal});
}

node_namer placement_commands::namer() const {
    return [this](node_id node) { return node_.cluster.name_of(node); };
}

result<planned_eviction> placement_commands::eviction_of(const std::string& resource,
                                                         std::optional<node_id> to) const {
    return plan_eviction(node_.plan.input(), resource, to, namer(), [&](node_id node) {
        const auto& trouble = node_.reports.of(resource).at(node).trouble;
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
        node_.out.refuse(who, planned.error().text());
        return;
    }
    planned->changes.push_back({resource, 0, planned->to});
    move(who, {{planned->recorded_for, planned->to}}, std::move(planned->changes));
}

void placement_commands::rebalance(client_number who) {
    const placement::cluster_input& now = node_.plan.input();
    const auto moves = placement::plan_rebalance(now);
    move(who, moves, changes_by_moves(now, moves));
}

bool placement_commands::has_arrived(const std::string& resource, node_id node) const {
    const auto* const record = node_.arbiter.book().committed_resource(resource);
    const auto& reports = node_.reports.of(resource);
    return record != nullptr && record->primary == node && reports.contains(node) &&
           reports.at(node).primary;
}

// A target that has failed gives the resource up, so the rest of the move would never arrive.
pending_requests::reason placement_commands::failure_on(node_id node, const std::string& resource) {
    const auto pause = [this, node, resource] {
        const auto& reports = node_.reports.of(resource);
        return reports.contains(node) ? reports.at(node).pause : 0;
    };
    return [this, node, resource, pause, before = pause()] {
        return pause() == 0 || pause() == before
                   ? std::string()
                   : fmt::format("the move of {} has failed: on {}, {}\n  -> lockstep status shows "
                                 "where it runs",
                                 resource, node_.cluster.name_of(node),
                                 node_.reports.of(resource).at(node).trouble.text());
    };
}

// Once a move is in the record, somebody else may want the resource elsewhere. It is therefore
// not proposed again.
void placement_commands::move(client_number who, const std::map<std::string, node_id>& moves,
                              std::vector<planned_change> changes) {
    std::vector<pending_requests::reason> cancellations;
    for (const auto& [resource, node] : moves) {
        if (const auto from = node_.arbiter.book().state().resources.at(resource).primary) {
            cancellations.push_back(cancelled_moves_on(*from, resource));
        }
    }
    for (const planned_change& each : changes) {
        if (each.to) {
            cancellations.push_back(failure_on(*each.to, each.resource));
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
            const auto* const record = node_.arbiter.book().committed_resource(resource);
            accepted = accepted || (record != nullptr && record->preferred == to && record->moving);
            if (!accepted) {
                node_.arbiter.book().propose(resource, arbiter::move_to{to});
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
    const placement::cluster_input& now = node_.plan.input();
    move_preview made;
    if (what.what == verb::preview_standby) {
        made.node = node.value_or(node_.cluster.self);
        made.changes = changes_without(now, *made.node);
    } else if (what.what == verb::preview_rebalance) {
        if (!node_.arbiter.book().open()) {
            node_.out.refuse(who, "no majority of the voting nodes is online: see lockstep status");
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
    node_.out.reply(who, {0, preview_text(made, resources_, health_, namer())});
}

// Its resources go to others, or end; then the peers are left in good order: who outdates itself is
// neither missed nor fenced. Standby is a person's wish, and outlives this daemon; a node that
// leaves is about to be switched off, and is what it was before when it is back.
void placement_commands::set_leaving(std::optional<client_number> who, verb how) {
    const bool is_standby = how == verb::standby || (how == verb::rejoin && is_standby_);
    const departure next = how == verb::leave || how == verb::leave_for_reboot ? departure::leaves
                           : is_standby                                        ? departure::standby
                                                                               : departure::none;
    if (how == verb::rejoin && who) {
        leave(std::nullopt, next);
        return node_.out.reply(*who, {});
    }
    if (how == verb::leave) {
        return leave(who, next);
    }
    using task = effects::run_task::kind;
    node_.out.run(is_standby ? task::store_standby : task::clear_standby, {},
                  [this, who, is_standby, next](const result<std::string>& stored) {
                      if (stored) {
                          is_standby_ = is_standby;
                          leave(who, next);
                      } else if (who) {
                          node_.out.refuse(*who, stored.error().text());
                      } else {
                          node_.out.problem(stored.error().text());
                      }
                  });
}

void placement_commands::leave(std::optional<client_number> who, departure how) {
    node_.out.note(how == departure::none ? "this node runs resources again"
                                          : "this node runs no resources from now on");
    resources_.leave(how);
    health_.publish();
    if (who && how == departure::none) {
        node_.out.reply(*who, {});
    } else if (who) {
        pending_.wait_for(
            *who,
            [this, how] {
                return how == departure::standby ? resources_.is_free() : resources_.has_left();
            },
            [this] { return resources_.reasons_to_stay(); });
    }
}

bool placement_commands::can_order(client_number who, node_id node) {
    const bool can_be_told = node_.arbiter.book().format() >= arbiter::codec_format_of_supervision;
    const bool is_online = node_.arbiter.book().members().contains(node);
    if (!is_online) {
        node_.out.refuse(
            who, fmt::format("the daemon of {} is offline: start corosync and lockstepd there",
                             node_.cluster.name_of(node)));
    } else if (!can_be_told) {
        node_.out.refuse(
            who,
            "an online node runs an older lockstepd, which lacks this command: upgrade it first");
    }
    return is_online && can_be_told;
}

void placement_commands::begin_maintenance(client_number who, const std::string& resource) {
    const auto* const record = pending_.record_for(who, resource);
    if (record == nullptr || !can_order(who, record->primary.value_or(node_.cluster.self))) {
        return;
    }
    const auto done = [this, resource] {
        const node_set& members = node_.arbiter.book().members();
        return !members.empty() && std::ranges::all_of(members, [&](node_id each) {
            const auto found = health_.reports().find(each);
            return found != health_.reports().end() && found->second.maintenance.contains(resource);
        });
    };
    pending_.change_record(who, resource, done, [this, resource] {
        if (node_.arbiter.book().committed_resource(resource)->held) {
            node_.send(supervision::maintenance_order{resource});
        } else {
            node_.arbiter.book().propose(resource, arbiter::set_held{true});
        }
    });
}

void placement_commands::order_standby(client_number who, node_id node, bool standby) {
    if (!can_order(who, node)) {
        return;
    }
    node_.send(supervision::standby_order{node, standby});
    pending_.wait_for(
        who,
        [this, node, standby] {
            const auto found = health_.reports().find(node);
            return found != health_.reports().end() && found->second.standby == standby &&
                   (!standby ||
                    std::ranges::none_of(
                        node_.arbiter.book().state().resources, [this, node](const auto& each) {
                            return each.second.primary == node &&
                                   !is_managed_by_pacemaker(resources_, health_, each.first);
                        }));
        },
        standby ? cancelled_moves_on(node, {}) : nullptr);
}

std::function<std::string()> placement_commands::cancelled_moves_on(node_id node,
                                                                    const std::string& resource) {
    const auto cancellations = [this, node, resource] {
        std::map<std::string, supervision::fault> found;
        const auto reported = health_.reports().find(node);
        if (reported == health_.reports().end()) {
            return found;
        }
        for (const supervision::fault& each : reported->second.faults) {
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
        for (const auto& [name, record] : node_.arbiter.book().state().resources) {
            if (record.primary != node || is_managed_by_pacemaker(resources_, health_, name) ||
                (!resource.empty() && name != resource)) {
                continue;
            }
            if (!present.contains(name) ||
                (old.contains(name) && old.at(name).serial == present.at(name).serial)) {
                return std::string();
            }
            text += fmt::format("{}resource {} on {}: {}", text.empty() ? "" : "\n", name,
                                node_.cluster.name_of(node), present.at(name).text);
        }
        return text;
    };
}

} // namespace lockstep::daemon

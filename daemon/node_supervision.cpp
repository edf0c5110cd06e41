// The daemon's side of supervision: its messages, maintenance, the standby of other nodes, and the
// history of failovers.
#include <algorithm>

#include <fmt/format.h>

#include "daemon/log.hpp"
#include "daemon/node_daemon.hpp"

namespace lockstep::daemon {

constexpr std::size_t history_max = 100;

void node_daemon::start_supervision() {
    const auto notes = store_.notes().and_then([](const std::string& text) {
        return text.empty() ? supervision::kept_notes{} : supervision::decode_notes(text);
    });
    if (!notes) {
        log_error("the history and the maintenance marks are lost: " + notes.error().text());
    }
    notes_ = notes.value_or(supervision::kept_notes{});
    responsive_ = std::make_unique<supervision::responsive_group>(
        cluster_.self, corosync_stall_limit(),
        supervision::responsive_group::hooks{
            [this](const auto& what) { send(what); },
            [this](const node_set& members) { members_changed(members); }});
    const auto fence_handler_waits = [this](const std::string& resource) {
        return std::ranges::any_of(fencing_,
                                   [&](const auto& each) { return each.second == resource; });
    };
    const auto fence_if_possible = [this](node_id node) {
        const bool has_device = fencer_->has_device(node);
        log_error(fmt::format("node {} cannot stop its services, {}", cluster_.name_of(node),
                              has_device ? "so it will be fenced"
                                         : "and has no fencing device: reset it"));
        if (has_device && !fencing_nodes_.contains(node) && !arbiter_->is_off(node)) {
            fence(node);
        }
    };
    supervisor_ = std::make_unique<node_supervisor>(
        loop_, node_supervisor::parts{
                   cluster_, *resources_, *responsive_, notes_.maintenance, watchdog_,
                   unknown_hosts_, store_.path(), settings_.drbdadm, settings_.config_file,
                   [this](const auto& what) { return send_if_understood(what); },
                   fence_handler_waits, fence_if_possible, [this] { reload(); },
                   [this]() -> fencing::fencer& { return *fencer_; },
                   [this] { return group_ != nullptr ? group_->corosync_pid() : 0; }});
}

arbiter::instant node_daemon::corosync_stall_limit() const {
    return static_cast<arbiter::instant>(std::chrono::nanoseconds(2 * cluster_.detection).count());
}

void node_daemon::send(const supervision::message& what) {
    defer([this, text = supervision::encode(what)] {
        group_->broadcast(std::as_bytes(std::span(text)));
    });
}

bool node_daemon::group_supervises() const {
    return arbiter_->book().format() >= arbiter::codec_format_of_supervision;
}

bool node_daemon::send_if_understood(const supervision::message& what) {
    if (group_supervises()) {
        send(what);
    }
    return group_supervises();
}

void node_daemon::supervision_delivered(node_id from, const supervision::message& what) {
    responsive_->received(from, what);
    if (const auto* const health = std::get_if<supervision::node_health>(&what)) {
        supervisor_->received(from, *health);
        for (const std::string& each : health->maintenance) {
            follow_maintenance(each);
        }
    } else if (const auto* const done = std::get_if<supervision::failover>(&what);
               done != nullptr && from != cluster_.self) {
        note_failover(*done);
    } else if (const auto* const order = std::get_if<supervision::standby_order>(&what);
               order != nullptr && order->node == cluster_.self) {
        if (const auto set = set_leaving(order->standby ? verb::standby : verb::online); !set) {
            log_error(set.error().text());
        }
    } else if (const auto* const begun = std::get_if<supervision::maintenance_order>(&what)) {
        set_maintenance(begun->resource, true);
    }
}

void node_daemon::save_notes() {
    if (const auto kept = store_.keep_notes(supervision::encode(notes_)); !kept) {
        log_error(kept.error().text());
    }
}

void node_daemon::note_failover(const supervision::failover& done) {
    notes_.history.push_back(done);
    if (notes_.history.size() > history_max) {
        notes_.history.pop_front();
    }
    save_notes_.set(std::chrono::milliseconds(500)); // many resources fail over together
}

void node_daemon::time_failovers() {
    for (const auto& [name, resource] : resources_->all()) {
        auto done = failovers_[name].observe(
            *resource, resources_->node(), [this](node_id node) { return cluster_.name_of(node); });
        if (done) {
            done->time_ms =
                std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
            note_failover(*done);
            send_if_understood(*done);
        }
    }
}

void node_daemon::set_maintenance(const std::string& resource, bool is_on) {
    if (is_on ? notes_.maintenance.insert(resource).second
              : notes_.maintenance.erase(resource) != 0) {
        log_notice(fmt::format("resource {}: maintenance {}", resource, is_on ? "begins" : "ends"));
        save_notes();
        supervisor_->publish();
    }
}

// A node that was offline has missed the order.
void node_daemon::follow_maintenance(const std::string& resource) {
    const auto* const record = arbiter_->book().committed_resource(resource);
    if (record == nullptr) {
        return;
    }
    const auto has_order = [&](const auto& each) {
        return arbiter_->book().members().contains(each.first) &&
               record->primary.value_or(each.first) == each.first &&
               each.second.maintenance.contains(resource);
    };
    if (!record->held || record->removed) {
        set_maintenance(resource, false);
    } else if (std::ranges::any_of(supervisor_->health(), has_order)) {
        set_maintenance(resource, true);
    }
}

bool node_daemon::can_order(client_number who, node_id node) {
    const bool is_online = arbiter_->book().members().contains(node);
    if (!is_online) {
        refuse(who, fmt::format("the daemon of {} is offline: start corosync and lockstepd there",
                                cluster_.name_of(node)));
    } else if (!group_supervises()) {
        refuse(
            who,
            "an online node runs an older lockstepd, which lacks this command: upgrade it first");
    }
    return is_online && group_supervises();
}

void node_daemon::begin_maintenance(client_number who, const std::string& resource) {
    const auto* const record = record_for(who, resource);
    if (record == nullptr || !can_order(who, record->primary.value_or(cluster_.self))) {
        return;
    }
    const auto done = [this, resource] {
        const node_set& members = arbiter_->book().members();
        return !members.empty() && std::ranges::all_of(members, [&](node_id each) {
            const auto found = supervisor_->health().find(each);
            return found != supervisor_->health().end() &&
                   found->second.maintenance.contains(resource);
        });
    };
    change_record(who, resource, done, [this, resource] {
        if (arbiter_->book().committed_resource(resource)->held) {
            send_if_understood(supervision::maintenance_order{resource});
        } else {
            arbiter_->book().propose(resource, arbiter::set_held{true});
        }
    });
}

void node_daemon::order_standby(client_number who, node_id node, bool standby) {
    if (!can_order(who, node)) {
        return;
    }
    send(supervision::standby_order{node, standby});
    wait_for(
        who,
        [this, node, standby] {
            const auto found = supervisor_->health().find(node);
            return found != supervisor_->health().end() && found->second.standby == standby &&
                   (!standby || std::ranges::none_of(arbiter_->book().state().resources,
                                                     [node](const auto& each) {
                                                         return each.second.primary == node;
                                                     }));
        },
        standby ? cancelled_moves_on(node, {}) : nullptr);
}

std::function<std::string()> node_daemon::cancelled_moves_on(node_id node,
                                                             const std::string& resource) {
    const auto cancellations = [this, node, resource] {
        std::map<std::string, std::string> found;
        const auto health = supervisor_->health().find(node);
        if (health == supervisor_->health().end()) {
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
        for (const auto& [name, record] : arbiter_->book().state().resources) {
            if (record.primary != node || (!resource.empty() && name != resource)) {
                continue;
            }
            if (!present.contains(name) ||
                (old.contains(name) && old.at(name) == present.at(name))) {
                return std::string();
            }
            text += fmt::format("{}resource {} on {}: {}", text.empty() ? "" : "\n", name,
                                cluster_.name_of(node), present.at(name));
        }
        return text;
    };
}

} // namespace lockstep::daemon

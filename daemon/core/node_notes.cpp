#include "daemon/core/node_notes.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

constexpr std::size_t history_max = 100;

node_notes::node_notes(node_situation& node, const local_resources& resources,
                       supervision::kept_notes kept)
    : node_(node), resources_(resources), notes_(std::move(kept)) {
    node_.doubts = notes_.doubts;
}

// A new resource must not inherit the doubt about a removed one of its name.
void node_notes::keep_doubts() {
    std::erase_if(node_.doubts, [this](const auto& each) {
        return !resources_.all().contains(each.first) && node_.last_record(each.first) == nullptr;
    });
    if (std::exchange(notes_.doubts, node_.doubts) != node_.doubts) {
        save();
    }
}

void node_notes::save() {
    save_at_ = arbiter::never;
    node_.out.add(effects::store_notes{notes_});
}

void node_notes::note_failover(const supervision::failover& done) {
    notes_.history.push_back(done);
    if (notes_.history.size() > history_max) {
        notes_.history.pop_front();
    }
    save_at_ =
        node_.out.now() + 500 * supervision::millisecond; // many resources fail over together
}

std::vector<supervision::failover> node_notes::time_failovers(const cluster_health& health,
                                                              std::int64_t unix_ms) {
    std::vector<supervision::failover> ended;
    for (const auto& [name, resource] : resources_.all()) {
        const auto* const outlook = resource->is_pacemakers() ? health.outlook_of(name) : nullptr;
        const bool awaits_pacemaker = outlook != nullptr && outlook->pacemaker &&
                                      !outlook->pacemaker->clone.empty() &&
                                      outlook->pacemaker->runs_on != node_.name;
        auto done = failovers_[name].observe(*resource, node_, awaits_pacemaker);
        if (done) {
            done->time_ms = unix_ms;
            note_failover(*done);
            node_.send(*done);
            ended.push_back(*std::move(done));
        }
    }
    return ended;
}

bool node_notes::set_maintenance(const std::string& resource, bool is_on) {
    if (is_on ? notes_.maintenance.insert(resource).second
              : notes_.maintenance.erase(resource) != 0) {
        node_.out.note(
            fmt::format("resource {}: maintenance {}", resource, is_on ? "begins" : "ends"));
        save();
        return true;
    }
    return false;
}

// A node that was offline has missed the order.
bool node_notes::follow_maintenance(const std::string& resource,
                                    const std::map<node_id, supervision::node_health>& health) {
    const auto* const record = node_.arbiter.book().committed_resource(resource);
    if (record == nullptr) {
        return false;
    }
    const auto has_order = [&](const auto& each) {
        return node_.arbiter.book().members().contains(each.first) &&
               record->primary.value_or(each.first) == each.first &&
               each.second.maintenance.contains(resource);
    };
    if (!record->held || record->removed) {
        return set_maintenance(resource, false);
    }
    return std::ranges::any_of(health, has_order) && set_maintenance(resource, true);
}

} // namespace lockstep::daemon

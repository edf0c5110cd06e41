#include "daemon/lockstepd/node_notes.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "daemon/lockstepd/log.hpp"

namespace lockstep::daemon {

constexpr std::size_t history_max = 100;

node_notes::node_notes(const node_environment& env, local_resources& resources, group_link& group)
    : env_(env), arbiter_(resources.node().arbiter), resources_(resources), group_(group),
      save_notes_(env.loop, [this] { save_notes(); }) {
    const auto notes = env_.store.notes().and_then([](const std::string& text) {
        return text.empty() ? supervision::kept_notes{} : supervision::decode_notes(text);
    });
    if (!notes) {
        log_error("the history and the maintenance marks are lost: " + notes.error().text());
    }
    notes_ = notes.value_or(supervision::kept_notes{});
    resources_.set_doubts(notes_.doubts);
}

// A new resource must not inherit the doubt about a removed one of its name.
void node_notes::keep_doubts() {
    service_doubts doubts = resources_.node().doubts;
    std::erase_if(doubts, [this](const auto& each) {
        return !resources_.all().contains(each.first) &&
               resources_.node().last_record(each.first) == nullptr;
    });
    if (doubts != notes_.doubts) {
        notes_.doubts = doubts;
        save_notes_.set({});
    }
    resources_.set_doubts(std::move(doubts));
}

void node_notes::save_notes() {
    if (const auto kept = env_.store.keep_notes(supervision::encode(notes_)); !kept) {
        log_error(kept.error().text());
    }
}

void node_notes::note_failover(const supervision::failover& done) {
    notes_.history.push_back(done);
    if (notes_.history.size() > history_max) {
        notes_.history.pop_front();
    }
    save_notes_.set(std::chrono::milliseconds(500)); // many resources fail over together
}

std::vector<supervision::failover> node_notes::time_failovers(const node_supervisor& supervisor) {
    std::vector<supervision::failover> ended;
    for (const auto& [name, resource] : resources_.all()) {
        const auto* const outlook =
            resource->is_pacemakers() ? supervisor.outlook_of(name) : nullptr;
        const bool awaits_pacemaker = outlook != nullptr && outlook->pacemaker &&
                                      !outlook->pacemaker->clone.empty() &&
                                      outlook->pacemaker->runs_on != env_.own_name();
        auto done =
            failovers_[name].observe(*resource, resources_.node(), awaits_pacemaker,
                                     [this](node_id node) { return env_.cluster.name_of(node); });
        if (done) {
            done->time_ms =
                std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
            note_failover(*done);
            group_.send(*done);
            ended.push_back(*std::move(done));
        }
    }
    return ended;
}

bool node_notes::set_maintenance(const std::string& resource, bool is_on) {
    if (is_on ? notes_.maintenance.insert(resource).second
              : notes_.maintenance.erase(resource) != 0) {
        log_notice(fmt::format("resource {}: maintenance {}", resource, is_on ? "begins" : "ends"));
        save_notes();
        return true;
    }
    return false;
}

// A node that was offline has missed the order.
bool node_notes::follow_maintenance(const std::string& resource,
                                    const std::map<node_id, supervision::node_health>& health) {
    const auto* const record = arbiter_.book().committed_resource(resource);
    if (record == nullptr) {
        return false;
    }
    const auto has_order = [&](const auto& each) {
        return arbiter_.book().members().contains(each.first) &&
               record->primary.value_or(each.first) == each.first &&
               each.second.maintenance.contains(resource);
    };
    if (!record->held || record->removed) {
        return set_maintenance(resource, false);
    }
    return std::ranges::any_of(health, has_order) && set_maintenance(resource, true);
}

} // namespace lockstep::daemon

#include "daemon/resource/local_resources.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/resource/resource_report.hpp"
#include "daemon/resource/restored_faults.hpp"

namespace lockstep::daemon {

using arbiter::instant;

// --- which there are ---

void local_resources::serve(resource_terms terms) {
    const std::string name = terms.arbitration.name;
    if (const auto found = all_.find(name); found != all_.end()) {
        found->second->configure(std::move(terms));
    } else {
        all_.emplace(name, std::make_unique<local_resource>(node_, std::move(terms)));
    }
}

void local_resources::serve_only(const std::set<std::string>& names) {
    std::erase_if(all_, [&](const auto& each) {
        const bool is_gone = !names.contains(each.first);
        if (is_gone) {
            node_.arbiter.serve_no_more(each.first);
            told_.erase(each.first);
            told_all_ = false; // only a full report takes its entry from the other daemons
        }
        return is_gone;
    });
}

local_resource* local_resources::find(const std::string& name) {
    const auto found = all_.find(name);
    return found != all_.end() ? found->second.get() : nullptr;
}

// --- what happens ---

void local_resources::engine(const std::string& resource, const arbiter::engine_facts& now) {
    if (local_resource* const local = find(resource)) {
        local->engine(now);
    }
}

void local_resources::engines_listed() {
    for (const auto& [name, resource] : all_) {
        if (!resource->engine()) {
            resource->engine({});
        }
    }
}

void local_resources::committed(const std::string& resource) {
    if (resource == arbiter::configuration_record) {
        look();
    } else if (local_resource* const local = find(resource)) {
        local->look();
    }
    node_.relations.look_at_cancelled();
    follow_plan();
}

// The record or the report of one resource may change the decision about another.
void local_resources::follow_plan() {
    for (const std::string& each : node_.plan.take_changes()) {
        if (local_resource* const local = find(each)) {
            local->look();
        }
    }
}

void local_resources::configured(const node_set& members) {
    node_.reports.configured(members);
    told_all_ = false;
}

void local_resources::received(node_id from, const arbiter::report& what) {
    const bool was_complete = node_.reports.complete();
    node_.reports.received(from, what);
    if (what.is_all || !was_complete) {
        look();
        return;
    }
    for (const arbiter::report::entry& each : what.resources) {
        committed(each.resource);
    }
    node_.out.changed();
}

// A node that only waits to use the quorum device's vote is not replaced unless it is fenced.
static bool counts_on_majority(const arbiter::ledger& book) {
    return book.open() || book.device().waits_until() != arbiter::never;
}

void local_resources::majority_may_differ() {
    const arbiter::ledger& book = node_.arbiter.book();
    if (book.open() != had_majority_ ||
        counts_on_majority(book) == node_.majority_lost.has_value()) {
        look();
    }
}

// A node that corosync has lost is dead, or cut off from corosync only. The engines know as soon as
// they ask, and nobody takes over from a Primary that is alive: they ask now, not after ping-int.
void local_resources::lost(const node_set& nodes) {
    for (const auto& [name, resource] : all_) {
        if (resource->engine() && resource->engine()->connected &&
            resource->terms().has_peer_among(nodes)) {
            node_.out.run(name, arbiter::engine_command::check_peer,
                          [](const arbiter::command_end&) {});
        }
    }
}

void local_resources::timer() {
    instant next = arbiter::never;
    for (const auto& [name, resource] : all_) {
        if (resource->wakes() <= node_.out.now()) {
            resource->timer();
        }
        next = std::min(next, resource->wakes());
    }
    if (next != arbiter::never) {
        node_.out.wake_resources_at(next);
    }
}

void local_resources::look() {
    had_majority_ = node_.arbiter.book().open();
    if (counts_on_majority(node_.arbiter.book())) {
        node_.majority_lost.reset();
    } else if (!node_.majority_lost) {
        node_.majority_lost = node_.out.now();
    }
    for (const auto& [name, resource] : all_) {
        resource->look();
    }
    follow_plan();
    node_.out.changed();
}

void local_resources::begin_shutdown() {
    node_.is_shutting_down = true;
    look();
}

void local_resources::leave(departure how) {
    node_.leaving = how;
    node_.is_shutting_down &= how == departure::leaves;
    for (const auto& [name, resource] : all_) {
        if (how == departure::leaves) {
            resource->depart();
        } else {
            resource->stay();
        }
    }
    look();
}

void local_resources::end_pauses_of_group(const std::string& resource) {
    const std::string group = node_.plan.of(resource).group;
    for (const auto& [name, each] : all_) {
        if (name == resource || (!group.empty() && each->decision().group == group)) {
            each->end_pause();
        }
    }
}

void local_resources::forget(client_number who) {
    for (const auto& [name, resource] : all_) {
        resource->forget(who);
    }
}

// --- what is known ---

bool local_resources::is_free() const {
    return std::ranges::all_of(all_, [](const auto& each) {
        return each.second->is_pacemakers() || each.second->is_free();
    });
}

bool local_resources::has_left() const {
    return std::ranges::all_of(all_, [](const auto& each) {
        return each.second->is_pacemakers() || each.second->has_left();
    });
}

std::string local_resources::reasons_to_stay() const {
    std::string all;
    for (const auto& [name, resource] : all_) {
        if (const std::string why = reason_to_stay(*resource, node_); !why.empty()) {
            all += fmt::format("{}resource {}: {}", all.empty() ? "" : "\n", name, why);
        } else if (!resource->is_pacemakers() &&
                   (node_.leaving == departure::leaves ? !resource->has_left()
                                                       : !resource->is_free())) {
            return {};
        }
    }
    return all;
}

bool local_resources::is_serving() const {
    return std::ranges::any_of(all_, [](const auto& each) { return each.second->is_serving(); });
}

// Pacemaker runs nothing without corosync's quorum, whoever was fenced.
bool local_resources::would_fence() const {
    return !node_.cluster.quorum.device.empty() && node_.leaving != departure::leaves &&
           std::ranges::any_of(all_, [](const auto& each) {
               return each.second->is_automatic() &&
                      each.second->terms().arbitration.fencing_device;
           });
}

std::optional<arbiter::report> local_resources::news() {
    arbiter::report what;
    what.is_all = !std::exchange(told_all_, true);
    for (const auto& [name, resource] : all_) {
        if (!resource->engine()) {
            continue; // nobody knows yet: the others would take it for one that can't go on
        }
        const arbiter::report::entry now_is = report_of(*resource, node_);
        arbiter::report::entry& before = told_[name];
        if (what.is_all || before != now_is) {
            before = now_is;
            what.resources.push_back(now_is);
        }
    }
    return what.is_all || !what.resources.empty() ? std::optional(std::move(what)) : std::nullopt;
}

known_of_resource local_resources::known_of(const std::string& resource) const {
    const arbiter::ledger& book = node_.arbiter.book();
    known_of_resource known(book.members(), node_.reports.of(resource));
    known.self = node_.self;
    known.record = book.committed_resource(resource);
    known.cluster = &book.state().cluster;
    known.has_majority = book.open();
    const auto recorded = book.state().resources.find(resource);
    known.is_recorded = recorded != book.state().resources.end() && !recorded->second.removed;
    known.name_of = [this](node_id node) { return node_.cluster.name_of(node); };
    known.quorum_device = node_.cluster.quorum.device_host;
    for (const auto& [node, fault] : distrusted_votes(node_)) {
        known.distrusted_vote = node_.cluster.name_of(node) + ": " + fault.text;
        known.remedy_for_vote = fault.remedy;
    }
    const auto found = all_.find(resource);
    const auto* const served = std::as_const(node_.arbiter).resource(resource);
    if (found != all_.end() && served != nullptr) {
        const local_resource& local = *found->second;
        known.has_replica = true;
        known.waits_for =
            served->is_promoting() ? arbiter::pair_arbiter::reason::promotion : served->waits_for();
        known.is_primary = local.is_primary();
        known.by = local.terms().policy.by;
        known.protects = local.terms().protects;
        known.two_primaries = local.terms().two_primaries;
        known.decision = local.decision();
        known.awaited = local.is_primary() && !local.runs() ? local.awaited() : "";
        known.is_excluded = local.is_excluded();
        known.is_behind = node_.is_behind();
        known.trouble = local.trouble().text_of_cause();
        known.engine = local.engine().value_or(arbiter::engine_facts{});
    }
    return known;
}

} // namespace lockstep::daemon

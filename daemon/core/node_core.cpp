#include "daemon/core/node_core.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

node_core::node_core(core_start from)
    : node_(std::move(from.cluster), from.ledger, from.seed, *this),
      notes_(node_, resources_, std::move(from.notes)),
      versions_(node_, resources_, from.files_installed),
      requests_(node_, resources_, health_, std::move(from.files), from.is_standby) {
    node_.majority_lost = from.now;
    node_.leaving = from.is_standby ? departure::standby : departure::none;
}

std::vector<effect> node_core::handle(const event& what, arbiter::instant now,
                                      std::int64_t unix_ms) {
    node_.out.begin_event(now);
    unix_ms_ = unix_ms;
    std::visit([this](const auto& each) { take(each); }, what);
    for (; !after_arbiter_.empty(); after_arbiter_.pop_front()) {
        after_arbiter_.front()();
    }
    // Each pass visits all resources, so with many of them it takes more changes at once.
    if (node_.out.take_change()) {
        const arbiter::instant delay = resources_.all().size() / 100 * 5 * supervision::millisecond;
        pass_on_at_ = std::min(pass_on_at_, now + delay);
    }
    const arbiter::instant next =
        std::min({arbiter_due_, store_again_at_, pass_on_at_, notes_.save_due(),
                  versions_.retry_due(), node_.out.resources_wake()});
    if (std::exchange(timer_, next) != next) {
        node_.out.add(effects::set_timer{next});
    }
    return node_.out.take_effects();
}

void node_core::take(const events::timer_expired& /*what*/) {
    timer_ = arbiter::never;
    if (take_if_due(arbiter_due_, now())) {
        node_.arbiter.timer();
        resources_.majority_may_differ();
    }
    if (take_if_due(store_again_at_, now())) {
        node_.arbiter.retry();
    }
    if (node_.out.resources_wake() <= now()) {
        node_.out.clear_wake();
        resources_.timer();
    }
    if (notes_.save_due() <= now()) {
        notes_.save();
    }
    versions_.look();
    if (take_if_due(pass_on_at_, now())) {
        pass_on_changes();
    }
}

void node_core::pass_on_changes() {
    // A report in the oldest format would lack the rules of the placement.
    if (const auto news = book().knows_format() ? resources_.news() : std::nullopt) {
        broadcast(*news);
    }
    if (const bool claims = resources_.would_fence(); claims != book().device().claims_fencing()) {
        node_.arbiter.claim_fencing(claims);
    }
    health_.tell_new_group();
    notes_.keep_doubts();
    node_.out.add(effects::state_changed{notes_.time_failovers(health_, unix_ms_)});
    versions_.look();
    requests_.look();
}

// --- the configuration ---

void node_core::take(const events::configured& what) {
    std::set<std::string> names = what.kept;
    for (const resource_terms& each : what.resources) {
        names.insert(each.arbitration.name);
        resources_.serve(each);
    }
    resources_.serve_only(names);
    resources_.look();
    health_.publish();
}

void node_core::take(const events::cluster_configured& what) {
    node_.cluster = what.cluster;
    node_.old_daemons.erase_if(
        [this](node_id each) { return node_.cluster.find(each) == nullptr; });
}

// --- the cluster ---

void node_core::take(const events::members_changed& what) {
    health_.members_changed(what.members);
    resources_.configured(what.members);
    what.members.empty() ? node_.arbiter.alone() : node_.arbiter.configured(what.members);
    requests_.members_changed(what.members);
    resources_.look();
}

void node_core::take(const events::message_received& what) {
    if (what.from != node_.self && last_heartbeat_ != 0) {
        node_.arbiter.book().was_in_contact(last_heartbeat_);
    }
    std::visit([&](const auto& each) { received(what.from, each); }, what.what);
}

void node_core::received(node_id from, const arbiter::message& what) {
    if (const auto* const report = std::get_if<arbiter::report>(&what)) {
        resources_.received(from, *report);
        return;
    }
    node_.arbiter.delivered(from, what);
    if (const auto* const first = std::get_if<arbiter::present>(&what)) {
        node_.old_daemons.erase(from);
        if (first->newest < arbiter::codec_format_of_two_nodes) {
            node_.old_daemons.insert(from);
        }
    }
    resources_.majority_may_differ();
    if (requests_.has_waiting() || std::holds_alternative<arbiter::present>(what)) {
        node_.out.changed();
    }
}

void node_core::received(node_id from, const supervision::message& what) {
    if (const auto* const health = std::get_if<supervision::node_health>(&what)) {
        health_.received(from, *health);
        for (const std::string& each : health->maintenance) {
            follow_maintenance(each);
        }
    } else if (const auto* const beat = std::get_if<supervision::heartbeat>(&what)) {
        last_heartbeat_ = from == node_.self ? beat->sent : last_heartbeat_;
    } else if (const auto* const done = std::get_if<supervision::failover>(&what);
               done != nullptr && from != node_.self) {
        notes_.note_failover(*done);
    } else if (const auto* const begun = std::get_if<supervision::maintenance_order>(&what);
               begun != nullptr && notes_.set_maintenance(begun->resource, true)) {
        health_.publish();
    } else {
        requests_.received(what);
    }
}

// Without encryption anybody on the network could send files and commands for root.
void node_core::received(node_id from, const apply::message& what) {
    if (node_.cluster.is_encrypted) {
        versions_.received(what);
        requests_.received(from, what);
    }
}

void node_core::follow_maintenance(const std::string& resource) {
    if (notes_.follow_maintenance(resource, health_.reports())) {
        health_.publish();
    }
}

void node_core::take(const events::corosync_changed& what) {
    node_set lost = what.nodes.empty() ? node_set{} : std::exchange(last_in_corosync_, what.nodes);
    lost.erase_if([&what](node_id each) { return what.nodes.contains(each); });
    health_.corosync_changed(what);
    node_.arbiter.corosync_counted(what.is_quorate, what.nodes.size() == 1);
    resources_.lost(lost);
    resources_.majority_may_differ();
}

void node_core::take(const events::device_connected& what) {
    node_.arbiter.device_connected(
        corosync::why_device_is_ignored(node_.cluster).empty() ? what.connection : 0);
    resources_.majority_may_differ();
}

void node_core::take(const events::link_reported& what) {
    const std::chrono::nanoseconds join_time = node_.cluster.detection;
    node_.arbiter.network_changed(what.has_carrier,
                                  static_cast<arbiter::instant>(join_time.count()));
}

void node_core::take(const events::fenceable_changed& what) {
    node_.fenceable = what.nodes;
    for (const auto& [name, resource] : resources_.all()) {
        resource->configure_devices(what.nodes);
    }
}

void node_core::take(const events::node_fenced& what) {
    if (what.was_asked) {
        requests_.fencing.ended(what.node, what.is_off, what.text);
    } else {
        node_.arbiter.fenced(what.node, what.is_off);
    }
    resources_.look();
}

// --- this node ---

void node_core::take(const events::services_reported& what) {
    if (local_resource* const resource = resources_.find(what.resource)) {
        resource->services_reported(what.facts, what.has_ended);
    }
}

void node_core::take(const events::probed& what) {
    health_.probed(what);
    requests_.fencing.fence_stuck_nodes(health_.reports());
}

void node_core::take(const events::request_received& what) {
    what.what.what == verb::reload ? versions_.reload(what.who)
                                   : requests_.asked(what.who, what.what);
}

void node_core::take(const events::ledger_stored& what) {
    if (what.is_durable) {
        node_.arbiter.stored();
    } else {
        store_again_at_ = now() + supervision::second;
        node_.arbiter.store_failed();
    }
}

// --- what the arbiter asks for ---

void node_core::broadcast(const arbiter::message& what) {
    node_.out.add(effects::send{what, book().format()});
}

// As the group writes: an earlier version can take over as long as there is one in the group.
void node_core::store(const arbiter::ledger_state& state) {
    node_.out.add(effects::store_ledger{state, arbiter::state_format(book().format())});
}

void node_core::committed(const std::string& resource) {
    if (const auto* const record = book().committed_resource(resource);
        record != nullptr && !resource.starts_with('/')) {
        std::string in_sync;
        for (const node_id each : record->in_sync) {
            in_sync += " " + name_of(each);
        }
        node_.out.note(fmt::format(
            "resource {}: version {}.{}: primary {}, in sync{}{}{}", resource, record->at.view,
            record->at.counter, record->primary ? name_of(*record->primary) : "none",
            in_sync.empty() ? " none" : in_sync, record->held ? ", held" : "",
            record->moving ? ", to be moved" : ""));
    }
    node_.out.changed();
    after_arbiter_.emplace_back([this, resource] {
        follow_maintenance(resource);
        resources_.committed(resource);
        requests_.look();
    });
}

void node_core::cluster_committed() {
    after_arbiter_.emplace_back([this] { requests_.look(); });
}

void node_core::command(const std::string& resource, arbiter::engine_command what) {
    node_.out.changed();
    after_arbiter_.emplace_back([this, resource, what] {
        if (local_resource* const local = resources_.find(resource)) {
            local->driver().obey(what);
        }
    });
}

void node_core::answer(const std::string& resource, std::uint64_t request,
                       arbiter::fence_answer with) {
    requests_.fence_peer.answer(resource, request, with);
}

void node_core::keep_dropped(const std::string& resource, bool dropped) {
    node_.out.add(effects::store_dropped_link{resource, dropped});
}

} // namespace lockstep::daemon

#include "daemon/core/cluster_health.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/core/cluster_faults.hpp"
#include "daemon/services/steps/address_guard.hpp"

namespace lockstep::daemon {

namespace {

using supervision::node_health;

// By then a lost node or a hung engine is known, if that is why a connection has ended.
constexpr arbiter::instant link_blamed_after = 6 * supervision::second;
constexpr arbiter::instant cluster_starts_within = 60 * supervision::second;

bool has_only_leased_addresses(const local_resource& resource) {
    return std::ranges::all_of(
        resource.terms().policy.services, [](const services::service_step& each) {
            return !each.after_settling || (each.address && services::has_lease(*each.address));
        });
}

void add_placement_warnings(const local_resource& resource, const cluster_placement& plan,
                            std::vector<supervision::fault>& into) {
    constexpr auto degraded = supervision::severity::degraded;
    if (!resource.is_serving()) {
        return;
    }
    if (const planned_move* const move = resource.cancelled_move()) {
        into.push_back({"service",
                        resource.name(),
                        move->cancellation(),
                        "Correct the cause, then repeat lockstep evict or standby",
                        degraded,
                        {},
                        supervision::fault_cause::move_cancelled,
                        move->cancellations()});
    }
    if (const std::string& rival = resource.decision().shares_node; !rival.empty()) {
        into.push_back(
            {"configuration", resource.name(),
             fmt::format("it runs on one node with {}, although they are to be apart", rival),
             "One of them moves as soon as another node can run it", degraded});
    }
    const resource_policy& policy = resource.terms().policy;
    if (!plan.follows_relations() &&
        (policy.is_spread || policy.with.size() + policy.apart.size() + policy.after.size() > 0)) {
        into.push_back({"configuration", resource.name(),
                        "its relations and placement have no effect beside an older lockstepd",
                        "Upgrade all nodes to 0.3.0 or later", degraded});
    }
}

void log_changes(const node_health& before, const node_health& after, outbox& out) {
    std::map<std::string_view, std::vector<supervision::fault>> known; // by resource
    for (const supervision::fault& each : before.faults) {
        known[each.resource].push_back(each);
    }
    for (const supervision::fault& each : after.faults) {
        if (std::ranges::count(known[each.resource], each) == 0) {
            out.problem(fmt::format(
                "{}{} {}: {}. {}", each.resource.empty() ? "" : "resource " + each.resource + ": ",
                each.part, each.level == supervision::severity::failed ? "fault" : "warning",
                each.text, each.remedy));
        }
    }
    if (after.faults.empty() && !before.faults.empty()) {
        out.note("this node has no more faults");
    }
}

} // namespace

cluster_health::cluster_health(node_situation& node, const local_resources& resources,
                               const std::set<std::string>& maintenance)
    : node_(node), resources_(resources), maintenance_(maintenance), reports_{{node.self, {}}} {}

// A member may have returned with another version, or after it was fenced.
void cluster_health::members_changed(const node_set& members) {
    for (auto& [id, health] : reports_) {
        if (id != node_.self && members.contains(id) &&
            !node_.arbiter.book().members().contains(id)) {
            health = {};
        }
    }
    is_told_ = false;
}

void cluster_health::probed(const events::probed& found) {
    auto earlier = std::exchange(found_, found).health;
    if (!found.health) {
        found_.health = std::move(earlier);
    }
    pass_on_probes();
    if (found.health) {
        time_replication_faults();
        report_health();
        remember_faults();
    }
}

void cluster_health::received(node_id from, const node_health& what) {
    if (from != node_.self) {
        reports_[from] = what;
        remember_faults();
    }
    node_.out.changed();
}

void cluster_health::publish() {
    pass_on_probes();
    report_health();
}

void cluster_health::tell_new_group() {
    is_told_ = is_told_ || node_.send(reports_.at(node_.self));
}

void cluster_health::pass_on_probes() {
    for (const auto& [name, resource] : resources_.all()) {
        const events::probed::resource& its = found_.resources[name];
        probed_facts facts{
            its.obstacle, maintenance_.contains(name), found_.unreachable, {}, its.disk_hangs};
        for (const auto& [id, health] : reports_) {
            if (health.leased_addresses.contains(name)) {
                const auto filtered = health.address_leases_ms.find(name);
                facts.leased_addresses[id] =
                    filtered != health.address_leases_ms.end() && node_.times().address_lease
                        ? std::optional(filtered->second * supervision::millisecond)
                        : std::nullopt;
            }
        }
        resource->probed(facts);
    }
}

void cluster_health::report_health() {
    node_health& own = reports_[node_.self];
    if (const node_health before = std::exchange(own, own_health()); before != own) {
        log_changes(before, own, node_.out);
        is_told_ = false;
        node_.out.changed();
    }
    tell_new_group();
}

node_health cluster_health::own_health() const {
    node_health own = found_.health.value_or(node_health{});
    own.standby = resources_.is_leaving();
    own.maintenance = maintenance_;
    for (const auto& [name, resource] : resources_.all()) {
        add_placement_warnings(*resource, node_.plan, own.faults);
        own.needs_fencing |= resource->escalated() == escalation::fencing;
        if (const resource_terms& terms = resource->terms(); terms.has_disk) {
            own.settings[name] = supervision::digest_of(terms);
            own.takeovers[name].promotion = name_of(terms.policy.by);
            own.takeovers[name].protects = terms.protects && !terms.two_primaries;
        }
        if (auto peers = supervision::unconnected_peers(*resource); !peers.empty()) {
            own.unconnected[name] = std::move(peers);
        }
        if (has_only_leased_addresses(*resource)) {
            own.leased_addresses.insert(name);
        }
        if (resource->doubt()) {
            own.doubts.insert(name);
        }
    }
    return own;
}

fencing_outlook cluster_health::fencing_of(node_id target) const {
    node_set survivors = node_.arbiter.book().members();
    survivors.erase(target);
    const std::string name = node_.cluster.name_of(target);
    fencing_outlook made{.is_complete = !survivors.empty(), .has_means = !survivors.empty()};
    for (const node_id each : survivors) {
        const auto reported = reports_.find(each);
        if (reported == reports_.end() || !reported->second.fencing.contains(name)) {
            made.is_complete = false;
            continue;
        }
        const supervision::fencing_means& means = reported->second.fencing.at(name);
        made.has_means &= means.has_own_method || !means.pacemaker_devices.empty();
        made.pacemaker_devices.insert(means.pacemaker_devices.begin(),
                                      means.pacemaker_devices.end());
    }
    return made;
}

const supervision::takeover_outlook* cluster_health::outlook_of(const std::string& resource) const {
    const supervision::takeover_outlook* found = nullptr;
    for (const auto& [id, reported] : reports_) {
        const auto its = reported.takeovers.find(resource);
        if (its != reported.takeovers.end() &&
            (id == node_.self ||
             (found == nullptr && node_.arbiter.book().members().contains(id)))) {
            found = &its->second;
        }
    }
    return found;
}

void cluster_health::time_replication_faults() {
    auto before = std::exchange(disconnected_since_, {});
    for (const supervision::node_fault& each : suspected_faults()) {
        if (each.what.part == "replication") {
            disconnected_since_.insert(
                *before.try_emplace({each.node, each.what.resource}, node_.out.now()).first);
        }
    }
}

std::vector<supervision::node_fault> cluster_health::faults() const {
    node_set online = node_.arbiter.book().members();
    online.insert(node_.self);
    return recent_.added_to(present_faults(), online);
}

// The nodes that are still missing while a cluster starts are not worth remembering.
void cluster_health::remember_faults() {
    const auto present = present_faults();
    const bool has_fault = std::ranges::any_of(present, [](const supervision::node_fault& each) {
        return each.what.level == supervision::severity::failed;
    });
    const bool has_started = !has_fault && node_.arbiter.book().open();
    remembers_from_ =
        std::min(remembers_from_, node_.out.now() + (has_started ? 0 : cluster_starts_within));
    if (node_.out.now() >= remembers_from_) {
        recent_.note(present, node_.out.now());
    }
}

std::vector<supervision::node_fault> cluster_health::present_faults() const {
    auto all = suspected_faults();
    std::erase_if(all, [this](const supervision::node_fault& each) {
        const auto since = disconnected_since_.find({each.node, each.what.resource});
        return each.what.part == "replication" &&
               (since == disconnected_since_.end() ||
                node_.out.now() < since->second + link_blamed_after);
    });
    return all;
}

std::vector<supervision::node_fault> cluster_health::suspected_faults() const {
    return supervision::cluster_faults(
        {node_, reports_, corosync_.nodes, found_.silent, found_.reachable});
}

} // namespace lockstep::daemon

#include "daemon/lockstepd/status.hpp"

#include <array>
#include <set>

#include <nlohmann/json.hpp>

#include "agent/status/forecast_json.hpp"
#include "agent/status/mesh_json.hpp"
#include "daemon/lockstepd/log.hpp"
#include "daemon/resource/resource_report.hpp"

namespace lockstep::daemon {

namespace {

using json = nlohmann::json;
// For what each resource has: json's own braces make an array of each member first.
using object = json::object_t;

std::string_view word(arbiter::report::service_state is) {
    constexpr std::array<std::string_view, 6> words = {"none",    "stopped",  "starting",
                                                       "running", "stopping", "failed"};
    return words.at(static_cast<std::size_t>(is));
}

std::string_view word(services::step_state is) {
    constexpr std::array<std::string_view, 6> words = {"unknown", "stopped",  "starting",
                                                       "running", "stopping", "failed"};
    return words.at(static_cast<std::size_t>(is));
}

json record_of(const arbiter::resource_record& record) {
    const auto node = [](const std::optional<node_id>& id) {
        return id ? json(*id) : json(nullptr);
    };
    return object{{"view", record.at.view},
                  {"counter", record.at.counter},
                  {"epoch", record.epoch},
                  {"primary", node(record.primary)},
                  {"in-sync", record.in_sync},
                  {"held", record.held},
                  {"preferred", node(record.preferred)},
                  {"moving", record.moving}};
}

const supervision::takeover_outlook* outlook_on(const status_sources& from, node_id node,
                                                const std::string& resource) {
    const auto health = from.supervisor.health().find(node);
    if (health == from.supervisor.health().end() || !health->second.takeovers.contains(resource)) {
        return nullptr;
    }
    return &health->second.takeovers.at(resource);
}

// A daemon of 0.3.0 sends a report, but examines no service.
std::string unexamined_on(const status_sources& from, node_id node, const std::string& resource) {
    const auto health = from.supervisor.health().find(node);
    if (health == from.supervisor.health().end() || health->second == supervision::node_health{}) {
        return "lockstepd has not reported yet";
    }
    const auto found = health->second.unexamined.find(resource);
    return found != health->second.unexamined.end() ? found->second : "";
}

void add_health(const supervision::node_health& health, const std::string& resource, json& into) {
    if (const auto found = health.quorums.find(resource); found != health.quorums.end()) {
        into["quorum"] = found->second;
    }
    if (health.doubts.contains(resource)) {
        into["in-doubt"] = true;
    }
}

// Only the Primary knows the lag.
void add_distant_copies(const status_sources& from, const std::string& resource,
                        const placement::reports::of_nodes& reports, json& into) {
    for (const auto& [node, reported] : reports) {
        const auto health = from.supervisor.health().find(node);
        if (health != from.supervisor.health().end() &&
            health->second.distant_copies.contains(resource) &&
            (reported.primary || !into.contains("distant-copies"))) {
            into["distant-copies"] = health->second.distant_copies.at(resource);
        }
    }
}

// As each node's daemon has said.
json nodes_of(const status_sources& from, const std::string& resource,
              const placement::reports::of_nodes& reports) {
    json all = json::array();
    for (const auto& [node, reported] : reports) {
        const auto* const outlook = outlook_on(from, node, resource);
        all.emplace_back(
            object{{"id", node},
                   {"name", from.cluster.name_of(node)},
                   {"checked", outlook != nullptr && outlook->is_checked},
                   {"running", reported.running},
                   {"primary", reported.primary},
                   {"up-to-date", reported.up_to_date},
                   {"connected", reported.connected},
                   {"able", reported.able},
                   {"services", word(reported.services)},
                   {"trouble", reported.trouble.text()},
                   {"trouble-kind", reported.trouble.word()},
                   {"forced", reported.trouble.forced != arbiter::trouble::force::none}});
        if (reported.primary) {
            all.back()["unexamined"] = unexamined_on(from, node, resource);
        }
        if (const auto health = from.supervisor.health().find(node);
            !reported.up_to_date && health != from.supervisor.health().end() &&
            health->second.resyncs.contains(resource)) {
            all.back()["resync-percent"] = health->second.resyncs.at(resource);
        }
        if (from.supervisor.health().contains(node)) {
            add_health(from.supervisor.health().at(node), resource, all.back());
        }
    }
    return all;
}

json services_of(const local_resource& resource) {
    json steps = json::array();
    for (const services::step_facts& each : resource.services().steps) {
        steps.push_back({{"name", each.name},
                         {"state", word(each.state)},
                         {"restarts", each.restarts},
                         {"problem", each.problem}});
    }
    return steps;
}

json engine_of(const arbiter::engine_facts& engine) {
    return object{{"running", engine.running},
                  {"primary", engine.primary},
                  {"up-to-date", engine.up_to_date},
                  {"connected", engine.connected},
                  {"peer-up-to-date", engine.peer_up_to_date},
                  {"peer-reads-bounded", engine.peer_lease != 0}};
}

json lost_disks_of(const status_sources& from, const std::string& resource) {
    json all = json::array();
    for (const disk_report& each : from.lost_disks) {
        if (each.resource == resource) {
            all.push_back({{"volume", each.volume},
                           {"disk", each.disk},
                           {"since", each.since},
                           {"on-io-error", each.policy},
                           {"explanation", each.sentence()}});
        }
    }
    return all;
}

// The scheduler on one node cannot know that Pacemaker hangs on another.
void add_outlook(const status_sources& from, const std::string& name, json& into) {
    const supervision::takeover_outlook* const outlook = from.supervisor.outlook_of(name);
    if (outlook == nullptr) {
        return;
    }
    into["promotion"] = outlook->promotion;
    into["protects"] = outlook->protects;
    if (auto forecast = outlook->pacemaker) {
        for (const node_id each : from.resources.node().arbiter.book().members()) {
            if (const auto* const its = outlook_on(from, each, name);
                forecast->unknown.empty() && its != nullptr && its->pacemaker) {
                forecast->unknown = its->pacemaker->unknown;
            }
        }
        into["pacemaker"] = *forecast;
    }
}

json resource_of(const status_sources& from, const std::string& name) {
    known_of_resource known =
        from.resources.known_of(name, [&from](node_id node) { return from.cluster.name_of(node); });
    known.quorum_device = from.cluster.quorum.device_host;
    json entry = {{"name", name}, {"nodes", nodes_of(from, name, known.reports)}};
    if (known.record != nullptr) {
        entry["record"] = record_of(*known.record);
    }
    if (known.record == nullptr && known.is_recorded) {
        entry["last-record"] =
            record_of(from.resources.node().arbiter.book().state().resources.at(name));
    }
    entry["maintenance"] =
        from.supervisor.health().at(from.cluster.self).maintenance.contains(name);
    add_outlook(from, name, entry);
    add_distant_copies(from, name, known.reports, entry);
    const auto found = from.resources.all().find(name);
    if (found == from.resources.all().end()) {
        return entry;
    }
    const local_resource& here = *found->second;
    if (here.engine()) {
        entry["engine"] = engine_of(*here.engine());
    }
    if (const auto seen = from.supervisor.engine_health(name)) {
        entry["health"] = object{{"urgency", static_cast<int>(seen->how)},
                                 {"sentence", seen->sentence},
                                 {"warning", seen->warning}};
    }
    const explanation why = explain(known);
    entry["promotion"] = name_of(known.by);
    entry["protects"] = known.protects && !known.two_primaries;
    if (here.is_mesh()) {
        entry["has-all-hosts"] = has_all_hosts(here);
    }
    entry["waits-for"] = why.word;
    entry["explanation"] = why.why;
    entry["failed-disks"] = lost_disks_of(from, name);
    entry["services"] = services_of(here);
    const auto settling =
        std::chrono::duration_cast<std::chrono::milliseconds>(here.settling_time());
    entry["settling-ms"] = settling.count();
    return entry;
}

// What the relations make of the loss of each Primary, by the function that would then decide.
void add_relations(const status_sources& from, json& resources) {
    const cluster_placement& plan = from.resources.node().plan;
    if (!plan.has_joint_decisions()) {
        return;
    }
    std::map<node_id, placement::plan> after_loss;
    for (json& entry : resources) {
        const std::string name = entry.at("name");
        if (const std::string& group = plan.of(name).group; !group.empty()) {
            entry["group"] = group;
        }
        const auto index = plan.input().index_of(name);
        if (index) {
            const arbiter::placement_rules& rules = plan.input().resources[*index].rules;
            for (const auto* const list : {&rules.with, &rules.after}) {
                for (const std::string& each : *list) {
                    entry["needs"].push_back(each);
                }
            }
        }
        const auto primary = index ? plan.input().online_primary(*index) : std::nullopt;
        if (!primary || !plan.input().resources[*index].is_placed()) {
            continue;
        }
        if (!after_loss.contains(*primary)) {
            after_loss[*primary] = placement::plan_cluster(plan.input().without(*primary));
        }
        const placement::decision& then = after_loss.at(*primary).at(name);
        if (then.will_run) {
            entry["successor"] = from.cluster.name_of(then.chosen.node.value_or(*primary));
        } else {
            entry["takeover-obstacle"] = obstacle_in(then);
        }
    }
}

json cluster_nodes(const status_sources& from, const arbiter::cluster_record& record) {
    const arbiter::ledger& book = from.resources.node().arbiter.book();
    json all = json::array();
    for (const auto& [node, votes] : record.nodes) {
        const auto health = from.supervisor.health().find(node);
        all.push_back(
            {{"id", node},
             {"standby", health != from.supervisor.health().end() && health->second.standby},
             {"name", from.cluster.name_of(node)},
             {"votes", votes},
             {"dispensable", book.would_decide_without(node, false)  ? "yes"
                             : book.would_decide_without(node, true) ? "if-fenced"
                                                                     : "no"},
             {"here", book.members().contains(node)}});
        if (const auto fencing = from.supervisor.fencing_of(node); fencing.is_complete) {
            all.back()["fenceable"] = fencing.has_means;
        }
    }
    return all;
}

json quorum_device_of(const status_sources& from) {
    const std::string& host = from.cluster.quorum.device_host;
    const arbiter::quorum_device& device = from.resources.node().arbiter.book().device();
    const bool counts = device.may_take_vote() || device.has_vote();
    std::string problem = corosync::why_device_is_ignored(from.cluster);
    if (problem.empty() && !counts) {
        problem = "The quorum device " + host +
                  " counts only if both nodes are connected to it, and run lockstepd 0.3.0 or "
                  "later: see corosync-qdevice-tool -s on each";
    }
    return object{{"host", host}, {"counts", counts}, {"problem", problem}};
}

json fencing_of(const fencing::fencing_facts& facts) {
    constexpr std::array<std::string_view, 3> healths = {"unknown", "good", "broken"};
    json all = {{"devices", json::array()}, {"nodes", json::array()}};
    for (const fencing::device_facts& each : facts.devices) {
        all["devices"].push_back({{"name", each.name},
                                  {"agent", each.agent},
                                  {"health", healths.at(static_cast<std::size_t>(each.is))},
                                  {"complaint", each.complaint}});
    }
    for (const fencing::node_facts& each : facts.nodes) {
        json node = {{"name", each.name},
                     {"methods", each.methods},
                     {"pacemaker", each.pacemaker},
                     {"at-work", each.at_work}};
        if (each.last) {
            node["last"] = {{"time", each.last->when},
                            {"done", each.last->done},
                            {"how", each.last->how},
                            {"text", each.last->text}};
        }
        all["nodes"].push_back(std::move(node));
    }
    return all;
}

json fault_of(const std::string& node, const supervision::fault& what) {
    return object{{"node", node},
                  {"part", what.part},
                  {"resource", what.resource},
                  {"text", what.text},
                  {"remedy", what.remedy},
                  {"kind", what.kind},
                  {"ended", what.level == supervision::severity::recovered}};
}

json faults_of(const status_sources& from, bool warnings) {
    using supervision::severity;
    json all = json::array();
    for (const auto& [node, what] : from.supervisor.faults()) {
        if (warnings == (what.level != severity::failed)) {
            all.push_back(fault_of(from.cluster.name_of(node), what));
        }
    }
    return all;
}

json history_of(const std::deque<supervision::failover>& history) {
    json all = json::array();
    for (const supervision::failover& each : history) {
        all.emplace_back(object{{"time-ms", each.time_ms},
                                {"resource", each.resource},
                                {"from", each.from},
                                {"to", each.to},
                                {"cause", each.cause},
                                {"takeover-ms", each.takeover_ms},
                                {"promotion-ms", each.promotion_ms},
                                {"services-ms", each.services_ms},
                                {"services-started", each.has_started}});
    }
    return all;
}

} // namespace

std::string history_text(const std::deque<supervision::failover>& history) {
    return history_of(history).dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string log_text() {
    auto text = nlohmann::json::array();
    for (const log_line& each : last_log_lines()) {
        text.push_back({{"time-ms", each.time_ms}, {"error", each.is_error}, {"text", each.text}});
    }
    return text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// It shows no record, because the names of its nodes would be wrong.
std::string blocked_status_text(const corosync::cluster_settings& cluster,
                                const arbiter::ledger_state& state,
                                const supervision::fault& fault) {
    const std::string name = cluster.name_of(cluster.self);
    json text = {
        {"node", cluster.self}, {"name", name},     {"majority", false},        {"view", 0},
        {"votes", false},       {"standby", false}, {"fencing", fencing_of({})}};
    for (const char* const list :
         {"members", "last-nodes", "faults", "warnings", "history", "resources"}) {
        text[list] = json::array();
    }
    text["faults"].push_back(fault_of(name, fault));
    for (const auto& [resource, record] : state.resources) {
        if (!record.removed) {
            text["resources"].emplace_back(object{{"name", resource},
                                                  {"nodes", json::array()},
                                                  {"maintenance", false},
                                                  {"blocked", true}});
        }
    }
    return text.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string status_text(const status_sources& from) {
    arbiter::ledger& book = from.resources.node().arbiter.book();
    json text = {{"node", from.cluster.self},
                 {"name", from.cluster.name_of(from.cluster.self)},
                 {"members", book.members()},
                 {"majority", book.open()},
                 {"view", book.view()},
                 {"votes", book.state().votes},
                 {"standby", from.resources.is_leaving()}};
    if (from.resources.node().leaving == departure::leaves) {
        text["leaves"] = true;
    }
    if (from.membership) {
        text["corosync"] = {{"quorate", from.membership->quorate},
                            {"nodes", from.membership->nodes}};
    }
    if (!from.cluster.quorum.device.empty()) {
        text["quorum-device"] = quorum_device_of(from);
    }
    text["fencing"] = fencing_of(from.fencing);
    if (const auto& armed = from.supervisor.watchdog()) {
        text["watchdog"] =
            object{{"device", armed->device},
                   {"timeout-s", armed->timeout_s ? json(*armed->timeout_s) : json()},
                   {"nowayout", armed->nowayout ? json(*armed->nowayout) : json()},
                   {"explanation", armed->text()}};
    }
    if (const auto* const record = book.committed_cluster()) {
        text["nodes"] = cluster_nodes(from, *record);
    } else {
        text["last-nodes"] = cluster_nodes(from, book.state().cluster);
    }
    text["faults"] = faults_of(from, false);
    text["warnings"] = faults_of(from, true);
    text["history"] = history_of(from.history);
    std::set<std::string> names;
    for (const auto& [name, record] : book.state().resources) {
        if (!record.removed) {
            names.insert(name);
        }
    }
    for (const auto& [name, resource] : from.resources.all()) {
        names.insert(name);
    }
    text["resources"] = json::array();
    for (const std::string& name : names) {
        text["resources"].push_back(resource_of(from, name));
    }
    add_relations(from, text["resources"]);
    if (const auto applied = arbiter::configuration_in(book.state()); applied.number != 0) {
        text["configuration-version"] = applied.number;
    }
    return text.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace lockstep::daemon

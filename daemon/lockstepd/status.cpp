#include "daemon/lockstepd/status.hpp"

#include <array>

#include <nlohmann/json.hpp>

#include "agent/status/forecast_json.hpp"
#include "agent/status/mesh_json.hpp"
#include "agent/status/rehearsal_json.hpp"
#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

namespace {

using json = nlohmann::json;
// For what each resource has: json's own braces make an array of each member first.
using object = json::object_t;

using status::cluster_status;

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

json replica_of(const cluster_status::replica& each) {
    json entry = object{{"id", each.id},
                        {"name", each.node},
                        {"checked", each.is_checked},
                        {"running", each.is_running},
                        {"primary", each.primary},
                        {"up-to-date", each.is_up_to_date},
                        {"connected", each.connected},
                        {"able", each.able},
                        {"services", each.services},
                        {"trouble", each.trouble},
                        {"trouble-kind", each.trouble_kind},
                        {"forced", each.was_forced}};
    if (each.primary) {
        entry["unexamined"] = each.unexamined;
    }
    if (each.rehearsal) {
        entry["rehearsal"] = *each.rehearsal;
    }
    if (each.resync_percent) {
        entry["resync-percent"] = *each.resync_percent;
    }
    if (each.quorum != status::quorum_outlook{}) {
        entry["quorum"] = each.quorum;
    }
    if (each.is_in_doubt) {
        entry["in-doubt"] = true;
    }
    return entry;
}

json services_of(const local_resource& resource) {
    json steps = json::array();
    for (const services::step_facts& each : resource.services().steps) {
        steps.push_back({{"name", each.name},
                         {"state", name_of(each.state)},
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

void add_details(const status_sources& from, const local_resource& here, json& into) {
    if (here.engine()) {
        into["engine"] = engine_of(*here.engine());
    }
    const explanation why = explain(from.core.resources().known_of(here.name()));
    into["state"] = here.state().name();
    into["waits-for"] = why.word;
    into["explanation"] = why.why;
    into["failed-disks"] = lost_disks_of(from, here.name());
    into["services"] = services_of(here);
    into["settling-ms"] = here.settling_time() / std::chrono::milliseconds(1);
}

json resource_of(const status_sources& from, const cluster_status::resource& each) {
    json entry =
        object{{"name", each.name}, {"nodes", json::array()}, {"maintenance", each.maintenance}};
    const auto add_if = [&entry](bool is_given, const char* key, const auto& value) {
        if (is_given) {
            entry[key] = value;
        }
    };
    for (const cluster_status::replica& replica : each.replicas) {
        entry["nodes"].push_back(replica_of(replica));
    }
    if (const auto* const record = from.core.node().last_record(each.name)) {
        entry[each.recorded ? "record" : "last-record"] = record_of(*record);
    }
    add_if(!each.promotion.empty(), "promotion", each.promotion);
    add_if(!each.promotion.empty(), "protects", each.protects);
    add_if(!each.distant_copies.empty(), "distant-copies", each.distant_copies);
    add_if(each.has_all_hosts.has_value(), "has-all-hosts", each.has_all_hosts.value_or(false));
    add_if(!each.group.empty(), "group", each.group);
    add_if(!each.needs.empty(), "needs", each.needs);
    add_if(!each.apart.empty(), "apart", each.apart);
    add_if(!each.successor.empty(), "successor", each.successor);
    add_if(!each.takeover_obstacle.empty(), "takeover-obstacle", each.takeover_obstacle);
    if (each.pacemaker) {
        entry["pacemaker"] = *each.pacemaker;
    }
    if (each.engine) {
        entry["health"] = object{{"urgency", static_cast<int>(each.engine->how)},
                                 {"sentence", each.engine->sentence},
                                 {"warning", each.engine->warning}};
    }
    if (const auto& all = from.core.resources().all(); all.contains(each.name)) {
        add_details(from, *all.at(each.name), entry);
    }
    return entry;
}

json voters_of(const cluster_status& cluster) {
    constexpr std::array<std::string_view, 4> answers = {"", "no", "if-fenced", "yes"};
    json all = json::array();
    for (const cluster_status::voter& each : cluster.voters) {
        all.push_back({{"id", each.id},
                       {"standby", each.standby},
                       {"name", each.name},
                       {"votes", each.votes},
                       {"dispensable", answers.at(static_cast<std::size_t>(each.is_dispensable))},
                       {"here", each.here}});
        if (each.lacks_io_uring) {
            all.back()["io-uring"] = false;
        }
        if (each.is_fencing_confirmed) {
            all.back()["fenceable"] = each.can_be_fenced;
        }
    }
    return all;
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

json faults_of(const std::vector<cluster_status::fault>& faults) {
    json all = json::array();
    for (const cluster_status::fault& each : faults) {
        all.emplace_back(object{{"node", each.node},
                                {"part", each.part},
                                {"resource", each.resource},
                                {"text", each.text},
                                {"remedy", each.remedy},
                                {"kind", each.kind},
                                {"ended", each.has_ended}});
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
    text["faults"] = faults_of({{name, fault.part, fault.resource, fault.text, fault.remedy}});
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
    const arbiter::ledger& book = from.core.book();
    json text = {{"node", from.core.node().self},  {"name", from.cluster.self},
                 {"members", book.members()},      {"majority", from.cluster.majority},
                 {"view", from.cluster.view},      {"votes", book.state().votes},
                 {"standby", from.cluster.standby}};
    if (from.cluster.leaves) {
        text["leaves"] = true;
    }
    if (const auto& membership = from.core.health().corosync(); !membership.nodes.empty()) {
        text["corosync"] = {{"quorate", membership.is_quorate}, {"nodes", membership.nodes}};
    }
    if (const auto& quorum = from.core.node().cluster.quorum; !quorum.device.empty()) {
        text["quorum-device"] =
            object{{"host", quorum.device_host},
                   {"counts", book.device().may_take_vote() || book.device().has_vote() ||
                                  book.is_sole_voter()},
                   {"problem", from.cluster.quorum_device}};
    }
    text["fencing"] = fencing_of(from.fencing);
    if (const auto& armed = from.watchdog) {
        text["watchdog"] =
            object{{"device", armed->device},
                   {"timeout-s", armed->timeout_s ? json(*armed->timeout_s) : json()},
                   {"nowayout", armed->nowayout ? json(*armed->nowayout) : json()},
                   {"explanation", armed->text()}};
    }
    text[book.committed_cluster() != nullptr ? "nodes" : "last-nodes"] = voters_of(from.cluster);
    text["faults"] = faults_of(from.cluster.faults);
    text["warnings"] = faults_of(from.cluster.warnings);
    text["history"] = history_of(from.core.notes().history());
    text["resources"] = json::array();
    for (const cluster_status::resource& each : from.cluster.resources) {
        text["resources"].push_back(resource_of(from, each));
    }
    if (const auto applied = arbiter::configuration_in(book.state()); applied.number != 0) {
        text["configuration-version"] = applied.number;
    }
    return text.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace lockstep::daemon

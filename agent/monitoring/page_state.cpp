#include "agent/monitoring/page_state.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agent/drbdmon/peers.hpp"
#include "agent/status/verdict.hpp"

namespace lockstep::monitoring {

namespace {

using json = nlohmann::json;

// A text about a step names it, and then quotes its program behind a colon. The page needs no
// login, and no mask finds every secret, so the page ends such a text at that colon.
void leave_out_output(std::string& text, std::size_t from = 0) {
    if (const std::size_t colon = text.find(": ", from); colon != std::string::npos) {
        const auto head = std::string_view(text).substr(0, colon);
        const bool is_in_parentheses =
            std::ranges::count(head, '(') > std::ranges::count(head, ')');
        text = fmt::format("{}: [output omitted]{}", head, is_in_parentheses ? ")" : "");
    }
}

bool quotes_a_step(const status::cluster_status::fault& it) {
    return it.part == "service" || it.part == "rehearsal" || it.kind == "agent-refuses";
}

bool quotes_a_step(const status::cluster_status::replica& it) {
    return it.trouble_kind == "start-failed" || it.trouble_kind == "monitor-failed" ||
           it.trouble_kind == "stop-failed";
}

// TIME r0 moved from alpha to beta: CAUSE (takeover ...)
void leave_out_output_of_failover(std::string& line) {
    const std::size_t times = std::min(line.rfind(" (takeover "), line.size());
    std::string head = line.substr(0, times);
    leave_out_output(head, head.find(": ") + 1);
    line.replace(0, times, head);
}

status::daemon_answer for_anybody(status::daemon_answer said) {
    if (!said.status) {
        return said;
    }
    std::ranges::for_each(said.status->history, leave_out_output_of_failover);
    for (auto* const list : {&said.status->faults, &said.status->warnings}) {
        for (auto& each : *list) {
            if (quotes_a_step(each)) {
                leave_out_output(each.text);
            }
        }
    }
    for (auto& resource : said.status->resources) {
        for (auto& each : resource.replicas) {
            if (quotes_a_step(each)) {
                leave_out_output(each.trouble);
            }
            leave_out_output(each.unexamined);
        }
    }
    return said;
}

json volume_for_page(const control::snapshot& resource,
                     const control::connection_snapshot& connection,
                     const control::volume_snapshot& from) {
    const control::peer_device_snapshot& peer = connection.peer_device(from.volume);
    json entry;
    entry["minor"] = from.minor;
    if (resource.is_mesh && connection.peer) {
        entry["peer"] = connection.peer->name;
    }
    entry["connection"] = drbdmon::replication_text(resource, connection, from.volume);
    entry["disk"] = state::name(from.state.disk);
    entry["peerDisk"] = state::name(peer.state.peer_disk);
    entry["writtenKib"] = from.written_kib;
    if (!from.waiting_for.empty()) {
        entry["waitsFor"] = from.waiting_for;
    }
    if (peer.progress.running) {
        entry["sync"] = {{"permille", peer.progress.done_permille},
                         {"speedKib", peer.progress.speed_kib},
                         {"text", drbdmon::progress_text(peer.progress)}};
    }
    return entry;
}

json resource_for_page(const std::string& name, std::string_view role, const status::verdict& how) {
    json entry;
    entry["name"] = name;
    entry["role"] = role;
    entry["urgency"] = static_cast<int>(how.how);
    entry["label"] = how.label();
    entry["sentence"] = how.sentence;
    entry["volumes"] = json::array();
    return entry;
}

json cluster_for_page(const status::cluster_status& cluster,
                      const std::map<std::string, status::verdict>& verdicts) {
    json all = {{"majority", cluster.majority},
                {"history", cluster.history},
                {"nodes", json::array()},
                {"resources", json::array()}};
    for (const auto& each : cluster.voters) {
        json faults = json::array();
        for (const auto* list : {&cluster.faults, &cluster.warnings}) {
            for (const auto& fault : *list) {
                if (fault.node == each.name) {
                    faults.push_back(fault.part + ": " + fault.text);
                }
            }
        }
        all["nodes"].push_back({{"name", each.name},
                                {"votes", each.votes},
                                {"online", each.here},
                                {"standby", each.standby},
                                {"faults", faults}});
    }
    for (const auto& each : cluster.resources) {
        json replicas = json::array();
        for (const auto& replica : each.replicas) {
            replicas.push_back({{"node", replica.node},
                                {"primary", replica.primary},
                                {"inSync", replica.current},
                                {"connected", replica.connected},
                                {"services", replica.services},
                                {"running", replica.is_running},
                                {"upToDate", replica.is_up_to_date},
                                {"trouble", replica.trouble}});
            if (replica.resync_percent) {
                replicas.back()["resyncPercent"] = *replica.resync_percent;
            }
        }
        const auto found = verdicts.find(each.name);
        const status::verdict judged = found != verdicts.end() ? found->second : status::verdict{};
        all["resources"].push_back({{"name", each.name},
                                    {"safe", judged.after_loss != status::takeover::not_promised},
                                    {"urgency", static_cast<int>(judged.how)},
                                    {"label", judged.label()},
                                    {"group", each.group},
                                    {"sentence", judged.sentence},
                                    {"replicas", replicas}});
        for (const status::distant_copy& copy : each.distant_copies) {
            all["resources"].back()["distantCopies"].push_back(
                fmt::format("Distant copy: {} {}", copy.host, copy.state_text()));
        }
    }
    return all;
}

} // namespace

std::string page_state(const drbdmon::scene& now) {
    const status::daemon_answer daemon = for_anybody(now.daemon);
    auto verdicts = status::verdicts_of(daemon, now.resources, now.silent);
    json all = {{"node", now.node}, {"time", now.time}, {"changes", now.changes}};
    if (daemon.status) {
        all["cluster"] = cluster_for_page(*daemon.status, verdicts);
    }
    json& resources = all["resources"] = json::array();
    for (const control::snapshot& each : now.resources) {
        resources.push_back(
            resource_for_page(each.resource, state::name(each.role), verdicts.at(each.resource)));
        verdicts.erase(each.resource);
        for (const control::volume_snapshot& volume : each.volumes) {
            for (const control::connection_snapshot& connection : each.connections) {
                resources.back()["volumes"].push_back(volume_for_page(each, connection, volume));
            }
        }
    }
    for (const auto& [name, verdict] : verdicts) {
        resources.push_back(resource_for_page(name, "", verdict));
    }
    return all.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace lockstep::monitoring

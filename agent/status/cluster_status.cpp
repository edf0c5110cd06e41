#include "agent/status/cluster_status.hpp"

#include <algorithm>
#include <map>

#include <fmt/chrono.h>
#include <nlohmann/json.hpp>

#include "agent/status/forecast_json.hpp"
#include "agent/status/mesh_json.hpp"
#include "agent/status/rehearsal_json.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::status {

namespace {

using json = nlohmann::json;

// "power: left-pdu right-pdu" works only if all of its devices do.
bool works(const std::string& method, const cluster_status& cluster) {
    const std::string words = " " + method + " ";
    return std::none_of(cluster.devices.begin(), cluster.devices.end(), [&](const auto& each) {
        return each.broken && words.find(" " + each.name + " ") != std::string::npos;
    });
}

// This node's own view, for as long as another one runs a lockstepd before release 0.4.0.
bool can_be_fenced(const std::string& node, const json& fencing, const cluster_status& cluster) {
    for (const json& each : fencing.at("nodes")) {
        if (each.at("name").get<std::string>() == node) {
            const auto methods = each.at("methods").get<std::vector<std::string>>();
            return each.at("pacemaker").get<bool>() ||
                   std::any_of(methods.begin(), methods.end(),
                               [&](const std::string& method) { return works(method, cluster); });
        }
    }
    return false;
}

using node_names = std::map<std::uint32_t, std::string>;

cluster_status::record record_of(const json& from, const node_names& names) {
    const auto named = [&names](const json& node) {
        const auto found = names.find(node.get<std::uint32_t>());
        return found != names.end() ? found->second : std::to_string(node.get<std::uint32_t>());
    };
    const json& primary = from.at("primary");
    cluster_status::record made{primary.is_null() ? "" : named(primary),
                                {},
                                from.at("held").get<bool>(),
                                from.at("moving").get<bool>()};
    for (const json& each : from.at("in-sync")) {
        made.in_sync.push_back(named(each));
    }
    return made;
}

void take_local_parts(const json& from, cluster_status::resource& into) {
    if (from.contains("health")) {
        const json& engine = from.at("health");
        into.engine = {static_cast<urgency>(std::clamp(engine.at("urgency").get<int>(), 0, 2)),
                       engine.at("sentence"), engine.value("warning", "")};
    }
    for (const json& each : from.value("services", json::array())) {
        into.steps.push_back({each.at("name"), each.at("state"), each.at("problem")});
    }
    for (const json& each : from.value("failed-disks", json::array())) {
        into.explanations.push_back(each.at("explanation"));
    }
    if (from.contains("explanation")) {
        into.explanations.push_back(from.at("explanation"));
    }
}

cluster_status::voter::dispensable dispensable_of(const std::string& word) {
    using answer = cluster_status::voter::dispensable;
    return word == "yes"         ? answer::yes
           : word == "if-fenced" ? answer::if_fenced
           : word == "no"        ? answer::no
                                 : answer::unknown;
}

cluster_status::resource resource_of(const json& from, const node_names& names) {
    cluster_status::resource resource;
    from.at("name").get_to(resource.name);
    resource.promotion = from.value("promotion", "");
    resource.protects = from.value("protects", true);
    resource.recorded = from.contains("record");
    resource.was_recorded = resource.recorded || from.contains("last-record");
    if (resource.was_recorded) {
        resource.last_record =
            record_of(from.at(resource.recorded ? "record" : "last-record"), names);
    }
    resource.was_recorded |= from.value("blocked", false);
    if (from.contains("pacemaker")) {
        resource.pacemaker = from.at("pacemaker").get<pacemaker_forecast>();
    }
    take_local_parts(from, resource);
    resource.distant_copies = from.value("distant-copies", std::vector<distant_copy>{});
    resource.needs = from.value("needs", std::vector<std::string>{});
    resource.apart = from.value("apart", std::vector<std::string>{});
    resource.group = from.value("group", "");
    resource.successor = from.value("successor", "");
    resource.takeover_obstacle = from.value("takeover-obstacle", "");
    resource.maintenance = from.value("maintenance", false);
    if (from.contains("has-all-hosts")) {
        resource.has_all_hosts = from.at("has-all-hosts").get<bool>();
    }
    std::vector<std::uint32_t> in_sync;
    if (resource.recorded) {
        from.at("record").at("held").get_to(resource.held);
        from.at("record").at("in-sync").get_to(in_sync);
    }
    for (const json& each : from.at("nodes")) {
        const auto is = [&](const char* key) {
            return each.at("running").get<bool>() && each.at(key).get<bool>();
        };
        const bool on_record =
            std::count(in_sync.begin(), in_sync.end(), each.at("id").get<std::uint32_t>()) != 0;
        resource.replicas.push_back(
            {each.at("name").get<std::string>(), is("primary"), on_record && is("up-to-date"),
             is("connected"), is("able"), each.value("trouble", ""), each.value("services", "none"),
             each.value("checked", false), is("running"), is("up-to-date")});
        resource.replicas.back().unexamined = each.value("unexamined", "");
        resource.replicas.back().quorum = each.value("quorum", quorum_outlook{});
        if (each.contains("rehearsal")) {
            resource.replicas.back().rehearsal = each.at("rehearsal").get<passed_rehearsal>();
        }
        resource.replicas.back().is_in_doubt = each.value("in-doubt", false);
        // A lockstepd of release 0.3.0 gives only the sentence.
        cluster_status::replica& made = resource.replicas.back();
        const bool names_start = made.trouble.find("could not be started") != std::string::npos;
        made.trouble_kind = each.value("trouble-kind", names_start ? "start-failed" : "");
        made.was_forced = each.value("forced", made.trouble.starts_with("demoted by force"));
        if (each.contains("resync-percent")) {
            resource.replicas.back().resync_percent = static_cast<unsigned>(
                std::clamp(each.at("resync-percent").get<double>(), 0.0, 100.0));
        }
    }
    return resource;
}

std::string failover_line(const json& from) {
    constexpr double last_second = 253'402'214'400; // of the year 9999
    const auto seconds = [&from](const char* key) { return from.at(key).get<double>() / 1000; };
    return fmt::format(
        "{:%Y-%m-%d %H:%M:%S} {} moved from {} to {}: {} (takeover {:.1f} s, promotion {:.1f} s, "
        "services {}{:.1f} s)",
        local_time(static_cast<std::time_t>(std::clamp(seconds("time-ms"), 0.0, last_second))),
        from.value("resource", ""), from.value("from", ""), from.value("to", ""),
        from.value("cause", ""), seconds("takeover-ms"), seconds("promotion-ms"),
        from.value("services-started", true) ? "" : "did not start; maintenance began after ",
        seconds("services-ms"));
}

cluster_status cluster_of(const json& from) {
    cluster_status status;
    from.at("name").get_to(status.self);
    from.at("majority").get_to(status.majority);
    from.at("standby").get_to(status.standby);
    status.leaves = from.value("leaves", false);
    from.at("view").get_to(status.view);
    status.members = from.at("members").size();
    for (const json& each : from.at("fencing").at("devices")) {
        status.devices.push_back({each.at("name").get<std::string>(),
                                  each.at("health").get<std::string>() == "broken",
                                  each.value("complaint", "")});
    }
    for (const auto& [key, list] :
         {std::pair{"faults", &status.faults}, {"warnings", &status.warnings}}) {
        for (const json& each : from.value(key, json::array())) {
            list->push_back({each.at("node"), each.at("part"), each.at("resource"), each.at("text"),
                             each.value("remedy", ""), each.value("ended", false),
                             each.value("kind", "")});
        }
    }
    for (const json& each : from.value("history", json::array())) {
        status.history.push_back(failover_line(each));
    }
    status.watchdog = from.value(json::json_pointer("/watchdog/explanation"), "");
    status.quorum_device = from.value(json::json_pointer("/quorum-device/problem"), "");
    status.counts_quorum_device = from.value(json::json_pointer("/quorum-device/counts"), false);
    node_names names;
    if (const char* const key = from.contains("nodes") ? "nodes" : "last-nodes";
        from.contains(key)) {
        for (const json& each : from.at(key)) {
            const auto name = each.at("name").get<std::string>();
            status.voters.push_back(
                {name, each.at("votes").get<std::uint32_t>(), each.at("here").get<bool>(),
                 each.value("fenceable", can_be_fenced(name, from.at("fencing"), status)),
                 each.value("standby", false), dispensable_of(each.value("dispensable", "")),
                 each.contains("fenceable")});
            status.voters.back().lacks_io_uring = !each.value("io-uring", true);
            names[each.value("id", 0U)] = name;
        }
    }
    for (const json& each : from.at("resources")) {
        status.resources.push_back(resource_of(each, names));
    }
    std::ranges::sort(status.resources, {}, &cluster_status::resource::name);
    return status;
}

} // namespace

std::string cluster_status::fault::line(std::string_view level) const {
    return fmt::format("{} {} on {}: {}.{}", part, level, node, text,
                       remedy.empty() ? "" : " " + remedy + ".");
}

const cluster_status::resource* cluster_status::find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(resources, name, std::less<>(), &resource::name);
    return found != resources.end() && found->name == name ? &*found : nullptr;
}

result<cluster_status> parse_cluster_status(std::string_view text) {
    if (text.size() > cluster_status_bytes_max) {
        return fail("it is longer than 32 MiB", "answer of lockstepd");
    }
    try {
        return cluster_of(json::parse(text));
    } catch (const json::exception& wrong) {
        return fail(wrong.what(), "answer of lockstepd",
                    "check that lockstep and lockstepd have the same version");
    }
}

result<std::string> history_for_people(std::string_view text) {
    try {
        std::string lines;
        for (const json& each : json::parse(text)) {
            lines += failover_line(each) + "\n";
        }
        return lines.empty() ? "This node has seen no failover.\n" : lines;
    } catch (const json::exception& wrong) {
        return fail(wrong.what(), "answer of lockstepd",
                    "check that lockstep and lockstepd have the same version");
    }
}

} // namespace lockstep::status

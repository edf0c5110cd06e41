#include "agent/status/cluster_status.hpp"

#include <algorithm>

#include <fmt/chrono.h>
#include <nlohmann/json.hpp>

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

cluster_status::resource resource_of(const json& from) {
    cluster_status::resource resource;
    from.at("name").get_to(resource.name);
    resource.promotion = from.value("promotion", "");
    resource.protects = from.value("protects", true);
    resource.recorded = from.contains("record");
    resource.was_recorded = resource.recorded || from.contains("last-record");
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
        resource.replicas.push_back({each.at("name").get<std::string>(), is("primary"),
                                     on_record && is("up-to-date"), is("connected"), is("able"),
                                     each.value("trouble", ""), each.value("services", "none")});
    }
    return resource;
}

std::string failover_line(const json& from) {
    constexpr double last_second = 253'402'214'400; // of the year 9999
    const auto seconds = [&from](const char* key) { return from.at(key).get<double>() / 1000; };
    return fmt::format(
        "{:%Y-%m-%d %H:%M:%S} {} moved from {} to {}: {} (takeover {:.1f} s, promotion {:.1f} s, "
        "services {:.1f} s)",
        local_time(static_cast<std::time_t>(std::clamp(seconds("time-ms"), 0.0, last_second))),
        from.value("resource", ""), from.value("from", ""), from.value("to", ""),
        from.value("cause", ""), seconds("takeover-ms"), seconds("promotion-ms"),
        seconds("services-ms"));
}

cluster_status cluster_of(const json& from) {
    cluster_status status;
    from.at("name").get_to(status.self);
    from.at("majority").get_to(status.majority);
    from.at("standby").get_to(status.standby);
    from.at("view").get_to(status.view);
    status.members = from.at("members").size();
    for (const json& each : from.at("fencing").at("devices")) {
        status.devices.push_back(
            {each.at("name").get<std::string>(), each.at("health").get<std::string>() == "broken"});
    }
    for (const auto& [key, list] :
         {std::pair{"faults", &status.faults}, {"warnings", &status.warnings}}) {
        for (const json& each : from.value(key, json::array())) {
            list->push_back({each.at("node"), each.at("part"), each.at("resource"), each.at("text"),
                             each.value("remedy", ""), each.value("ended", false)});
        }
    }
    for (const json& each : from.value("history", json::array())) {
        status.history.push_back(failover_line(each));
    }
    if (const char* const key = from.contains("nodes") ? "nodes" : "last-nodes";
        from.contains(key)) {
        for (const json& each : from.at(key)) {
            const auto name = each.at("name").get<std::string>();
            status.voters.push_back(
                {name, each.at("votes").get<std::uint32_t>(), each.at("here").get<bool>(),
                 can_be_fenced(name, from.at("fencing"), status), each.value("standby", false)});
        }
    }
    for (const json& each : from.at("resources")) {
        status.resources.push_back(resource_of(each));
    }
    return status;
}

} // namespace

std::string cluster_status::fault::line(std::string_view kind) const {
    return fmt::format("{} {} on {}: {}.{}", part, kind, node, text,
                       remedy.empty() ? "" : " " + remedy + ".");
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

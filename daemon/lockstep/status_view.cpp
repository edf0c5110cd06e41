#include "daemon/lockstep/status_view.hpp"

#include <ctime>
#include <map>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agent/status/cluster_status.hpp"
#include "agent/status/outlook.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::daemon {

namespace {

using json = nlohmann::json;
using node_names = std::map<std::uint32_t, std::string>;

std::string text(const json& from, const char* key) {
    return from.at(key).get<std::string>();
}

json voters_of(const json& all) {
    return all.value("nodes", all.value("last-nodes", json::array()));
}

std::string head(const json& all) {
    std::string nodes;
    for (const json& each : voters_of(all)) {
        const auto votes = each.at("votes").get<std::uint32_t>();
        nodes += fmt::format("  {}{}{}\n", text(each, "name"),
                             votes == 1 ? "" : fmt::format(", {} votes", votes),
                             !each.at("here").get<bool>()   ? ": its daemon is offline"
                             : each.value("standby", false) ? ": on standby"
                                                            : "");
    }
    return fmt::format("{}: {}{}\n", text(all, "name"),
                       all.at("majority").get<bool>() ? "a majority is here"
                                                      : "no majority is here",
                       all.at("standby").get<bool>() ? "; this node is on standby" : "") +
           nodes;
}

node_names names_of(const json& all) {
    node_names names;
    for (const json& each : voters_of(all)) {
        names[each.at("id").get<std::uint32_t>()] = text(each, "name");
    }
    return names;
}

std::string named(const node_names& names, const json& node) {
    const auto found = names.find(node.get<std::uint32_t>());
    return found != names.end() ? found->second : std::to_string(node.get<std::uint32_t>());
}

std::string record_line(const json& record, const node_names& names) {
    std::string in_sync;
    for (const json& each : record.at("in-sync")) {
        in_sync += " " + named(names, each);
    }
    const json& primary = record.at("primary");
    return fmt::format(
        "  primary: {}, in sync:{}{}{}\n", primary.is_null() ? "none" : named(names, primary),
        in_sync.empty() ? " none" : in_sync, record.at("held").get<bool>() ? ", on hold" : "",
        record.at("moving").get<bool>() ? ", to be moved" : "");
}

std::string node_line(const json& node, bool is_in_maintenance) {
    const auto said = [&](const char* key, const char* yes, const char* no) {
        return node.at(key).get<bool>() ? yes : no;
    };
    if (!node.at("running").get<bool>()) {
        return fmt::format("  {}: no engine runs\n", text(node, "name"));
    }
    const std::string services = is_in_maintenance && text(node, "services") == "running"
                                     ? "not monitored"
                                     : text(node, "services");
    const std::string trouble = text(node, "trouble");
    return fmt::format(
        "  {}: {}, {}, {}{}{}\n", text(node, "name"), said("primary", "Primary", "Secondary"),
        said("up-to-date", "UpToDate", "not UpToDate"),
        said("connected", "connected", "not connected"),
        services == "none" ? "" : ", services " + services, trouble.empty() ? "" : "; " + trouble);
}

std::string step_lines(const json& entry) {
    std::string all;
    for (const json& each : entry.value("services", json::array())) {
        const std::string problem = text(each, "problem");
        all += fmt::format("    {}: {}{}\n", text(each, "name"), text(each, "state"),
                           problem.empty()
                               ? ""
                               : (text(each, "state") == "running" ? "; last failure: " : "; ") +
                                     problem);
    }
    return all;
}

std::string broken_devices(const json& fencing) {
    std::string lines;
    for (const json& each : fencing.at("devices")) {
        if (text(each, "health") == "broken") {
            lines += fmt::format("  fencing device {}: {}\n", text(each, "name"),
                                 text(each, "complaint"));
        }
    }
    return lines;
}

std::string fault_lines(const json& all, const std::string& resource) {
    std::string lines;
    for (const std::string kind : {"fault", "warning"}) {
        for (const json& each : all.value(kind + "s", json::array())) {
            if (text(each, "resource") == resource) {
                const status::cluster_status::fault shown{text(each, "node"), text(each, "part"),
                                                          resource, text(each, "text"),
                                                          each.value("remedy", "")};
                lines += "  " + shown.line(kind) + "\n";
            }
        }
    }
    return lines;
}

std::string text_of_status(const json& all, const std::map<std::string, std::string>& sentences) {
    const node_names names = names_of(all);
    std::string out = head(all) + broken_devices(all.at("fencing")) + fault_lines(all, "");
    if (all.contains("watchdog")) {
        out += fmt::format("  {}\n", text(all.at("watchdog"), "explanation"));
    }
    for (const json& entry : all.at("resources")) {
        out += fmt::format("{}:\n", text(entry, "name"));
        out += entry.contains("record") ? record_line(entry.at("record"), names)
               : entry.contains("last-record")
                   ? "  last known," + record_line(entry.at("last-record"), names).substr(1)
                   : "  no record of it is committed\n";
        for (const json& each : entry.at("nodes")) {
            const bool is_in_maintenance = entry.value("maintenance", false);
            out +=
                node_line(each, is_in_maintenance) +
                (text(each, "name") == text(all, "name") && !is_in_maintenance ? step_lines(entry)
                                                                               : "");
        }
        out += entry.value("maintenance", false) ? "  in maintenance\n" : "";
        out += fault_lines(all, text(entry, "name"));
        for (const json& disk : entry.value("failed-disks", json::array())) {
            out += fmt::format("  here: {}\n", text(disk, "explanation"));
        }
        out += entry.contains("explanation")
                   ? fmt::format("  here: {}\n", text(entry, "explanation"))
                   : "";
        if (const auto found = sentences.find(text(entry, "name")); found != sentences.end()) {
            out += fmt::format("  {}\n", found->second);
        }
    }
    return out;
}

std::string text_of_explanation(const json& entry) {
    const std::string evidence = text(entry, "evidence");
    const std::string remedy = text(entry, "remedy");
    return fmt::format("{}\n{}{}", text(entry, "why"),
                       evidence.empty() ? "" : fmt::format("  seen: {}\n", evidence),
                       remedy.empty() ? "" : fmt::format("  to change it: {}\n", remedy));
}

std::string text_of_log(const json& lines) {
    std::string all;
    for (const json& each : lines) {
        const auto time_ms = each.at("time-ms").get<std::int64_t>();
        all += fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03} {}{}\n",
                           local_time(static_cast<std::time_t>(time_ms / 1000)), time_ms % 1000,
                           each.at("error").get<bool>() ? "error: " : "", text(each, "text"));
    }
    return all;
}

// The daemon may have another version.
result<std::string> read(std::string_view from, const auto& as_text) {
    try {
        return as_text(json::parse(from));
    } catch (const json::exception& wrong) {
        return fail(wrong.what(), "answer of lockstepd",
                    "check that lockstep and lockstepd have the same version");
    }
}

} // namespace

result<std::string> status_for_people(std::string_view status, bool with_sentences) {
    std::map<std::string, std::string> sentences;
    if (with_sentences) {
        const auto cluster =
            status::parse_cluster_status(status).value_or(status::cluster_status());
        for (const auto& each : cluster.resources) {
            sentences[each.name] = outlook_of(cluster, each).sentence;
        }
    }
    return read(status, [&](const json& all) { return text_of_status(all, sentences); });
}

result<std::string> explanation_for_people(std::string_view explanation) {
    return read(explanation, text_of_explanation);
}

result<std::string> forced_demotions_for_people(std::string_view status,
                                                const std::string& resource) {
    return read(status, [&](const json& all) {
        std::string lines;
        for (const json& entry : all.at("resources")) {
            for (const json& node : entry.at("nodes")) {
                // These are the forced_demotion_words of daemon/resources/planned_move.hpp.
                if ((resource.empty() || text(entry, "name") == resource) &&
                    text(node, "trouble").starts_with("demoted by force")) {
                    lines +=
                        fmt::format("lockstep: warning: resource {} on {} was {}\n",
                                    text(entry, "name"), text(node, "name"), text(node, "trouble"));
                }
            }
        }
        return lines;
    });
}

result<std::string> log_for_people(std::string_view log) {
    return read(log, text_of_log);
}

} // namespace lockstep::daemon

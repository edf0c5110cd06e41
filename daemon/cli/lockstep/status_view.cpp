#include "daemon/cli/lockstep/status_view.hpp"

#include <algorithm>
#include <ctime>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/config/nearest.hpp"
#include "agent/status/cluster_status.hpp"
#include "agent/status/overview.hpp"
#include "agent/status/verdict.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::daemon {

namespace {

using json = nlohmann::json;
using status::cluster_status;

std::string text(const json& from, const char* key) {
    return from.at(key).get<std::string>();
}

std::string head(const cluster_status& all) {
    std::string lines = fmt::format("{}: {}{}\n", all.self,
                                    all.majority ? "a majority is here" : "no majority is here",
                                    all.standby ? "; this node is on standby" : "");
    for (const cluster_status::voter& each : all.voters) {
        lines += fmt::format("  {}{}{}{}\n", each.name,
                             each.lacks_io_uring ? " (engines without io_uring)" : "",
                             each.votes == 1 ? "" : fmt::format(", {} votes", each.votes),
                             !each.here     ? ": its daemon is offline"
                             : each.standby ? ": on standby"
                                            : "");
    }
    for (const cluster_status::fencing_device& each : all.devices) {
        lines +=
            each.broken ? fmt::format("  fencing device {}: {}\n", each.name, each.complaint) : "";
    }
    return lines;
}

std::string record_line(const cluster_status::resource& of) {
    if (!of.last_record) {
        return "  no record of it is committed\n";
    }
    const cluster_status::record& record = *of.last_record;
    return fmt::format("  {}primary: {}, in sync: {}{}{}\n", of.recorded ? "" : "last known, ",
                       record.primary.empty() ? "none" : record.primary,
                       record.in_sync.empty() ? "none"
                                              : fmt::format("{}", fmt::join(record.in_sync, " ")),
                       record.is_held ? ", on hold" : "", record.is_moving ? ", to be moved" : "");
}

std::string node_line(const cluster_status::replica& of, bool is_in_maintenance) {
    if (!of.is_running) {
        return fmt::format("  {}: no engine runs\n", of.node);
    }
    const std::string services =
        is_in_maintenance && of.services == "running" ? "not monitored" : of.services;
    return fmt::format("  {}: {}, {}, {}{}{}\n", of.node, of.primary ? "Primary" : "Secondary",
                       of.is_up_to_date ? "UpToDate"
                       : of.resync_percent
                           ? fmt::format("not UpToDate (resync {} %)", *of.resync_percent)
                           : "not UpToDate",
                       of.connected ? "connected" : "not connected",
                       services == "none" ? "" : ", services " + services,
                       of.trouble.empty() ? "" : "; " + of.trouble);
}

std::string step_lines(const cluster_status::resource& of) {
    std::string lines;
    for (const cluster_status::step& each : of.steps) {
        lines +=
            fmt::format("    {}: {}{}\n", each.name, each.state,
                        each.problem.empty()
                            ? ""
                            : (each.state == "running" ? "; last failure: " : "; ") + each.problem);
    }
    return lines;
}

std::string fault_lines(const cluster_status& all, const std::string& resource) {
    std::string lines;
    for (const auto& [kind, list] : {std::pair{"fault", &all.faults}, {"warning", &all.warnings}}) {
        for (const cluster_status::fault& each : *list) {
            lines += each.resource == resource ? "  " + each.line(kind) + "\n" : "";
        }
    }
    return lines;
}

bool is_selected(const std::string& name, const std::string& wanted) {
    return wanted.empty() || wanted == "all" || name == wanted;
}

result<> check_name(const cluster_status& all, const std::string& wanted) {
    if (is_selected({}, wanted) || all.find(wanted) != nullptr) {
        return {};
    }
    std::vector<std::string_view> known;
    for (const cluster_status::resource& each : all.resources) {
        known.emplace_back(each.name);
    }
    const std::string_view meant = config::nearest(wanted, known);
    return fail(fmt::format("the cluster has no resource '{}'", wanted), {},
                meant.empty() ? "lockstep status lists the resources"
                              : fmt::format("did you mean '{}'?", meant));
}

std::string text_of_status(const status::daemon_answer& said, const std::string& wanted) {
    const cluster_status& all = *said.status;
    std::string out = head(all) + fault_lines(all, "");
    out += all.watchdog.empty() ? "" : fmt::format("  {}\n", all.watchdog);
    for (const cluster_status::resource& resource : all.resources) {
        if (!is_selected(resource.name, wanted)) {
            continue;
        }
        out += fmt::format("{}:\n{}", resource.name, record_line(resource));
        for (const cluster_status::replica& each : resource.replicas) {
            out += node_line(each, resource.maintenance);
            out += each.node == all.self && !resource.maintenance ? step_lines(resource) : "";
        }
        for (const status::distant_copy& each : resource.distant_copies) {
            out += fmt::format("  {}: distant copy, {}\n", each.host, each.state_text());
        }
        out += resource.maintenance ? "  in maintenance\n" : "";
        out += fault_lines(all, resource.name);
        for (const std::string& each : resource.explanations) {
            out += fmt::format("  here: {}\n", each);
        }
        if (!wanted.empty()) {
            out += fmt::format("  {}\n",
                               status::verdict_of(said, resource.name, std::nullopt).sentence);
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

result<std::string> status_for_people(std::string_view status, const std::string& resource,
                                      bool is_terminal) {
    return status::parse_cluster_status(status).and_then([&](cluster_status&& all) {
        return check_name(all, resource).map([&] {
            return is_terminal && resource.empty() ? status::overview_of(all)
                                                   : text_of_status({std::move(all)}, resource);
        });
    });
}

result<std::string> status_for_programs(std::string_view status, const std::string& resource) {
    auto cluster = status::parse_cluster_status(status);
    if (!cluster) {
        return std::string(status) + "\n"; // a script may understand a daemon that we do not
    }
    const status::daemon_answer said{*std::move(cluster)};
    return check_name(*said.status, resource).and_then([&] {
        return read(status, [&](json all) {
            json selected = json::array();
            for (json& each : all.at("resources")) {
                if (const std::string name = text(each, "name"); is_selected(name, resource)) {
                    const status::verdict its =
                        status::verdict_of(said, name, std::nullopt, status::reader::anywhere);
                    each["verdict"] = {{"label", its.label()},
                                       {"safe", its.is_safe()},
                                       {"urgency", static_cast<int>(its.how)},
                                       {"sentence", its.sentence}};
                    selected.push_back(std::move(each));
                }
            }
            all["resources"] = std::move(selected);
            return all.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
        });
    });
}

result<std::string> idle_demotion_for_people(std::string_view before, std::string_view after,
                                             const std::string& resource) {
    const auto earlier = status::parse_cluster_status(before);
    return status::parse_cluster_status(after).map([&](const cluster_status& now) -> std::string {
        const auto* const was = earlier ? earlier->find(resource) : nullptr;
        const auto* const is = now.find(resource);
        if (was == nullptr || is == nullptr ||
            std::ranges::any_of(was->replicas, [&](const auto& each) {
                return each.primary && each.node == now.self;
            })) {
            return {};
        }
        const auto primary = std::ranges::find_if(is->replicas, &cluster_status::replica::primary);
        return fmt::format(
            "lockstep: {} was not Primary of {}, so nothing was demoted{}\n{}", now.self, resource,
            is->held ? "; the resource is on hold until lockstep release " + resource : "",
            primary == is->replicas.end()
                ? ""
                : fmt::format("  -> the Primary is {}: run the command there, or move the resource "
                              "with lockstep evict {}\n",
                              primary->node, resource));
    });
}

result<std::string> explanation_for_people(std::string_view explanation) {
    return read(explanation, text_of_explanation);
}

result<std::string> forced_demotions_for_people(std::string_view status,
                                                const std::string& resource) {
    return status::parse_cluster_status(status).map([&resource](const cluster_status& all) {
        std::string lines;
        for (const cluster_status::resource& entry : all.resources) {
            for (const cluster_status::replica& each : entry.replicas) {
                if ((resource.empty() || entry.name == resource) && each.was_forced) {
                    lines += fmt::format("lockstep: warning: resource {} on {} was {}\n",
                                         entry.name, each.node, each.trouble);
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

#include "agent/status/overview.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/status/verdict.hpp"

namespace lockstep::status {

namespace {

using table_row = std::array<std::string, 6>;

std::string with_commas(const std::vector<std::string>& words) {
    return fmt::format("{}", fmt::join(words, ", "));
}

std::string nodes_summary(const cluster_status& cluster) {
    if (cluster.voters.empty()) {
        return fmt::format("daemons online: {}, no cluster record yet", cluster.members);
    }
    std::vector<std::string> absent;
    for (const cluster_status::voter& each : cluster.voters) {
        if (!each.here || each.standby || (each.name == cluster.self && cluster.standby)) {
            absent.push_back(each.name + (each.here ? " on standby" : " offline"));
        }
    }
    return fmt::format("{} of {} nodes online{}{}",
                       std::ranges::count(cluster.voters, true, &cluster_status::voter::here),
                       cluster.voters.size(),
                       absent.empty() ? "" : " (" + with_commas(absent) + ")",
                       cluster.majority ? "" : ", no majority");
}

std::string resources_summary(const std::vector<verdict>& verdicts) {
    std::vector<std::string> counts;
    for (const std::string_view label : {"needs somebody", "not protected", "in sync", "safe"}) {
        if (const auto count = std::ranges::count(verdicts, label, &verdict::label); count != 0) {
            counts.push_back(fmt::format("{} {}", count, label));
        }
    }
    return counts.empty() ? "no resources" : "resources: " + with_commas(counts);
}

std::string replica_text(const cluster_status::replica& of) {
    const std::string state = !of.is_running      ? "no engine"
                              : of.resync_percent ? fmt::format("resync {} %", *of.resync_percent)
                              : !of.is_up_to_date ? "not UpToDate"
                              : !of.connected     ? "not connected"
                                                  : "";
    return state.empty() ? of.node : fmt::format("{} ({})", of.node, state);
}

// The daemon knows of an offline replica only while the record has it in sync.
std::string replicas_cell(const cluster_status::resource& of) {
    std::vector<std::string> all;
    for (const cluster_status::replica& each : of.replicas) {
        if (std::ranges::count(of.distant_copies, each.node, &distant_copy::host) == 0) {
            all.push_back(replica_text(each));
        }
    }
    for (const std::string& each : of.last_record.value_or(cluster_status::record{}).in_sync) {
        if (std::ranges::count(of.replicas, each, &cluster_status::replica::node) == 0 &&
            std::ranges::count(of.distant_copies, each, &distant_copy::host) == 0) {
            all.push_back(each + " (offline)");
        }
    }
    for (const distant_copy& each : of.distant_copies) {
        all.push_back(each.host + (each.away_since == 0 ? " (distant)" : " (distant, away)"));
    }
    return with_commas(all);
}

std::string relations_cell(const cluster_status& cluster, const cluster_status::resource& of) {
    std::vector<std::string> all;
    for (const std::string& each : of.needs) {
        const cluster_status::resource* const other = cluster.find(each);
        const bool is_with = other != nullptr && !of.group.empty() && other->group == of.group;
        all.push_back((is_with ? "with " : "after ") + each);
    }
    for (const std::string& each : of.apart) {
        all.push_back("apart " + each);
    }
    return with_commas(all);
}

std::string service_cell(const cluster_status::resource& of) {
    if (of.maintenance) {
        return "maintenance";
    }
    if (const auto& forecast = of.pacemaker) {
        return !forecast->unknown.empty() ? "unknown"
               : !forecast->down.empty()  ? "down"
               : forecast->has_service    ? "running"
                                          : "";
    }
    const auto primary = std::ranges::find_if(of.replicas, &cluster_status::replica::primary);
    std::vector<std::string> words;
    if (primary != of.replicas.end() && primary->services != "none") {
        words.push_back(primary->services);
    }
    if (of.held) {
        words.emplace_back("on hold");
    }
    if (of.last_record && of.last_record->is_moving) {
        words.emplace_back("moving");
    }
    return with_commas(words);
}

table_row row_of(const cluster_status& cluster, const cluster_status::resource& of,
                 const verdict& judged) {
    std::vector<std::string> primaries;
    for (const cluster_status::replica& each : of.replicas) {
        if (each.primary) {
            primaries.push_back(each.node);
        }
    }
    return {of.name,
            primaries.empty() ? "none" : with_commas(primaries),
            service_cell(of),
            replicas_cell(of),
            relations_cell(cluster, of),
            std::string(judged.label())};
}

// A column without any entry is left out.
std::string table_text(std::vector<table_row> rows) {
    const table_row heads = {"RESOURCE", "PRIMARY", "SERVICE", "REPLICAS", "RELATIONS", "VERDICT"};
    std::array<std::size_t, std::tuple_size_v<table_row>> widths{};
    for (const table_row& row : rows) {
        for (std::size_t at = 0; at < row.size(); ++at) {
            if (!row[at].empty()) {
                widths[at] = std::max({widths[at], row[at].size(), heads[at].size()});
            }
        }
    }
    rows.insert(rows.begin(), heads);
    std::string lines;
    for (const table_row& row : rows) {
        for (std::size_t at = 0; at + 1 < row.size(); ++at) {
            if (widths[at] != 0) {
                lines += fmt::format("{:<{}}  ", row[at].empty() ? "-" : row[at], widths[at]);
            }
        }
        lines += row.back() + "\n";
    }
    return lines;
}

// Resources that have the same problem share its line.
class problem_list {
public:
    explicit problem_list(const cluster_status& cluster) : cluster_(cluster) {
        if (!cluster.majority && !cluster.voters.empty()) {
            add("",
                fmt::format("{} has no majority, so it promotes nothing. Start lockstepd on the "
                            "offline nodes, or repair the network.",
                            cluster.self));
        }
        add_faults(cluster.faults, "fault");
        add_faults(cluster.warnings, "warning");
        const bool names_device =
            std::ranges::count(cluster.faults, "fencing-device", &cluster_status::fault::part) != 0;
        for (const cluster_status::fencing_device& each : cluster.devices) {
            if (each.broken && !names_device) {
                add("", fmt::format("fencing device {} on {}: {}", each.name, cluster.self,
                                    each.complaint));
            }
        }
    }

    void add_resource(const cluster_status::resource& of, const verdict& judged) {
        // The line of a fault has the remedy, so it replaces a verdict that only repeats it.
        const bool is_listed =
            (!cluster_.majority && of.was_recorded && judged.how != urgency::at_once) ||
            (!judged.quoted.empty() && std::ranges::all_of(judged.quoted, [this](const auto& each) {
                return of_faults_.contains(each);
            }));
        add(of.name, is_listed ? "" : judged.problem);
        for (const cluster_status::replica& each : of.replicas) {
            const bool is_configured =
                each.trouble_kind == "excluded" || each.trouble_kind == "distant-copy";
            if (!each.trouble.empty() && !is_configured && !of_faults_.contains(each.trouble) &&
                std::ranges::count(judged.quoted, each.trouble) == 0) {
                add(of.name, fmt::format("On {}, {}.", each.node, each.trouble));
            }
        }
        for (const distant_copy& each : of.distant_copies) {
            add(of.name, each.is_well() ? "" : each.sentence());
        }
        if (of.engine && !of.engine->warning.empty()) {
            add(of.name, fmt::format("Warning on {}: {}", cluster_.self, of.engine->warning));
        }
    }

    std::string lines() const {
        constexpr std::size_t named_max = 5;
        std::string all;
        for (auto [problem, names] : entries_) {
            if (const std::size_t count = names.size(); count > named_max) {
                names.resize(named_max);
                names.push_back(fmt::format("and {} more", count - named_max));
            }
            all +=
                fmt::format("- {}{}{}\n", with_commas(names), names.empty() ? "" : ": ", problem);
        }
        return all.empty() ? all : "\n" + all;
    }

private:
    using entry = std::pair<std::string, std::vector<std::string>>; // a problem, and its resources

    void add_faults(const std::vector<cluster_status::fault>& all, std::string_view level) {
        for (const cluster_status::fault& each : all) {
            add(each.resource, each.line(level));
            of_faults_.insert(each.text);
        }
    }

    void add(const std::string& resource, const std::string& problem) {
        if (problem.empty()) {
            return;
        }
        const auto same = std::ranges::find(entries_, problem, &entry::first);
        entry& its = same != entries_.end() ? *same : entries_.emplace_back(entry{problem, {}});
        if (!resource.empty() && std::ranges::count(its.second, resource) == 0) {
            its.second.push_back(resource);
        }
    }

    const cluster_status& cluster_;
    std::vector<entry> entries_;
    std::set<std::string> of_faults_; // their texts
};

} // namespace

std::string overview_of(const cluster_status& cluster) {
    const daemon_answer said{cluster};
    std::vector<verdict> verdicts;
    std::vector<table_row> rows;
    problem_list problems(cluster);
    for (const cluster_status::resource& each : cluster.resources) {
        verdicts.push_back(verdict_of(said, each.name, std::nullopt, reader::anywhere));
        rows.push_back(row_of(cluster, each, verdicts.back()));
        problems.add_resource(each, verdicts.back());
    }
    return fmt::format("{}: {}; {}\n{}{}", cluster.self, nodes_summary(cluster),
                       resources_summary(verdicts),
                       rows.empty() ? "" : "\n" + table_text(std::move(rows)), problems.lines());
}

} // namespace lockstep::status

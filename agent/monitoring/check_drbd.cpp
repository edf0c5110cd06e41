// check_drbd: the resources of this node for Nagios and whatever runs its plug-ins.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdmon/cluster_watch.hpp"
#include "agent/drbdsetup/engines.hpp"

namespace {

using namespace lockstep;
using words = std::vector<std::string>;

constexpr int unknown = 3;
constexpr std::array<std::string_view, 4> levels = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};

struct wishes {
    words devices; // "all", names of resources, or minors
    std::string role;
    words fine;
    words warnings;
    words critical;
};

bool contains(const words& all, std::string_view word) {
    return std::find(all.begin(), all.end(), word) != all.end();
}

bool is_asked_for(const wishes& by, const control::snapshot& resource) {
    return by.devices.empty() || contains(by.devices, "all") ||
           contains(by.devices, resource.resource) ||
           std::any_of(resource.volumes.begin(), resource.volumes.end(), [&](const auto& each) {
               return contains(by.devices, std::to_string(each.minor));
           });
}

words states_of(const control::snapshot& resource) {
    words all = {std::string(state::name(resource.role)),
                 std::string(state::name(resource.first_connection().state))};
    for (const control::volume_snapshot& each : resource.volumes) {
        all.emplace_back(state::name(each.state.disk));
    }
    for (const control::connection_snapshot& connection : resource.connections) {
        for (const control::peer_device_snapshot& each : connection.peer_devices) {
            all.emplace_back(state::name(each.state.connection));
            all.emplace_back(state::name(each.state.peer_disk));
        }
    }
    return all;
}

// Whoever knows better says so by states.
int level_of(const wishes& by, const control::snapshot& resource, urgency how) {
    const words states = states_of(resource);
    const auto has = [&](const words& some) {
        return std::any_of(some.begin(), some.end(),
                           [&](const std::string& each) { return contains(states, each); });
    };
    const bool is_misplaced = !by.role.empty() && by.role != state::name(resource.role);
    return has(by.critical) || is_misplaced ? 2
           : has(by.warnings)               ? 1
           : has(by.fine)                   ? 0
                                            : static_cast<int>(how);
}

// Towards the peer that differs most.
std::uint64_t out_of_sync_kib(const control::snapshot& resource, std::uint32_t volume) {
    std::uint64_t most = 0;
    for (const control::connection_snapshot& each : resource.connections) {
        most = std::max(most, each.peer_device(volume).out_of_sync_kib);
    }
    return most;
}

bool wants_all(const wishes& by) {
    return by.devices.empty() || contains(by.devices, "all");
}

// Resources that should run, but have no engine. `found` has the names and minors of the others.
words missing_engines(const wishes& by, const control::runtime_directory& where,
                      const words& found) {
    words all;
    for (const std::string& each : wants_all(by) ? where.started() : by.devices) {
        if (!contains(found, each) &&
            (where.is_started(each) || std::ranges::any_of(by.devices, [&](const auto& other) {
                 return contains(found, other);
             }))) {
            all.push_back(each +
                          (where.is_started(each) ? ": its engine has died." : " is not up."));
        }
    }
    return all;
}

// --ok overrules a fault only by a state that this fault causes.
bool is_accepted(const wishes& by, const std::string& part) {
    const words states =
        part == "disk" ? words{"Diskless", "Failed"}
        : part == "replication" || part == "node"
            ? words{"WFConnection", "StandAlone", "Unconnected", "DUnknown", "Outdated"}
            : words{};
    return std::ranges::any_of(states, [&](const auto& each) { return contains(by.fine, each); });
}

int add_cluster_faults(const wishes& by, const status::cluster_status& cluster,
                       const words& checked, words& problems) {
    int worst = 0;
    const auto add = [&](const status::cluster_status::fault& each, const char* kind, int level) {
        if (each.resource.empty() || wants_all(by) || contains(checked, each.resource)) {
            problems.push_back(each.line(kind));
            worst = std::max(worst, level);
        }
    };
    for (const auto& each : cluster.faults) {
        add(each, "fault", each.part == "service" ? 2 : is_accepted(by, each.part) ? 0 : 1);
    }
    for (const auto& each : cluster.warnings) {
        add(each, "warning", each.has_ended ? 0 : 1);
    }
    return worst;
}

// Command lines for the classic plug-in also name states of DRBD 0.7 and 8.0.
std::optional<std::string> unknown_state(const wishes& by) {
    words known = {"Unconfigured", "SyncingAll", "SyncingQuick", "SyncPaused"};
    for (std::uint8_t each = 0; each <= static_cast<std::uint8_t>(state::connection::behind);
         ++each) {
        known.emplace_back(state::name(state::connection{each}));
        known.emplace_back(state::name(state::disk{each}));
        known.emplace_back(state::name(state::role{each}));
    }
    for (const words* list : {&by.fine, &by.warnings, &by.critical}) {
        for (const std::string& each : *list) {
            if (!contains(known, each)) {
                return each;
            }
        }
    }
    return std::nullopt;
}

int check(const wishes& by) {
    if (const auto word = unknown_state(by)) {
        fmt::print("DRBD UNKNOWN: {} is no state; spell it as /proc/drbd does, as in StandAlone\n",
                   *word);
        return unknown;
    }
    const control::runtime_directory where;
    if (where.forbidden()) {
        fmt::print("DRBD UNKNOWN: only root may look into {}\n", where.root());
        return unknown;
    }
    drbdmon::cluster_watch watch;
    watch.ask();
    const auto engines = drbdsetup::engines(where).look_at_all();
    const status::daemon_answer daemon = watch.answer();
    int worst = 0;
    words problems;
    words numbers;
    words found;
    words checked;
    for (const drbdsetup::sighting& each : engines) {
        found.push_back(each.resource);
        if (!each.state) {
            worst = std::max(worst, 2);
            problems.push_back(fmt::format("{}: its engine does not answer", each.resource));
            continue;
        }
        if (!is_asked_for(by, *each.state)) {
            continue;
        }
        checked.push_back(each.resource);
        const status::verdict judged =
            status::verdict_of(daemon, each.resource, health_of(*each.state));
        const int level = level_of(by, *each.state, judged.how);
        worst = std::max(worst, level);
        if (level != 0) {
            problems.push_back(fmt::format("{} is {}: {}", each.resource,
                                           state::name(each.state->role), judged.sentence));
        }
        for (const control::volume_snapshot& volume : each.state->volumes) {
            found.push_back(std::to_string(volume.minor));
            numbers.push_back(fmt::format("drbd{}_oos={}KB", volume.minor,
                                          out_of_sync_kib(*each.state, volume.volume)));
        }
    }
    for (std::string& each : missing_engines(by, where, found)) {
        worst = 2;
        problems.push_back(std::move(each));
    }
    const std::size_t count = checked.size();
    if (count == 0 && problems.empty()) {
        fmt::print("DRBD UNKNOWN: no such resource runs here\n");
        return unknown;
    }
    if (daemon.status) {
        worst = std::max(worst, add_cluster_faults(by, *daemon.status, checked, problems));
    }
    std::string text = problems.empty()
                           ? fmt::format("{} {}", count, count == 1 ? "resource" : "resources")
                           : fmt::format("{}", fmt::join(problems, " "));
    std::ranges::replace_if(
        text, [](char letter) { return letter == '|' || letter == '\n'; }, ' ');
    fmt::print("DRBD {}: {} | {}\n", levels.at(static_cast<std::size_t>(worst)), text,
               fmt::join(numbers, " "));
    return worst;
}

void give_up(int /*signal*/) {
    constexpr std::string_view line =
        "DRBD UNKNOWN: an engine or lockstepd did not answer within the timeout\n";
    [[maybe_unused]] const ssize_t written = ::write(STDOUT_FILENO, line.data(), line.size());
    ::_exit(unknown);
}

} // namespace

int main(int argc, char** argv) {
    wishes by;
    CLI::App program("the resources of this node, for Nagios", "check_drbd");
    program.add_option("-d,--device", by.devices, "minors or resources; all is the default")
        ->delimiter(',');
    program.add_option("-r,--role", by.role, "the role that this node must have")
        ->check(CLI::IsMember({"Primary", "Secondary"}));
    program.add_option("-o,--ok", by.fine, "states that are fine: SyncTarget, StandAlone, ...")
        ->delimiter(',');
    program.add_option("-w,--warning", by.warnings, "states to warn of")->delimiter(',');
    program.add_option("-c,--critical", by.critical, "states that are critical")->delimiter(',');
    unsigned timeout_s = 0;
    program.add_option("-t,--timeout", timeout_s, "seconds after which the result is UNKNOWN");
    program.set_version_flag("-V,--version", "check_drbd " LOCKSTEP_VERSION);
    try {
        program.parse(argc, argv);
    } catch (const CLI::ParseError& problem) {
        if (program.exit(problem) == 0) {
            return 0;
        }
        fmt::print("DRBD UNKNOWN: {}\n", problem.what());
        return unknown;
    }
    std::signal(SIGALRM, give_up);
    ::alarm(timeout_s);
    return check(by);
}

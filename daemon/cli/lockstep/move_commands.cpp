#include "daemon/cli/lockstep/move_commands.hpp"

#include <algorithm>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/daemon_client/client.hpp"
#include "agent/status/departure.hpp"

namespace lockstep::daemon {

namespace {

using namespace std::chrono_literals;

// A resync begins a moment after the connection, and the record follows a moment after its end.
constexpr auto resync_seen_within = 3s;
constexpr auto preview_interval = 250ms;

struct preview {
    std::string node;
    std::string refusal;
    std::string first_stop;
    std::vector<std::string> changes;
    std::vector<std::string> stalled;   // resources with one good copy, and no resync
    std::vector<std::string> resyncing; // the same with a resync: "r0 (12 %)"
};

result<preview> ask_for_preview(request move, std::chrono::seconds limit) {
    move.what = move.what == verb::evict       ? verb::preview_evict
                : move.what == verb::rebalance ? verb::preview_rebalance
                                               : verb::preview_standby;
    const auto said = ask(move, limit);
    if (!said || said->code != 0) {
        return fail(!said ? said.error().text()
                    : said->code == 2
                        ? "this lockstepd is older than its tools, and has no preview: restart it"
                        : said->text);
    }
    try {
        const auto text = nlohmann::json::parse(said->text);
        preview made{
            text.at("node"), text.at("refusal"), text.at("first-stop"), text.at("changes"), {}, {}};
        for (const auto& each : text.at("only-copies")) {
            const std::string name = each.at("resource");
            if (each.contains("resync-percent")) {
                made.resyncing.push_back(
                    fmt::format("{} ({} %)", name, each.at("resync-percent").get<int>()));
            } else {
                made.stalled.push_back(name);
            }
        }
        return made;
    } catch (const nlohmann::json::exception& wrong) {
        return fail(wrong.what(), "answer of lockstepd",
                    "check that lockstep and lockstepd have the same version");
    }
}

std::string listed(std::vector<std::string> names) {
    constexpr std::size_t named_max = 5;
    if (const std::size_t all = names.size(); all > named_max) {
        names.resize(named_max);
        names.push_back(fmt::format("and {} more", all - named_max));
    }
    return fmt::format("{}", fmt::join(names, ", "));
}

std::string only_copy_text(const preview& of) {
    return fmt::format("{} has the only good copy of {}", of.node,
                       listed(of.stalled.empty() ? of.resyncing : of.stalled));
}

bool is_leave(const request& move) {
    return move.what == verb::leave || move.what == verb::leave_for_reboot;
}

// evict refuses by itself if no other node is in sync, and says more about it.
result<> verdict_on(const request& move, const preview& last) {
    if (is_leave(move)) {
        fmt::print(stderr, "lockstep: warning: {}, and leaves nevertheless\n",
                   only_copy_text(last));
    }
    if (is_leave(move) || (move.what == verb::evict && !last.stalled.empty())) {
        return {};
    }
    return fail(only_copy_text(last) + (last.stalled.empty() ? ", and the resync has not ended"
                                                             : ", and no resync runs"),
                {},
                fmt::format("{}{}",
                            last.stalled.empty()
                                ? "wait for it, for example with lockstep --wait 3600"
                                : "connect another replica and let it resync",
                            move.what == verb::evict ? "" : "; --force stops the services anyway"));
}

} // namespace

result<> print_preview(const request& move, std::chrono::seconds limit, bool is_real) {
    auto asked = ask_for_preview(move, limit);
    for (const auto end = std::chrono::steady_clock::now() + resync_seen_within;
         asked && !asked->stalled.empty() && std::chrono::steady_clock::now() < end;) {
        std::this_thread::sleep_for(preview_interval);
        asked = ask_for_preview(move, limit);
    }
    return asked.and_then([&](const preview& seen) -> result<> {
        for (std::string each : seen.changes) {
            constexpr std::string_view planned = " would move ";
            if (const std::size_t at = each.find(planned); is_real && at != std::string::npos) {
                each.replace(at, planned.size(), " moves ");
            }
            fmt::print("{}\n", each);
        }
        std::fflush(stdout);
        if (seen.stalled.empty() && !seen.resyncing.empty()) {
            fmt::print("{}, so the command would first wait for the resync\n",
                       only_copy_text(seen));
            return {};
        }
        if (!seen.refusal.empty()) {
            return fail(seen.refusal);
        }
        fmt::print("{}", !seen.changes.empty() ? ""
                         : is_real             ? "No resource needs to move.\n"
                                               : "No resource would move.\n");
        return seen.stalled.empty() ? result<>{} : verdict_on(move, seen);
    });
}

result<> check_quorum_without(const std::string& node, const std::string& resource) {
    request what;
    what.what = verb::status;
    const auto cluster = ask(what, 5s).and_then(
        [](const answer& said) { return status::parse_cluster_status(said.text); });
    // A node that leaves disconnects its replicas by drbdadm, which asks here too.
    if (!cluster || (node.empty() && cluster->leaves)) {
        return {};
    }
    const std::string cost =
        status::quorum_cost_of_departure(*cluster, node.empty() ? cluster->self : node, resource);
    return cost.empty() ? result<>{} : fail(cost, {}, "bring the distant copy back first");
}

result<std::string> stopped_by(const request& move) {
    return ask_for_preview(move, 30s).map([](const preview& seen) { return seen.first_stop; });
}

// If the daemon has no preview, the move itself reports what is wrong.
result<> await_second_copies(const request& move, std::optional<std::chrono::seconds> limit) {
    using clock = std::chrono::steady_clock;
    const auto began = clock::now();
    auto resync_seen_at = is_leave(move) ? began - resync_seen_within : began;
    std::string told;
    for (;; std::this_thread::sleep_for(preview_interval)) {
        const auto seen = ask_for_preview(move, std::min(limit.value_or(30s), 30s));
        if (!seen || (seen->stalled.empty() && seen->resyncing.empty())) {
            return {};
        }
        if (!seen->resyncing.empty() && (seen->stalled.empty() || is_leave(move))) {
            resync_seen_at = clock::now();
            const std::string line =
                fmt::format("{} has the only good copy of {}: waiting for the resync", seen->node,
                            listed(seen->resyncing));
            if (std::exchange(told, line) != line) {
                fmt::print(stderr, "lockstep: {}\n", line);
            }
        }
        if (clock::now() >= resync_seen_at + resync_seen_within ||
            (limit && clock::now() >= began + *limit)) {
            return verdict_on(move, *seen);
        }
    }
}

} // namespace lockstep::daemon

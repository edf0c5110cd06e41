#include "daemon/cli/lockstep/move_commands.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/daemon_client/client.hpp"
#include "agent/status/departure.hpp"
#include "agent/status/service_progress.hpp"

namespace lockstep::daemon {

namespace {

using namespace std::chrono_literals;

// A resync begins a moment after the connection. A moment after its end the record follows, and
// so does the target's report that it can take the resource.
constexpr auto resync_seen_within = 3s;
constexpr auto preview_interval = 250ms;

struct previewed_move {
    std::string resource;
    std::string from;
    std::string to;       // empty: it would stop
    std::string obstacle; // why it would not run afterwards
    std::string text;

    bool would_run() const { return !to.empty() && obstacle.empty(); }
};

struct preview {
    std::string node;
    std::string refusal;
    std::vector<std::string> changes;
    std::vector<std::string> stalled;        // resources with one good copy, and no resync
    std::vector<std::string> resyncing;      // the same with a resync: "r0 (12 %)"
    std::vector<std::string> real_changes{}; // in the present tense, if the daemon gives the values
    std::string for_programs{};
    std::vector<previewed_move> moves{};

    bool has_second_copies() const { return stalled.empty() && resyncing.empty(); }
    bool lacks_target() const { return has_second_copies() && !refusal.empty(); }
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
        preview made{text.at("node"), text.at("refusal"), text.at("changes"), {}, {}};
        for (const auto& each : text.at("only-copies")) {
            const std::string name = each.at("resource");
            if (each.contains("resync-percent")) {
                made.resyncing.push_back(
                    fmt::format("{} ({} %)", name, each.at("resync-percent").get<int>()));
            } else {
                made.stalled.push_back(name);
            }
        }
        made.real_changes = made.changes;
        const auto moves = text.value("moves", nlohmann::json::array());
        for (std::size_t at = 0; at < std::min(moves.size(), made.changes.size()); ++at) {
            const auto& to = moves[at].at("to");
            made.moves.push_back({moves[at].at("resource"), moves[at].at("from"),
                                  to.is_null() ? "" : to.get<std::string>(),
                                  moves[at].at("obstacle"), made.changes[at]});
            if (const previewed_move& each = made.moves.back(); !each.to.empty()) {
                made.real_changes[at] =
                    fmt::format("{} moves from {} to {}{}", each.resource, each.from, each.to,
                                each.obstacle.empty() ? "" : ", and waits there: " + each.obstacle);
            }
        }
        made.for_programs = text.dump(2);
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
                last.stalled.empty() ? "wait for it, for example with lockstep --wait 3600"
                                     : "connect another replica and let it resync");
}

std::string lines_of(const preview& seen, bool is_real) {
    std::string lines;
    for (const std::string& each : is_real ? seen.real_changes : seen.changes) {
        lines += each + "\n";
    }
    if (seen.stalled.empty() && !seen.resyncing.empty()) {
        return lines + only_copy_text(seen) + ", so the command would first wait for the resync\n";
    }
    return !lines.empty() || !seen.refusal.empty() ? lines
           : is_real                               ? "No resource needs to move.\n"
                                                   : "No resource would move.\n";
}

// Returns the first preview that is not `unsettled`, or the last one within `patience`. The daemon
// tells its clients of no changes, so this asks again.
result<preview> settled_preview(const request& move, std::chrono::seconds limit,
                                std::chrono::seconds patience,
                                const std::function<bool(const preview&)>& unsettled) {
    auto asked = ask_for_preview(move, limit);
    for (const auto end = std::chrono::steady_clock::now() + patience;
         asked && unsettled(*asked) && std::chrono::steady_clock::now() < end;) {
        std::this_thread::sleep_for(preview_interval);
        asked = ask_for_preview(move, limit);
    }
    return asked;
}

// If no target reports in time, the move itself is refused and says why.
void await_target(const request& move, std::chrono::seconds limit) {
    const auto patience = std::min<std::chrono::seconds>(limit, resync_seen_within);
    fmt::print(stderr, "lockstep: waiting up to {} s for a node that can take {}\n",
               patience.count(), move.resource);
    (void)settled_preview(move, limit, patience, &preview::lacks_target);
}

// Null if there is none.
const previewed_move* first_refused_stop(const preview& seen, const status::cluster_status& before,
                                         refused_stops refused) {
    const auto found = std::ranges::find_if(seen.moves, [&](const previewed_move& each) {
        const auto* const known = before.find(each.resource);
        return !each.would_run() && (refused == refused_stops::all ||
                                     (refused == refused_stops::of_services && known != nullptr &&
                                      !status::serving_node(*known).empty()));
    });
    return found != seen.moves.end() ? &*found : nullptr;
}

planned_moves moves_in(const preview& seen, const request& move) {
    planned_moves made{seen.node, {}, {}};
    const bool has_target = move.what == verb::evict && !move.node.empty();
    for (const previewed_move& each : seen.moves) {
        if (each.would_run()) {
            made.arrivals.push_back({each.resource, each.from, has_target ? each.to : ""});
        } else {
            made.stops.push_back(fmt::format("{} does not run now{}{}", each.resource,
                                             each.obstacle.empty() ? "" : ": ", each.obstacle));
        }
    }
    // A node may become able to take the resource between the preview and the move.
    if (move.what == verb::evict && seen.moves.empty()) {
        made.arrivals.push_back({move.resource});
    }
    return made;
}

} // namespace

result<> print_preview(const request& move, std::chrono::seconds limit, preview_form form) {
    auto asked = settled_preview(move, limit, resync_seen_within, [](const preview& seen) {
        return !seen.stalled.empty() || seen.lacks_target();
    });
    return asked.and_then([&](const preview& seen) -> result<> {
        fmt::print("{}", form == preview_form::json ? seen.for_programs + "\n"
                                                    : lines_of(seen, form == preview_form::real));
        std::fflush(stdout);
        if (seen.stalled.empty() && !seen.resyncing.empty()) {
            return {};
        }
        if (!seen.refusal.empty()) {
            return fail(seen.refusal);
        }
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

result<planned_moves> plan_moves(const request& move, const status::cluster_status& before,
                                 refused_stops refused, std::chrono::seconds limit) {
    const auto has_stop = [&](const preview& seen) {
        return first_refused_stop(seen, before, refused) != nullptr;
    };
    return settled_preview(move, limit, resync_seen_within, has_stop)
        .and_then([&](const preview& seen) -> result<planned_moves> {
            const previewed_move* const stop = first_refused_stop(seen, before, refused);
            if (stop == nullptr) {
                return moves_in(seen, move);
            }
            const bool can_be_forced =
                refused == refused_stops::of_services &&
                (move.what == verb::standby || move.what == verb::node_standby);
            return fail(stop->text, {},
                        fmt::format("correct that first, or stop the resource by {}",
                                    can_be_forced ? "adding --force" : "lockstep demote"));
        });
}

// If the daemon has no preview, the move itself reports what is wrong.
result<> await_second_copies(const request& move, std::optional<std::chrono::seconds> limit) {
    using clock = std::chrono::steady_clock;
    const auto began = clock::now();
    const auto answer_limit = std::min(limit.value_or(30s), 30s);
    auto resync_seen_at = is_leave(move) ? began - resync_seen_within : began;
    std::string told;
    for (;; std::this_thread::sleep_for(preview_interval)) {
        const auto seen = ask_for_preview(move, answer_limit);
        if (seen && seen->lacks_target()) {
            await_target(move, answer_limit);
        }
        if (!seen || seen->has_second_copies()) {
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

// What `lockstep standby`, `leave`, `evict` and `rebalance` do before they ask for the move: show
// its effect, and wait while the node has the only good copy of a resource.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/daemon_client/request.hpp"
#include "daemon/cli/lockstep/arrival.hpp"

namespace lockstep::daemon {

// `real`: the request follows, so the lines say what is done.
enum class preview_form : std::uint8_t { planned, real, json };

// Prints what the request would do. An error says why it would be refused.
result<> print_preview(const request& move, std::chrono::seconds limit, preview_form form);

// Which stops of resources make a request fail before it has moved anything.
enum class refused_stops : std::uint8_t { none, of_services, all };

struct planned_moves {
    std::string node; // that the resources leave; empty for a rebalance
    std::vector<arrival> arrivals;
    std::vector<std::string> stops; // a sentence for each resource that will not run
};

result<planned_moves> plan_moves(const request& move, const status::cluster_status& before,
                                 refused_stops refused, std::chrono::seconds limit);

// Waits while a resync creates a second copy, with progress on standard error, at most for `limit`.
// An evict that no node could take then waits a few seconds for the report of one.
// An error: the move must not begin. A leave is never refused, because a shutdown has to end.
result<> await_second_copies(const request& move, std::optional<std::chrono::seconds> limit);

// It fails if a service would lose its quorum without that node; an empty name stands for this
// one. A daemon that does not answer has no objection.
result<> check_quorum_without(const std::string& node, const std::string& resource = {});

} // namespace lockstep::daemon

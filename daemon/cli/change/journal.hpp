// The steps of one change of the cluster, and how far it has come. Every node stores a copy, and
// the steps are plain data, so any node can finish the change or put it back. No I/O.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::change {

// The driver is the process that runs the steps.
enum class place : std::uint8_t {
    driver,
    driver_on_node, // the driver must be on the action's only node
    nodes,          // each of the action's nodes runs it
};

enum class if_offline : std::uint8_t {
    needed,
    deferred, // the node runs the action when it returns
    skipped,
};

// An action of the driver that must succeed just before each attempt of another action. An earlier
// step cannot stand in for it, because the change may pause between two steps for any time.
struct precondition {
    std::string name{}; // empty: there is none
    std::string arguments{};

    bool operator==(const precondition&) const = default;
};

// Invariant: an action may be interrupted anywhere, and repeated. An inverse also works if its
// action was only begun.
struct action {
    std::string name{};      // empty: there is nothing to do
    std::string arguments{}; // JSON
    std::string text{};      // for people: "Stop the services of r0"
    place runs = place::driver;
    std::vector<std::string> nodes{};
    if_offline absent = if_offline::needed;
    precondition condition{}; // a deferred run has none

    bool operator==(const action&) const = default;
};

struct step {
    action forward{};
    action inverse{};
    bool is_final = false; // once it has begun, the change can only be finished

    bool operator==(const step&) const = default;
};

enum class phase : std::uint8_t {
    forward,
    backward,
    finished,
    put_back,
    kept, // it has failed, and its state stays at the administrator's wish
};

// Each new driver begins a term, and the nodes refuse the drivers of earlier terms.
struct revision {
    std::uint64_t term = 0;
    std::uint64_t count = 0;

    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 sees the 0 of the comparison
    auto operator<=>(const revision&) const = default;
};

struct journal {
    revision at{};
    std::uint64_t id = 0;  // 0: the cluster has had no change yet
    std::string command{}; // "grow r0 20G"
    std::string driver{};  // its node; empty: it has left, and another one may go on
    phase now = phase::finished;
    std::vector<step> steps{}; // empty after the end, because they may hold secrets
    std::size_t position = 0;  // the step that has begun, or whose inverse has
    bool keeps_failure = false;
    std::string failure{};              // why it goes backward
    std::string obstacle{};             // why the last driver could not go on
    bool is_stuck = false;              // the obstacle needs an administrator
    std::vector<std::string> awaited{}; // the obstacle is that these nodes are offline
    std::vector<std::string> warnings{};
    std::vector<action> deferred{}; // each for one node; they outlast the change

    bool is_open() const { return now == phase::forward || now == phase::backward; }
    bool can_be_put_back() const;
    // These two need an open change.
    const action& current() const;
    std::string progress_text() const; // "[2/5] Stop the services of r0"

    bool operator==(const journal&) const = default;
};

// Whether a node replaces its copy. `base` is the revision that the sender has continued from, so
// a sender that has missed a revision is refused.
bool may_replace(const journal& stored, const journal& offered, revision base);

// It must fit into one message of corosync, also as a quoted text.
constexpr std::size_t journal_bytes_max = std::size_t{512} << 10U;

std::string encode(const journal& what);
result<journal> decode_journal(std::string_view text);

} // namespace lockstep::change

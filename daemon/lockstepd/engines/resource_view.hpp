// Follows the stream of events of all engines, and derives the arbiter's facts from each resource's
// status and from the order of its changes. Sans I/O.
//
// A stream begins with what exists. What was known before is replaced by that, and as nobody knows
// what happened between two streams, everything may have: each engine counts as started, each link
// as lost at the latest then.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/status/event_reducer.hpp"
#include "daemon/arbiter/pair_arbiter.hpp"

namespace lockstep::engines {

using arbiter::engine_facts;
using arbiter::instant;
using status::event_line;

struct facts_change {
    std::string resource;
    engine_facts facts; // not running: the engine is gone
};

class resource_view {
public:
    // Another stream begins: half of what the one before it said exists is worth nothing.
    void begin();
    // `now`: when it was read.
    void take(const event_line& event, instant now);
    // The resources whose facts are others than when they were told last. None while a stream has
    // not said all that exists.
    std::vector<facts_change> changes();
    bool is_complete() const { return !begun_; } // the stream has said all that exists
    // Null: there is no such engine.
    const control::snapshot* status_of(const std::string& resource) const;
    std::vector<std::string> resources() const;
    // Of its only volume; none: there is no such engine, or it has more of them, or none.
    std::optional<std::uint32_t> minor_of(const std::string& resource) const;
    // The node id of a peer that is Primary, and whose bit is set in `among`.
    std::optional<std::uint32_t> primary_peer_of(const std::string& resource,
                                                 std::uint32_t among) const;
    // How good a promotion would be, by resource; 0: it is not possible. Without engines that do
    // not say, as DRBD 8.4 in the kernel.
    std::map<std::string, std::uint32_t> promotion_scores() const;

private:
    struct engine {
        status::reported_resource reported;
        std::set<std::uint32_t> had_disk; // the volumes that have had one under this engine
        std::set<std::uint32_t> meeting;  // peers that are linked, but do not replicate yet
        bool split_brain = false;
        std::uint64_t refusals = 0; // that the facts do not count yet
        instant started = 0;
        std::uint64_t last_disk_call = 0; // of the fence-disk handler
        std::uint64_t disk_call = 0;      // as in engine_facts
    };
    // What stays when the engine goes.
    struct history {
        bool linked = false; // now
        engine_facts facts;  // now
        std::optional<engine_facts> told;
    };
    using engines = std::map<std::string, engine>;

    void take_exists(const event_line& event);
    void take_end_of_exists(instant now);
    void take_rename(const event_line& event, instant now);
    void look(const std::string& resource, instant now);

    static void follow(engine& of, const event_line& event);
    static void follow_link(engine& of, const control::connection_snapshot& now, bool was_linked);
    static engine_facts facts_of(const engine& known);

    engines engines_;
    std::optional<engines> begun_; // while a stream says what exists
    std::map<std::string, history> histories_;
    std::set<std::string> changed_;
};

} // namespace lockstep::engines

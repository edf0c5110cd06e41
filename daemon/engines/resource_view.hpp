// What the events of all engines say of each resource. Sans I/O: events go in, facts come out.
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

#include "daemon/arbiter/resource_arbiter.hpp"
#include "daemon/engines/event_lines.hpp"

namespace lockstep::engines {

using arbiter::engine_facts;
using arbiter::instant;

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
    // Of its only volume; none: there is no such engine, or it has more of them, or none.
    std::optional<std::uint32_t> minor_of(const std::string& resource) const;
    std::optional<std::uint32_t> primary_peer_of(const std::string& resource) const;
    // How good a promotion would be, by resource; 0: it is not possible. Without engines that do
    // not say, as DRBD 8.4 in the kernel.
    std::map<std::string, std::uint32_t> promotion_scores() const;

private:
    struct volume_disk {
        bool was_there = false; // since the engine has it
        bool up_to_date = false;
        bool maybe_up_to_date = false;
        bool consistent = false;
        bool lacks_quorum = false;
    };
    struct volume_link {
        bool replicates = false;
        bool has_differences = false;
        bool up_to_date = false;
    };
    struct peer {
        bool is_linked = false;
        bool stands_alone = false;
        bool gave_up = false;    // of its own accord
        bool superseded = false; // likewise, as the peer's data is newer
        std::uint32_t link = 0;
        bool meets = false; // linked, and they have not agreed to replicate yet
        bool primary = false;
        std::optional<instant> lease; // none: no peer was met, or the engine does not say
        std::map<std::uint32_t, volume_link> volumes;
    };
    struct engine {
        bool primary = false;
        std::optional<std::uint32_t> promotion_score;
        std::string suspended;
        bool is_auto_promoted = false;
        std::map<std::uint32_t, volume_disk> disks;    // by volume
        std::map<std::uint32_t, std::uint32_t> minors; // the same
        std::map<std::uint32_t, peer> peers;
        bool split_brain = false;
        std::uint64_t refusals = 0; // that the facts do not count yet
        instant started = 0;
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

    static void set(engine& of, const event_line& event);
    static void set_link(engine& of, const event_line& event);
    static void end_link(engine& of, peer& known_peer);
    static void set_disk(volume_disk& disk, const std::string* word); // null: not told
    static void remove(engine& of, const event_line& event);
    static bool is_connected(const engine& known_engine);
    static arbiter::mesh_facts mesh_of(const engine& known_engine);
    static engine_facts state_of(const engine& known_engine);
    static std::optional<instant> lease_of(const engine& known_engine);

    engines engines_;
    std::optional<engines> begun_; // while a stream says what exists
    std::map<std::string, history> histories_;
    std::set<std::string> changed_;
};

} // namespace lockstep::engines

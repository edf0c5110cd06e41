// Why a resource is, or is not, primary on this node: the rule, what it is concluded from, and what
// would change it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "daemon/arbiter/pair_arbiter.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/placement/choice.hpp"
#include "daemon/placement/reports.hpp"

namespace lockstep::daemon {

// What decides.
enum class cause : std::uint8_t {
    // What this node waits for, as the arbiter says.
    no_engine,
    no_majority,
    other_primary,
    link_shows_primary,
    not_in_sync,
    disk,
    link,
    commit,
    lease,
    promotion,
    outdating,
    fencing,
    peer_data,
    no_quorum,
    // Nothing is waited for.
    primary,
    manual,
    pacemaker,
    not_protected,
    two_primaries,
    held,
    trouble,
    unknown_yet,
    elsewhere,
    nobody_able,
    no_replica,
    split_brain,
    // More than the arbiter tells apart.
    no_record,
    nobody_in_sync,
    no_data,
    suspended,
    unanswered,
    relation,
    awaits,
    excluded,
    behind,
    current_copy_lost,
};
constexpr std::size_t causes = 36;

struct known_of_resource {
    known_of_resource(const arbiter::node_set& group, const placement::reports::of_nodes& said)
        : members(group), reports(said) {}

    arbiter::node_id self = 0;
    arbiter::pair_arbiter::reason waits_for{};
    bool has_majority = false;
    bool is_recorded = false; // if not committed, as it is now
    bool has_replica = false; // here
    bool is_primary = false;  // here, and the record says so
    arbiter::engine_facts engine;
    promotion by = promotion::manual;
    bool protects = false;
    bool two_primaries = false;
    placement::decision decision;
    std::string awaited; // the resource that the start of the services here waits for
    bool is_excluded = false;
    bool is_behind = false; // see node_situation
    std::string trouble;
    std::string missing_votes; // of the engine's quorum, in sentences with their remedy
    std::string quorum_device; // the host of corosync's; empty: it has none
    // A member whose stored vote does not count, in a sentence; and the remedy.
    std::string distrusted_vote;
    std::string remedy_for_vote;
    const arbiter::resource_record* record = nullptr; // the committed one
    const arbiter::cluster_record* cluster = nullptr; // committed or not
    const arbiter::node_set& members;
    const placement::reports::of_nodes& reports;
    std::function<std::string(arbiter::node_id)> name_of;
};

struct explanation {
    std::string word;     // for programs: no-majority
    std::string why;      // one sentence
    std::string evidence; // what was seen
    std::string remedy;   // what would change it; empty: nothing has to
};

cause cause_of(const known_of_resource& known);
explanation explain(const known_of_resource& known);
// For the log.
std::string why_promoting(const placement::decision& decided, bool was_asked);
// Why a resource has no node, or would not start on it; empty if it would run.
std::string obstacle_in(const placement::decision& decided);

} // namespace lockstep::daemon

// What the daemons of a cluster agree on: who keeps the record, and for each resource who is
// primary and whose disk holds every acknowledged write.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "daemon/arbiter/node_set.hpp"

namespace lockstep::arbiter {

using vote_list = node_map<std::uint32_t>; // votes of each node that keeps the record

// Orders all that was ever written of one record: first by the view in which it was written.
struct version {
    std::uint64_t view = 0;
    std::uint64_t counter = 0; // of changes since the record was made

    friend bool operator==(const version&, const version&) = default;
    friend bool operator<(const version& one, const version& other) {
        return std::tie(one.view, one.counter) < std::tie(other.view, other.counter);
    }
};

// What every record has.
struct record_head {
    version at;
    std::uint64_t incarnation = 0; // random, of the one who made it; 0: there is none
    std::uint64_t lineage = 0;     // a digest of all changes that made it what it is

    friend bool operator==(const record_head&, const record_head&) = default;
};

// The nodes whose majority decides. A change of the list is decided by majorities of the lists
// before and after it.
struct cluster_record : record_head {
    vote_list nodes;
    vote_list before; // of a change that is not finished; empty: none

    friend bool operator==(const cluster_record&, const cluster_record&) = default;
};

struct resource_record : record_head {
    bool removed = false;    // kept, so that nobody who was away brings it back
    std::uint64_t epoch = 0; // counts primaries
    std::optional<node_id> primary;
    node_set in_sync; // their disks hold every acknowledged write
    // What people want, and the daemons that promote by themselves go by.
    bool held = false;                // nothing is promoted, moved or taken over by itself
    std::optional<node_id> preferred; // where it was put last by hand
    bool moving = false;              // its primary is to make way for the preferred node

    // The last node in sync has returned with an older state: see restored_state.hpp.
    bool has_lost_current_copy() const { return !removed && in_sync.empty() && epoch != 0; }
    // A new record has no members, because nobody knows yet who has all writes.
    bool excludes(node_id node) const {
        return has_lost_current_copy() || (!removed && !in_sync.empty() && !in_sync.contains(node));
    }

    friend bool operator==(const resource_record&, const resource_record&) = default;
};

// All that a daemon keeps on its disk.
struct ledger_state {
    std::uint64_t promised = 0; // takes nothing of a view below
    // False after the state was lost, until a view of others who have theirs gave it back: what
    // this node promised before is not known to anybody.
    bool votes = false;
    cluster_record cluster;
    std::map<std::string, resource_record> resources; // by name
    // See restored_state.hpp.
    std::optional<version> position;
    node_map<version> seen;

    friend bool operator==(const ledger_state&, const ledger_state&) = default;
};

// Which version of the configuration files `lockstep apply` has chosen. Both are 0 before the
// first.
struct configuration_version {
    std::uint64_t number = 0;
    std::uint64_t id = 0; // random; it names the stored files

    friend bool operator==(const configuration_version&, const configuration_version&) = default;
};

// The version is kept as the record of a removed resource, with its number as the epoch and its id
// as the incarnation. Earlier releases store such a record and pass it on without showing it, so
// the state keeps its format. No resource has a slash in its name.
constexpr const char* configuration_record = "/configuration";

inline configuration_version configuration_in(const ledger_state& state) {
    const auto found = state.resources.find(configuration_record);
    return found == state.resources.end()
               ? configuration_version{}
               : configuration_version{found->second.epoch, found->second.incarnation};
}

} // namespace lockstep::arbiter

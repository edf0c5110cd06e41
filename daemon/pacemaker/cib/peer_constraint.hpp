// The constraint that keeps DRBD's resource from being promoted where its data is not current:
//
//   <rsc_location id="drbd-fence-by-handler-r0-ms_r0" rsc="ms_r0">
//     <rule role="Master" score="-INFINITY" id="drbd-fence-by-handler-r0-rule-ms_r0">
//       <expression attribute="#uname" operation="ne" value="alpha"
//                   id="drbd-fence-by-handler-r0-by-alpha-0.3-1-ms_r0"/>
//
// Nowhere but on the nodes that it names. It is found by its id, and its names are those of
// crm-fence-peer.sh of drbd-utils, which may run on the other node. Ids of expressions are free:
// they hold who has placed it last, and which time that was.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "daemon/pacemaker/cib/configuration.hpp"

namespace lockstep::cib {

// Orders whatever was placed for one resource. What an arbiter's record says (view, counter) comes
// after all that handlers did by themselves, whose view is 0.
struct generation {
    std::uint64_t view = 0;
    std::uint64_t counter = 0;

    friend bool operator==(const generation&, const generation&) = default;
    friend bool operator<(const generation& one, const generation& other) {
        return std::tie(one.view, one.counter) < std::tie(other.view, other.counter);
    }
};

struct permitted_place {
    std::string attribute; // "#uname", or a permanent one of nodes
    std::string value;

    friend bool operator==(const permitted_place&, const permitted_place&) = default;
    friend bool operator<(const permitted_place& one, const permitted_place& other) {
        return std::tie(one.attribute, one.value) < std::tie(other.attribute, other.value);
    }
};
using permitted_places = std::set<permitted_place>;

// How it is called, and what it is about.
struct constraint_name {
    std::string clone;
    std::string prefix; // with the name of DRBD's resource: "drbd-fence-by-handler-r0"
    std::string role;   // "Master"

    std::string id() const { return prefix + "-" + clone; }
};

struct peer_constraint {
    permitted_places places;
    std::string owner; // a node; empty: nobody of ours
    generation at;

    bool permits(const cluster_node& node) const;
    friend bool operator==(const peer_constraint&, const peer_constraint&) = default;
};

// What the constraint of that name means, whoever wrote it and however. None: there is none. An
// error: it is about something else as well, and nobody but a person should touch it.
result<std::optional<peer_constraint>> find_constraint(const configuration& in,
                                                       const constraint_name& name);

// Diffs for `cibadmin --patch`, which apply to no other version than the one that was read.
std::string patch_to_place(const configuration& read, const constraint_name& name,
                           const peer_constraint& what);
std::string patch_to_remove(const configuration& read, const constraint_name& name);

} // namespace lockstep::cib

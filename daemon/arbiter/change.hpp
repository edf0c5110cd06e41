// What may be done to the record, and by whom: pure functions. Proposals are judged by every daemon
// when they are delivered, with the same result.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// --- changes of a resource's record ---

// A new resource: nobody is in sync until the first member is named.
struct create_resource {
    std::uint64_t incarnation = 0;
    // It does not inherit the hold or the preferred node of a removed resource. Beside an older
    // daemon the message lacks this field, so all members judge the change as that daemon does.
    bool resets_wishes = false;
};
struct remove_resource {};
// The first member of an empty set, named by --force or by the initial sync.
struct found_set {
    node_id member = 0;
};
// `node` lacks, or will lack, writes that are acknowledged: by the primary, or by the node itself.
struct leave_set {
    node_id node = 0;
};
// `node` has all of them again: by the primary, also of itself; with none, by a member.
struct join_set {
    node_id node = 0;
};
// The proposer has them, by the word of a quorum of engines: for a resource with more than two
// hosts.
struct join_by_quorum {};
// The proposer becomes primary. `alone`: and the only member, for it has lost the others.
// `by_hand`: somebody wants it there.
struct claim {
    bool alone = false;
    bool by_hand = false;
};
// The proposer is primary no longer. `by_hand`: somebody does not want it to be: held from then on.
struct resign {
    bool by_hand = false;
};
struct set_held {
    bool held = false;
};
// The primary makes way for a member, as soon as that one can take its place.
struct move_to {
    node_id node = 0;
};

// Only for configuration_record. A number can be taken once, which refuses a concurrent change.
struct set_configuration {
    configuration_version version;
};

// --- changes of the cluster's record ---

// The list of nodes becomes this one, once majorities of both lists have it on disk.
struct set_nodes {
    vote_list nodes;
};
// They have: the list before it does not count any more.
struct finish_nodes {};

using change =
    std::variant<create_resource, remove_resource, found_set, leave_set, join_set, claim, resign,
                 set_held, move_to, set_nodes, finish_nodes, join_by_quorum, set_configuration>;

// What a proposal's judges look at besides the record.
struct circumstances {
    node_id proposer = 0;
    node_set members; // of the view
};

// The record after the change, with its next version, or none if that change is not allowed by the
// one who proposes it now.
std::optional<resource_record> changed(const resource_record& record, const change& by,
                                       const circumstances& now);
std::optional<cluster_record> changed(const cluster_record& record, const change& by,
                                      const circumstances& now);

// One or more words for a log: "claim alone", "leave 3".
std::string text(const change& what);

} // namespace lockstep::arbiter

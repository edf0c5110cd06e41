// What the placement says about one resource. The arbiter decides who may be Primary; this only
// says who should be, and what has to happen first.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "daemon/arbiter/node_set.hpp"

namespace lockstep::placement {

using arbiter::node_id;
using arbiter::node_set;

// group_judge.hpp decides the reasons to move, and lists their order.
enum class rule : std::uint8_t {
    by_hand,     // nothing is placed by itself
    held,        // nor this one, for now
    unknown_yet, // not every member has said what it has
    moved,       // somebody wants it there
    stays,       // where it is
    failed,      // it can't run where it is
    back,        // to a better node
    best,        // it has no primary, and this is the best node
    nobody,      // can run it
    with,        // another resource of its group decides
    apart,       // it must not share a node with another resource
};

struct choice {
    std::optional<node_id> node; // none: whatever is, stays as it is
    rule because = rule::by_hand;

    friend bool operator==(const choice&, const choice&) = default;
};

// All strings are names of resources, and are empty where there is no such resource.
struct decision {
    choice chosen{std::nullopt, rule::unknown_yet};
    std::string related{};  // its relation to this resource has decided, or narrowed the choice
    bool is_barred = false; // a relation forbids it to be Primary anywhere
    // The promotion waits until this earlier resource of the group has left its old node.
    std::string follows{};
    std::string awaits{};      // no step is started until this resource runs
    std::string shares_node{}; // both run against `apart`, and neither has another node
    bool will_run = false;     // it has a node, and so has every resource that it waits for
    std::string group{};       // the first resource of its group; empty if it is alone
    std::string moving{};      // the resource of the group whose record has a requested move

    friend bool operator==(const decision&, const decision&) = default;
};

} // namespace lockstep::placement

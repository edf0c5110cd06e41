// How good it would be to promote each resource here, as node attributes of Pacemaker: those that
// ocf:linbit:drbd-attr sets, for rules of yours. Pure.
//
//   the engine's score | drbd-promotion-score-RESOURCE
//   -------------------+------------------------------
//   10102              | 10102
//   0: it can't be     | -1000000, which is -INFINITY
//   nothing runs       | there is none
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::scores {

// By resource, as `drbdsetup events2` has them (promotion_score).
using scores = std::map<std::string, std::uint32_t>;

// "r0 10102", a line for each. An error names the line.
result<scores> parse_scores(std::string_view text);

struct attribute_change {
    std::string name;
    std::optional<std::string> value; // none: it is removed

    friend bool operator==(const attribute_change&, const attribute_change&) = default;
};

// `present`: the node's attributes.
std::vector<attribute_change> changes(const scores& wanted, const cib::values& present);

} // namespace lockstep::scores

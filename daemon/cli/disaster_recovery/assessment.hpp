// What a takeover or a rollback on this node would do, and what it would lose; pure functions.
#pragma once

#include <string>

#include "kernel/base/error.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::takeover {

bool needs_rollback(const control::snapshot& state);
// The mask of the node ids that a takeover leaves behind.
std::uint32_t lost_nodes(const control::snapshot& state);

// An error: the command must not run. Else the sentences that say what it would do. `now` is in
// seconds since 1970.
result<std::string> assess(const control::snapshot& state, bool promotes, std::uint64_t now);

} // namespace lockstep::takeover

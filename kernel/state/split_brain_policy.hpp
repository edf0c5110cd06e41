// The after-sb policies, for pairs and meshes.
#pragma once

#include "kernel/state/handshake.hpp"

namespace lockstep::state {

// Whose data are kept.
enum class survivor : std::uint8_t { nobody, self, peer };

struct policy_result {
    survivor who = survivor::nobody;
    bool demote_first = false;
    bool demotion_failed = false;
};

// Breaks a tie in the same way on both nodes.
survivor opposite_of_resolver(const handshake_input& input);
survivor by_least_changes(const handshake_input& input);
policy_result by_policy(const handshake_input& input, unsigned primaries);

} // namespace lockstep::state

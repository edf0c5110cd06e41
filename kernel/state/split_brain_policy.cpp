#include "kernel/state/split_brain_policy.hpp"

namespace lockstep::state {

namespace {

using options::after_split_brain;

survivor by_older_primary(const handshake_input& input, bool younger_loses) {
    // Set: this node was Primary when the two parted.
    const bool own = (input.self.uuids.bitmap & uuid_primary_bit) != 0;
    const bool peer = (input.peer.uuids.bitmap & uuid_primary_bit) != 0;
    if (own == peer) {
        return survivor::nobody;
    }
    return own == younger_loses ? survivor::self : survivor::peer;
}

survivor by_zero_changes(const handshake_input& input) {
    const bool own_zero = input.self.bits == 0;
    const bool peer_zero = input.peer.bits == 0;
    if (own_zero && peer_zero) {
        return opposite_of_resolver(input);
    }
    if (own_zero || peer_zero) {
        return peer_zero ? survivor::self : survivor::peer;
    }
    return survivor::nobody;
}

survivor first_of(survivor a, survivor b) {
    return a != survivor::nobody ? a : b;
}

// after-sb-0pri, which the other two refer to.
survivor by_0pri(const handshake_input& input) {
    switch (input.after_sb_0pri) {
    case after_split_brain::discard_younger_primary:
    case after_split_brain::discard_older_primary: {
        const bool younger = input.after_sb_0pri == after_split_brain::discard_younger_primary;
        return first_of(by_older_primary(input, younger),
                        first_of(by_zero_changes(input), by_least_changes(input)));
    }
    case after_split_brain::discard_zero_changes:
        return by_zero_changes(input);
    case after_split_brain::discard_least_changes:
        return by_least_changes(input);
    case after_split_brain::discard_local:
        return survivor::peer;
    case after_split_brain::discard_remote:
        return survivor::self;
    default: // disconnect, and what is no policy without Primaries
        return survivor::nobody;
    }
}

// The victim is Primary and has to give that up first.
policy_result demoting(const handshake_input& input, survivor who) {
    if (who != survivor::peer || input.self.role != role::primary) {
        return {who, false, false};
    }
    if (input.demotion_refused) {
        return {survivor::nobody, false, true};
    }
    return {who, true, false};
}

policy_result by_1pri(const handshake_input& input) {
    const bool primary = input.self.role == role::primary;
    const survivor primary_survives = primary ? survivor::self : survivor::peer;
    switch (input.after_sb_1pri) {
    case after_split_brain::consensus: {
        const survivor who = by_0pri(input);
        return {who == primary_survives ? who : survivor::nobody, false, false};
    }
    case after_split_brain::violently_as_0p:
        return {by_0pri(input), false, false};
    case after_split_brain::discard_secondary:
        return {primary_survives, false, false};
    case after_split_brain::call_pri_lost:
        return demoting(input, by_0pri(input));
    default:
        return {};
    }
}

policy_result by_2pri(const handshake_input& input) {
    switch (input.after_sb_2pri) {
    case after_split_brain::violently_as_0p:
        return {by_0pri(input), false, false};
    case after_split_brain::call_pri_lost:
        return demoting(input, by_0pri(input));
    default:
        return {};
    }
}

} // namespace

survivor opposite_of_resolver(const handshake_input& input) {
    return input.resolve_conflicts ? survivor::peer : survivor::self;
}

survivor by_least_changes(const handshake_input& input) {
    if (input.self.bits == input.peer.bits) {
        return opposite_of_resolver(input);
    }
    return input.self.bits > input.peer.bits ? survivor::self : survivor::peer;
}

policy_result by_policy(const handshake_input& input, unsigned primaries) {
    switch (primaries) {
    case 0:
        return {by_0pri(input), false, false};
    case 1:
        return by_1pri(input);
    default:
        return by_2pri(input);
    }
}

} // namespace lockstep::state

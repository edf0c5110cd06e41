// The options quorum and quorum-minimum-redundancy.
//
// Source of the rules: drbd 9.3.3, drbd_state.c (calc_quorum). A node whose disk is detached has no
// vote here: after a restart it would not know what it has voted for.
#pragma once

#include "kernel/options/options.hpp"

namespace lockstep::state {

// Each node of a volume is counted once, this one too.
struct votes {
    unsigned up_to_date = 0;
    unsigned present = 0;   // with a disk that is worse
    unsigned outdated = 0;  // have left as Outdated, and nobody can have changed that
    unsigned unknown = 0;   // all other nodes that should have a disk
    unsigned witnesses = 0; // have no disk by design
    unsigned missing_witnesses = 0;

    unsigned here() const { return up_to_date + present; }
};

// Witnesses break a tie, but only for a side that has had quorum until now.
bool has_quorum(const votes& counted, options::node_count quorum, bool had_quorum);
bool has_redundancy(const votes& counted, options::node_count minimum);
// No two sides can have it at once.
bool is_exclusive(const votes& counted, options::node_count quorum);

} // namespace lockstep::state

#include "kernel/state/quorum.hpp"

namespace lockstep::state {

using options::node_count;

namespace {

unsigned voters_of(const votes& counted) {
    return counted.here() + (counted.unknown > 0 ? counted.unknown + counted.outdated : 0);
}

unsigned needed_of(const votes& counted, node_count wanted) {
    switch (wanted) {
    case node_count::majority:
        return voters_of(counted) / 2 + 1;
    case node_count::all:
        return voters_of(counted);
    default:
        return static_cast<unsigned>(wanted);
    }
}

} // namespace

bool has_quorum(const votes& counted, node_count quorum, bool had_quorum) {
    const unsigned needed = needed_of(counted, quorum);
    const bool is_tie = counted.here() * 2 == voters_of(counted) && counted.here() + 1 == needed;
    return counted.here() >= needed ||
           (is_tie && had_quorum && counted.witnesses > counted.missing_witnesses);
}

bool has_redundancy(const votes& counted, node_count minimum) {
    return counted.up_to_date >= needed_of(counted, minimum);
}

bool is_exclusive(const votes& counted, node_count quorum) {
    return needed_of(counted, quorum) * 2 > voters_of(counted);
}

} // namespace lockstep::state

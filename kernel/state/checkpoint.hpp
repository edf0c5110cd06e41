// Detects a disk that was restored from a snapshot. Its UUIDs may be current, but no bitmap covers
// what it lacks.
//
// A disk keeps a counter for each peer, and advances it shortly after it was written to. It tells
// the peer only values that are on stable storage, and the peer stores the highest. A crash
// therefore never leaves the counter below the peer's copy; only a restore does. The upper half of
// the counter is random, and tells the counters of different disks apart.
#pragma once

#include <cstdint>

namespace lockstep::state {

enum class disk_history : std::uint8_t {
    continuous, // or unknown: other programs and earlier releases write zero
    rolled_back,
    foreign, // not the disk that the peer knew, but perhaps a clone of another
};

constexpr disk_history history_by(std::uint64_t own, std::uint64_t seen_by_peer) {
    if (own == 0 || seen_by_peer == 0) {
        return disk_history::continuous;
    }
    if (own >> 32U != seen_by_peer >> 32U) {
        return disk_history::foreign;
    }
    return own < seen_by_peer ? disk_history::rolled_back : disk_history::continuous;
}

} // namespace lockstep::state

// Two Primaries that write to the same blocks at the same time. The node that accepted the meta
// connection decides: of its own write and the peer's, its own stands; the peer's is superseded if
// it lies within and has no FUA, else it is sent again. The other node holds what the decider wrote
// until it has heard what becomes of its own. What the in-kernel DRBD calls superseded is sent
// again, too. Source of the rules: Linux 6.1, drivers/block/drbd/drbd_receiver.c
// (handle_write_conflicts, wait_for_and_update_peer_seq).
//
//     our write, and one of the peer's there   the decider            the other
//     not begun (waits for the log)            the peer's goes first  the peer's goes first
//     with our disk                            waits for the disk     waits for the disk
//     with the peer                            is refused             waits for the answer
//     answered                                 goes on                goes on
#pragma once

#include <cstdint>

#include "kernel/replica/core/request.hpp"

namespace lockstep::replica {

class write_conflicts {
public:
    explicit write_conflicts(peer& with);

    void sequence_seen(peer_volume& target, std::uint32_t sequence);
    bool answer_missing(const peer_request& write) const;
    // When a write of the peer's goes to our disk, as far as our own are concerned. None: it lost,
    // and has been answered.
    enum class turn : std::uint8_t { now, later, none };
    turn judge(peer_request& write);

    // Our overlapping write lost against the other Primary's: it begins again behind that.
    void retry(app_request& write);
    void begin_behind(app_request& write);
    // Our disk has something of such a write, and the peer does not get it before that begins
    // again.
    bool differs_by_postponed(const peer_request& block) const;
    // The peer is gone for good: what our disk has of such writes is marked out of sync.
    static void give_up_postponed(volume& target);
    // A write of the peer is at work where this one of ours is about to begin.
    static bool writes_over(const app_request& write);

private:
    bool decides() const;

    peer& peer_;
};

} // namespace lockstep::replica

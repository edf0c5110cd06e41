// An exact activity log of this disk, which an in-sync peer holds in its memory (held_log.hpp).
//
// After a crash, the local activity log and the write-intent marks cover far more than can differ.
// A peer that has kept running knows better, and crash_marks.hpp then clears the rest.
//
// The invariant: while the checkpoint block on disk names the peer, the two disks can differ only
// in the blocks of that peer's log and of its bitmap. These rules keep it:
//
//   - A Primary starts a local write only when the peer has logged that write or its extent.
//   - The peer forgets a write only when both disks have it, and this one was flushed since.
//   - A Secondary writes only what that peer has sent, whose transfer log covers it.
//   - Any other write waits until the checkpoint block has been stored without the peer. Any other
//     mark in the bitmap removes the peer from the block before the next superblock is stored.
//
//     state      the block on disk   leaves it
//     off        lacks the peer      when the activity log has outgrown the recent extents
//     starting   lacks the peer      when all earlier writes are complete and flushed
//     active     may name the peer   when the link is lost, or the two are no longer in sync
//     closed     may name the peer   when a write needs it, or the link is back
//     ending     may name the peer   when the block is stored
#pragma once

#include <cstdint>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/peer/recent_extents.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class remote_log {
public:
    explicit remote_log(peer_volume& there);

    // The write is about to be sent to the peer.
    void sending(app_request& write);
    void receipt_received(const wire::remote_log_receipt& receipt);
    // Marks a write that the peer may lack. The log stays valid, because it covers such writes.
    void mark(const app_request& write);

    // False: the write has to wait. The first is called once for each write.
    bool admit(const app_request& write);
    bool covers(const app_request& write) const;
    bool admit(const peer_request& write);

    void end();
    // Ends the log if it no longer holds.
    void check();
    // Does that too, and takes the next step. It is called at the end of each event.
    void settle();
    // Somebody waits for the writes to end, so a closed log no longer holds them.
    void release_writes();
    void disk_attaches();

private:
    enum class state : std::uint8_t { off, starting, active, closed, ending };

    bool is_open() const { return state_ == state::starting || state_ == state::active; }
    bool has_link() const;
    bool disk_is_unchanged() const;
    bool is_in_sync() const;
    bool holds_writes() const;
    void start();
    void turn_off();
    void request_flush();
    void flush_ended();
    void send(const wire::remote_log_order& order);

    peer_volume& there_;
    state state_ = state::off;
    std::uint64_t link_serial_ = 0;
    std::uint32_t stored_bit_ = 0;    // among remote_log_peers
    std::uint64_t expected_sets_ = 0; // bitmap::sets() if only mark() has set bits
    std::uint64_t first_arrival_ = 0; // of the peers' writes since the start
    recent_extents recent_;

    // Writes are numbered as they are sent. The start of a log takes a number too.
    std::uint64_t started_at_ = 0;
    std::uint64_t sent_ = 0;
    std::uint64_t logged_ = 0;
    // The last flush covers the writes up to this one.
    std::uint64_t flushing_through_ = 0;
    std::uint64_t flush_ticket_ = 0;      // 0: no flush is under way
    std::uint64_t unflushed_sectors_ = 0; // sent since it was requested

    instant wait_until_ = 0; // to look for completed writes again, or to stop holding writes
    timer wake_up_;
};

} // namespace lockstep::replica

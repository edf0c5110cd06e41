// Making the replicas equal again where bits are set. Led by the target, which asks for blocks;
// the source answers.
//
// What keeps an old block from overwriting a new write: the source reads a block only when no write
// in it is under way on its disk, and lets none begin until the reply is in the queue (behind which
// that write's DATA follows); the target does overlapping writes in the order of arrival.
#pragma once

#include "kernel/replica/core/request.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/integrity_payloads.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// Between the decision for a sync and its end.
bool is_syncing(state::connection value);
// SyncSource and SyncTarget, paused or not.
bool is_sync_source(state::connection value);
bool is_sync_target(state::connection value);
bool is_resync_running(state::connection value); // as either

// A resync or a verify is past its preparation.
inline bool is_running(state::connection value) {
    return value >= connection::sync_source && value <= connection::paused_sync_t;
}
// By the exit code of before-resync-source, or -target.
bool handler_allows_resync(int exit_code, bool as_source);

class resync_runner {
public:
    resync_runner(peer& with, disk_management& disks);

    // --- beginning and end ---
    // Everything that could be copied is there.
    void finish(peer_volume& target);
    // It has ended, or can't go on: a disk fails, the connection is gone.
    void abandon(peer_volume& target);
    void at_change(peer_volume& target, const state::volume_state& before,
                   const state::volume_state& after);
    void options_changed(peer_volume& target);
    void started(peer_volume& target);
    void log_end(const peer_volume& target) const;

    // --- target ---
    void tick(peer_volume& target);
    void reply_received(peer_volume& target, const wire::data_header& head, std::uint32_t size,
                        buffer_ref data, void (*acknowledge)(const peer_request&) = nullptr);
    void deallocated_received(peer_volume& target, const wire::block_range& range);
    void in_sync_received(peer_volume& target, const wire::block_ack& ack);
    void equal_blocks_received(peer_volume& target, const wire::rs_equal_blocks& equal);
    void refused(peer_volume& target, const wire::block_ack& ack, bool cancelled);
    // Also when the application's writes have cleared bits.
    void check_finished(peer_volume& target);

    // --- source ---
    // The digest is empty unless the target compares checksums.
    void serve_request(peer_volume& target, const wire::digest_request& request, bool thin,
                       const_byte_span block_hashes = {});
    void block_hashes_received(peer_volume& target, const wire::data_header& head,
                               const_byte_span hashes);
    void checksum_received(peer_volume& target, const wire::digest_request& request);
    void write_acknowledged(peer_volume& target, const wire::block_ack& ack, bool written);

    // --- shared with reads and verify ---
    // A request that waited for an overlap or a buffer may try again.
    void retry(peer_request& request);

private:
    void configure_pace(peer_volume& target);
    // Samples the gate. True if there is none.
    bool gate_is_open(peer_volume& target) const;
    // On the source: when the next request may be served; empty: now.
    std::optional<instant> throttled_until(peer_volume& target) const;
    void cancel(peer_volume& target);
    std::uint64_t thin_blocks(const peer_volume& target) const;
    bool has_stored_marks(peer_volume& target);
    std::uint64_t adjacent_blocks(const peer_volume& target, std::uint64_t first) const;
    bool request_next(peer_volume& target, std::uint32_t blocks_max, std::uint32_t& blocks);
    bool compares_ranges() const;
    wire::digest checksum_of(const_byte_span data) const;
    bool asks_for_zeroes(const peer_volume& target, std::uint32_t size) const;
    void send_request(peer_volume& target, std::uint64_t sector, std::uint32_t size);
    void ask_for_data(peer_request& asked);
    void send_checksum(peer_request& read);
    static void clear_equal(peer_volume& target, const wire::rs_equal_blocks& equal);
    void checksum_read_done(peer_request& request, int error);
    void write_done(peer_request& write, int error);
    void admit_write(peer_request& write);
    // False: this is an answer to an earlier resync, or the second one. Nothing has kept the
    // application's writes away from these blocks, so it counts for nothing.
    bool give_back_asked(peer_volume& target, std::uint64_t sector, std::uint32_t size);
    void left_flight(peer_volume& target, std::uint32_t size);
    void serve(peer_request& request);
    bool cancel_if_locked_out(peer_request& request);
    void read_done(peer_request& request, int error);
    void answer_request(peer_request& request, int error);
    void serve_throttled(peer_volume& target);
    void count_failed(peer_volume& target, std::uint64_t sector, std::uint32_t size);

    peer& peer_;
    resource_context& context_;
    disk_management& disks_;
};

} // namespace lockstep::replica

// One volume as a peer has it, and how the two replicas stand to each other: its disk, what is
// compared when they connect, what of it is out of sync, resync and verify. A plain structure, as
// the volume itself is; the mechanisms of the peer act on it.
//
// A volume reaches its peer volumes as `at`, and a peer volume reaches its volume as `own`.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/status.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/core/integrity/divergence.hpp"
#include "kernel/replica/core/peer/crash_marks.hpp"
#include "kernel/replica/core/peer/held_log.hpp"
#include "kernel/replica/core/peer/lag.hpp"
#include "kernel/replica/core/peer/range_checksums.hpp"
#include "kernel/replica/core/peer/rate_marks.hpp"
#include "kernel/replica/core/peer/remote_log.hpp"
#include "kernel/replica/core/peer/resync_gate.hpp"
#include "kernel/replica/core/peer/resync_pace.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/state/numbered_handshake.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/bitmap_transfer.hpp"
#include "kernel/wire/integrity_payloads.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class bitmap;

// A resync or an online verify.
struct sync_run {
    std::uint64_t serial = 0; // changes with each peer_volume::reset_run()
    std::uint64_t total_bits = 0;
    std::uint64_t device_bits = 0; // when it began
    std::uint64_t failed_bits = 0;
    std::uint64_t same_checksum_bits = 0;
    std::uint64_t position = 0;  // next bit to look at (target), next to verify (VerifyS)
    std::uint64_t left_bits = 0; // verify only; a resync counts its bitmap
    std::uint64_t stop_sector = ~std::uint64_t{0}; // verify
    std::uint64_t start_sector = 0;                // verify
    std::uint64_t out_of_sync_bits = 0;            // verify: found
    std::uint64_t skipped_bits = 0;                // verify: not compared by DRBD 9
    std::uint32_t in_flight = 0;                   // requests
    std::uint64_t in_flight_sectors = 0;
    std::uint64_t stored_sets = 0; // target: bitmap::sets() when its marks were last stored
    // Target: the last answer may reflect the peers' writes up to this arrival.
    std::uint64_t answered_behind = 0;
    bool stores_marks = false;
    bool use_checksums = false; // by csums-alg
    range_checksums ranges;
    std::optional<resync_gate> gate; // unless c-min-rate is set
    // On a source whose target gets no writes: an acknowledgement would clear the mark of a later
    // one.
    bool clears_at_request = false;
    bool helper_running = false; // before-resync-*: the run begins when it has ended
    bool finishing = false;      // the last PING is under way
    // Our disk has failed a write, which the target may have got after it made a checksum. That
    // checksum still fits our block, and no longer the target's.
    bool distrusts_checksums = false;
};

struct peer_counters {
    std::uint64_t sent_sectors = 0;
    std::uint64_t received_sectors = 0;
    std::uint32_t net_pending = 0; // pe
    std::uint32_t unacked = 0;     // ua
    std::uint32_t pending_reads = 0;
};

// Whether the peer has a volume, too; anew with each connection. Silent: it is new here, and the
// peer may speak of it at any moment.
enum class peer_presence : std::uint8_t { unknown, silent, missing, there };

// Of this connection; see checkpoints.hpp.
struct checkpoint_facts {
    std::optional<wire::checkpoint> heard;
    wire::checkpoint told;
    bool is_due = false;                        // our counter is to advance
    bool is_unstored = false;                   // our copy of the peer's counter
    bool is_repaired = false;                   // our history was broken, and all blocks are marked
    std::optional<std::uint64_t> awaited_above; // a command waits for the peer's counter
};

struct peer_volume {
    peer_volume(volume& here, replica::peer& with);

    volume& own;
    replica::peer& peer;
    const volume_number number; // the same on both nodes
    const std::size_t slot;     // the index of this peer volume in a state_table
    // Connections below Connected and the peer's role are the same in all volumes.
    state::peer_part state;

    // --- configuration ---
    bool is_client = false;   // `bitmap no`
    bool has_no_vote = false; // a client with `tiebreaker no`
    bool serves_reads = true; // allow-remote-read

    // --- what the two have told each other ---
    peer_presence presence = peer_presence::unknown;
    checkpoint_facts checkpoints;
    bool has_differences = false; // found by a verify or a scrub: only a repair clears the marks
    replica::peer_changes peer_changes; // outlasts the connection

    // --- under way ---
    peer_counters counters;
    // This disk has refused a write of the present connection, and no resync has begun since.
    bool has_write_gap = false;
    lag_meter lag{*this};
    // The peer's cache may hold writes that no open epoch covers: from an earlier connection, from
    // the time when our disk counted, or from its own time as Primary.
    bool may_cache_writes = false;
    bool answers_stable = false; // the last answer to a write was STABLE_ACK
    // Writes that the peer has not acknowledged with their epoch.
    std::uint64_t application_in_flight_sectors = 0;
    std::uint32_t sequence = 0;      // of our DATA and acks
    std::uint32_t peer_sequence = 0; // highest of the peer's, DATA and acks
    intrusive_list<peer_request, in_waiting> reads_throttled; // of a resync: c-min-rate

    // --- what a crash leaves to be resynced ---
    replica::remote_log remote_log{*this}; // of our disk, at the peer
    replica::held_log held_log{*this};     // of the peer's disk, here
    replica::crash_marks crash_marks{*this};

    // --- resync and verify ---
    std::optional<options::disk_options> own_sync_options; // else the volume's count
    sync_run run;
    std::uint64_t runs_reset = 0;
    std::uint64_t syncs_ended = 0; // tells one resync from the next in the same connection
    resync_pace pace;
    rate_marks marks;
    timer resync_timer;
    std::uint64_t verify_start_sector = 0; // of the next or running verify
    std::uint64_t verify_stop_sector = ~std::uint64_t{0};
    // Bitmap exchange.
    std::optional<wire::bitmap_transfer> bitmap_out;
    std::optional<wire::bitmap_transfer> bitmap_in;

    // What the peer lacks, by our disk; there has to be one.
    bitmap& bits() const;
    void clear_marks(std::uint64_t sector, std::uint64_t sectors);
    // These wrap a callback like volume::while_present(). The second also drops it after the end of
    // the connection, and the third after that of the resync or the disk too.
    template <class Then>
    auto while_present(Then then) const;
    template <class Then>
    auto while_connected(Then then) const;
    template <class Then>
    auto in_this_run(Then then) const;

    void tick();
    void reset_run();

    // The connection stands, and the peer does not have the volume: we go on alone.
    bool lacks_it() const {
        return presence == peer_presence::missing &&
               state.connection == state::connection::wf_report_params;
    }
    // The peer has the volume, as far as is known.
    bool may_be_answered() const {
        return presence == peer_presence::unknown || presence == peer_presence::there;
    }
    bool connected() const { return state.connection >= state::connection::connected; }
    // With the peer everything is said that there is to be said now.
    bool met() const {
        return connected() || lacks_it() ||
               (presence == peer_presence::silent &&
                state.connection == state::connection::wf_report_params);
    }
    // Both sides in one, as the rules and STATE packets have it.
    state::volume_state whole_state() const;
};

} // namespace lockstep::replica

// What can be seen of a resource from outside: for status, events2, /proc/drbd and the tools.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/state/copy_state.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

// Progress of a resync or verify; counts are bits of 4 KiB.
struct progress_status {
    bool running = false;
    std::uint64_t total_bits = 0;
    std::uint64_t left_bits = 0;
    std::uint64_t failed_bits = 0;
    std::uint32_t done_permille = 0;
    std::uint64_t seconds_left = 0; // ~0: unknown
    std::uint64_t speed_kib = 0;    // KiB/s over the last marks
    std::uint64_t average_kib = 0;  // KiB/s since the start
    std::uint64_t want_kib = 0;     // KiB/s asked of the source; 0 unless target
    bool stalled = false;
    std::uint64_t seconds_running = 0;
    std::uint64_t seconds_paused = 0;
};

// What a peer has written without this node. Times are seconds since 1970; 0 means unknown.
struct peer_changes {
    std::uint64_t blocks = 0;
    std::uint64_t since = 0;
    std::uint64_t reported_at = 0;
};

// How a volume stands to a peer.
struct peer_volume_status {
    state::peer_part state;
    std::uint64_t sent_kib = 0;
    std::uint64_t received_kib = 0;
    std::uint32_t pending = 0;
    std::uint32_t unacked = 0;
    std::uint64_t application_in_flight_sectors = 0; // sent, not acknowledged
    std::uint64_t resync_in_flight_sectors = 0;      // asked for, for a resync or a verify
    std::uint64_t out_of_sync_kib = 0;
    bool has_differences = false; // a verify or a scrub has marked some of that
    std::uint64_t changed_since = 0;
    replica::peer_changes peer_changes;
    std::uint64_t lag_bytes = 0; // see core/peer/lag.hpp
    std::uint64_t lag_ms = 0;
    bool congested = false;
    std::uint64_t bitmap_uuid = 0;
    progress_status progress;
};

struct volume_status {
    volume_number volume = 0;
    std::uint32_t minor = 0;
    state::own_part state;
    options::disk_options disk_options;
    bool attached = false;
    bool is_detaching = false; // Failed by a command, not by an error
    bool has_quorum = true;
    // See control::volume_snapshot.
    std::uint32_t needed_voters = 0;
    std::uint32_t absent_voters = 0;
    std::uint32_t excused_voters = 0;
    // Its data come from an asynchronous copy that lost its Primary, or from a restored disk.
    bool may_lack_writes = false;
    bool lacks_data = false;   // a Primary of a mesh reaches none that its users could go on with
    bool may_be_open = false;  // under auto-promote
    bool is_stale = false;     // likewise: its users get errors until the last close
    bool was_degraded = false; // degr-wfc-timeout is the one that counts
    std::uint64_t size_sectors = 0;
    std::uint32_t logical_block_bytes = 512;
    bool can_discard = false; // and have room for it; by its own disk

    // Generation identifiers and flags as on disk; empty without a disk.
    std::uint64_t current_uuid = 0;
    std::uint64_t bitmap_uuid = 0;
    std::uint64_t history_uuid[2] = {0, 0};
    std::uint64_t device_uuid = 0;
    std::uint32_t metadata_flags = 0;
    std::uint64_t complete_until = 0; // see format::checkpoint_block
    std::uint64_t rollback_id = 0;    // likewise

    // Counters of /proc/drbd: ns nr dw dr in KiB, al bm in writes, lo pe ua ap in requests.
    std::uint64_t written_kib = 0;
    std::uint64_t read_kib = 0;
    std::uint64_t al_writes = 0;
    std::uint64_t bm_writes = 0;
    std::uint32_t lower_pending = 0;
    std::uint32_t upper_pending = 0;
    std::uint32_t log_pending = 0; // writes that wait for the activity log
    std::uint32_t epochs = 0;
    char write_ordering = 'f'; // b, f, d or n
    bool al_suspended = false;
    per_peer<peer_volume_status> at;
    // Why something waits, in words; empty if nothing does ("waiting for the fence-peer handler").
    std::string waiting_for;

    state::volume_state state_towards(peer_id peer) const { return {state, at[peer].state}; }
};

// How a resource came to stand alone.
enum class parting : std::uint8_t {
    by_command,  // or it was never connected
    refused,     // it can't work with the peer as the two are
    split_brain, // likewise, until somebody says whose changes are lost
    superseded,  // this Primary has older data than the peer, and is frozen until it is demoted
};

// A peer, and the connection to it.
struct peer_status {
    state::role role = state::role::unknown;
    state::connection connection = state::connection::standalone;
    std::optional<std::uint32_t> node_id; // while it is configured by that
    bool has_net = false;                 // connect was given
    std::uint64_t link = 0;               // counts the connections that were made
    parting parted = parting::by_command; // while StandAlone
    options::net_options net;
    std::uint32_t protocol_version = 0; // 0 while not connected
    std::uint32_t features = 0;
    bool is_lockstep = false;
    bool is_encrypted = false;
    std::string security_warning;
    // For so long our reads may be completed without it, in ms; 0: without an end.
    std::uint32_t read_lease_ms = 0;
    state::copy_status peer_copy; // as the peer has last reported it under protocol A
    bool awaits_discard = false;  // see core/integrity/awaited_discards.hpp
    std::optional<std::uint32_t> peer_read_lease_ms; // of the last peer; none before there was one
};

struct resource_status {
    std::string name;
    state::role role = state::role::secondary;
    bool suspended = false;
    bool suspended_user = false;
    bool suspended_no_data = false;
    bool suspended_fencing = false;
    bool suspended_quorum = false;
    bool fails_io = false; // a Primary that has met newer data or lost a write, until it is demoted
    bool is_auto_promoted = false;
    bool is_mesh = false;
    bool knows_primary = false; // in a mesh, also one that only other nodes reach
    state::copy_status copy;
    options::resource_options resource;
    per_peer<peer_status> peers;
    std::vector<volume_status> volumes; // by volume number
};

} // namespace lockstep::replica

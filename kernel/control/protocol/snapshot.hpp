// The status of a resource at one instant, in DRBD 9's objects:
//
//   snapshot                  the resource
//     volume_snapshot         each of its devices
//     connection_snapshot     each of its peers; a pair has one
//       peer_device_snapshot  how a device is replicated to that peer
//
// The engine assembles it, and agent/status rebuilds it from events2. All tools read this model.
// Only snapshot_json.cpp knows the other shape that the released protocol gives it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kernel/control/protocol/request.hpp"
#include "kernel/options/options.hpp"
#include "kernel/state/copy_state.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::control {

// Of a resync or verify; bits of 4 KiB.
struct progress_snapshot {
    bool running = false;
    std::uint64_t total_bits = 0;
    std::uint64_t left_bits = 0;
    std::uint32_t done_permille = 0;
    std::uint64_t seconds_left = 0; // ~0: unknown
    std::uint64_t speed_kib = 0;    // KiB/s over the last marks
    std::uint64_t average_kib = 0;  // KiB/s since the start
    std::uint64_t want_kib = 0;     // KiB/s asked of the source
    bool stalled = false;

    bool operator==(const progress_snapshot&) const = default;
};

struct volume_snapshot {
    std::uint32_t volume = 0;
    std::uint32_t minor = 0;
    state::own_part state;
    bool attached = false;
    bool is_detaching = false; // Failed by a command, not by an error
    bool has_quorum = true;
    // The quorum of a mesh, with a bit for each node id. All are 0 before release 0.4.0.
    std::uint32_t needed_voters = 0;  // the loss of any one of these peers would end the quorum
    std::uint32_t absent_voters = 0;  // also hosts that were removed, but not forgotten
    std::uint32_t excused_voters = 0; // those of the absent that have left as Outdated
    bool may_lack_writes = false; // its data come from an asynchronous copy that lost its Primary
    bool client = false;          // without a disk by intention: detach --diskless
    // Whether the device is open. Who has /dev/drbdN open is not known while it is published.
    bool open = false;
    bool open_is_known = true;
    std::string front_end;        // what /dev/drbdN is: "ublk", "loop"; empty while it is at rest
    std::string chosen_front_end; // what it becomes at a promotion; empty without device nodes
    bool device_outlives_engine = false;
    // The disk was attached after a crash as Primary without a peer.
    bool was_degraded = false;
    std::string backing_device; // as given to attach; empty without a disk
    std::string meta_device;
    std::string meta_index; // "internal", "flexible", or a decimal number
    options::disk_options disk;
    std::optional<std::uint32_t> discard_granularity_bytes; // as given to new-minor
    std::uint64_t size_sectors = 0;                         // of 512 bytes

    std::uint64_t current_uuid = 0;
    std::uint64_t history_uuid[2] = {0, 0};
    std::uint32_t metadata_flags = 0;

    // As /proc/drbd counts: dw dr in KiB, al bm in writes, lo ap in requests.
    std::uint64_t written_kib = 0;
    std::uint64_t read_kib = 0;
    std::uint64_t al_writes = 0;
    std::uint64_t bm_writes = 0;
    std::uint32_t lower_pending = 0;
    std::uint32_t upper_pending = 0;
    std::uint32_t log_pending = 0; // writes that wait for the activity log
    std::uint32_t epochs = 0;
    char write_ordering = 'f'; // b, f, d or n
    std::string undo_file;     // where a split-brain repair saves the blocks that it overwrites
    std::uint64_t undo_kib_max = 0;
    std::uint64_t rollback_id = 0; // 0: the disk has no rollback point
    // An asynchronous copy has all that was written before this time; 0 means unknown.
    std::uint64_t complete_until = 0;
    bool al_suspended = false;
    std::uint64_t disk_silent_ms = 0;  // the disk was asked for something and does not answer
    std::string waiting_for;           // why something waits, in words
    std::uint64_t disk_errors = 0;     // failed requests since the engine started
    std::uint64_t disk_stalled_ms = 0; // the sum of its long silences since the attach
    bool disk_unreadable = false;      // the last probe of the idle disk has failed
    bool detach_requested = false;     // since the last successful attach, also of a failed disk

    bool operator==(const volume_snapshot&) const = default;
};

struct peer_device_snapshot {
    std::uint32_t volume = 0;
    state::peer_part state;
    bool client = false; // the peer has no disk by intention
    std::uint64_t bitmap_uuid = 0;
    // As /proc/drbd counts: ns nr in KiB, pe ua in requests.
    std::uint64_t sent_kib = 0;
    std::uint64_t received_kib = 0;
    std::uint32_t pending = 0;
    std::uint32_t unacked = 0;
    std::uint64_t application_in_flight_sectors = 0;
    std::uint64_t resync_in_flight_sectors = 0;
    std::uint64_t out_of_sync_kib = 0;
    bool has_differences = false; // a verify or a scrub has marked some of that
    // What each side wrote without the other. Times are seconds since 1970; 0 means unknown.
    std::uint64_t changed_since = 0;
    std::uint64_t peer_changed_since = 0;
    std::uint64_t peer_changed_kib = 0;
    std::uint64_t peer_reported_at = 0;
    // The writes that the Secondary of the two has not flushed, and the age of the oldest one. A
    // Secondary knows that only under protocol A.
    std::uint64_t lag_bytes = 0;
    std::uint64_t lag_ms = 0;
    bool congested = false; // the send buffer is full
    progress_snapshot progress;

    bool operator==(const peer_device_snapshot&) const = default;
};

struct log_line {
    std::uint64_t time_us = 0; // since 1970
    std::string text;

    bool operator==(const log_line&) const = default;
};

constexpr std::size_t max_paths = 16;

struct network_path {
    std::string local_address;
    std::string peer_address;

    bool operator==(const network_path&) const = default;
};

// As DRBD 9's commands have described it; it lasts while there is no connection, and no disk.
struct numbered_peer {
    std::uint32_t node_id = 0;
    std::string name;
    std::vector<network_path> paths;
    std::vector<option_setting> settings; // those that were given, normalised
    std::map<std::uint32_t, std::vector<option_setting>> volume_settings;

    bool operator==(const numbered_peer&) const = default;
};

struct numbered_node {
    std::uint32_t node_id = 0;
    std::vector<option_setting> settings; // of the resource

    bool operator==(const numbered_node&) const = default;
};

struct connection_snapshot {
    std::optional<numbered_peer> peer; // none: the commands of 8.4 give a peer no name
    state::role peer_role = state::role::unknown;
    state::connection state = state::connection::standalone;
    bool has_net = false;   // connect was given; the addresses and `net` mean something
    std::uint64_t link = 0; // counts the connections that were made
    // StandAlone: no, yes (it can't work with the peer), split-brain, superseded (the peer's data
    // is newer, and this Primary frozen until it is demoted)
    std::string gave_up;
    std::string local_address; // as given to connect: "ipv4:10.0.0.1:7789"
    std::string peer_address;
    std::uint32_t path_in_use = 0; // the index in the peer's paths, while it is connected
    options::net_options net;
    std::uint32_t wire_version = 0; // agreed with the peer; 0 while not connected
    bool peer_is_lockstep = false;
    bool is_encrypted = false;
    std::string security_warning;    // TLS fails, or changed settings are not in use; in sentences
    std::uint32_t read_lease_ms = 0; // of our reads with the last peer; 0: not bounded
    bool peer_was_met = false;
    std::uint32_t peer_read_lease_ms = 0; // of the last peer's, if one was met
    std::string link_waits_for;           // why the peer can't reach this node, in words
    // What a takeover would find on the peer, as it has last reported that under protocol A.
    state::copy_status peer_copy;
    // After a takeover, the peer is refused until it connects with --discard-my-data.
    bool awaits_discard = false;
    std::vector<peer_device_snapshot> peer_devices; // sorted by volume number

    bool has_peer() const { return has_net || peer.has_value(); }
    bool is_linked() const { return state >= state::connection::wf_report_params; }
    bool is_congested() const;
    // Sets `peer`, and marks the peer devices that its settings give no disk.
    void set_peer(numbered_peer configured);
    // StandAlone and DUnknown if the connection has no such peer device.
    const peer_device_snapshot& peer_device(std::uint32_t volume) const;

    bool operator==(const connection_snapshot&) const = default;
};

struct snapshot {
    std::string resource;
    // It was made with a node id: it takes DRBD 9's commands, and is shown as 9 shows one.
    std::optional<numbered_node> numbered;
    state::role role = state::role::secondary;
    bool suspended_user = false;
    bool suspended_no_data = false;
    bool suspended_fencing = false;
    bool suspended_quorum = false;
    bool fails_io = false;      // until it is demoted
    bool knows_primary = false; // in a mesh, also one that only other nodes reach
    bool is_mesh = false;       // it has, or had, more than one peer or a quorum
    bool is_drbd_9_mode = false;
    bool is_auto_promoted = false;
    state::copy_status copy; // what a takeover would find on this node
    options::resource_options options;
    std::uint32_t keeper_pid = 0; // 0: it has died, or the engine is too old to tell
    std::string keeper_fault;     // in words; empty while it answers
    std::uint32_t keeper_silent_ms = 0;
    std::uint32_t fence_peer_failures = 0; // calls of that handler that gave no valid answer
    bool lacks_io_uring = false;           // it works by epoll and AIO
    bool tracks_written_options = false;   // false: the engine is too old for written_options
    std::vector<volume_snapshot> volumes;  // sorted by volume number
    // Sorted by node id. As DRBD 8.4 does, an engine without a peer reports one connection, for
    // which has_peer() is false.
    std::vector<connection_snapshot> connections;
    std::vector<log_line> log; // its last errors, warnings and notices, the oldest first

    // The connection that the outputs of DRBD 8.4 describe.
    const connection_snapshot& first_connection() const;
    // Null if no peer has that node id.
    const connection_snapshot* connection_to(std::optional<std::uint32_t> node_id) const;
    bool suspended() const {
        return suspended_user || suspended_no_data || suspended_fencing || suspended_quorum;
    }
    bool operator==(const snapshot&) const = default;
};

} // namespace lockstep::control

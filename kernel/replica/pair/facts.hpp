// What a pair keeps in a volume and in its peer volume.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/core/control_plane.hpp"
#include "kernel/replica/pair/generation_probe.hpp"
#include "kernel/state/generation.hpp"
#include "kernel/state/numbered_handshake.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica::pair {

struct volume_facts {
    // Of a volume without a disk, before it took the size of the peer that it has met last.
    struct {
        std::uint64_t device = 0;
        std::uint64_t asked = 0; // by the configuration
    } before_peer;
    // What the disk is to become when Negotiating ends without a resync (or the link breaks).
    state::disk negotiated_disk = state::disk::inconsistent;
    bool errors_noted = false; // Inconsistent by pass_on alone: what has no bit is good
    // The generation that this node has presented to its users; 0 before it had any data.
    std::uint64_t effective_generation = 0;
    // That of a disk that was in sync when it was given up, whatever the disk had stored by then.
    std::optional<state::generation> given_up_in_sync;
    // A new current generation is due when I/O is resumed.
    bool new_generation_due = false;
    // A peer without a disk has connected, whose own may be newer; compared with none, nor used,
    // since.
    bool is_unconfirmed = false;
    bool was_only_consistent = false; // before that
    // A generation that this node has made and not known to be stored: nothing was completed under
    // it. If its disk is lost first it is undone, here at once, and on the disk when that is back.
    struct {
        std::uint64_t current = 0; // 0: none
        state::generation before;
    } unstored;
    // The one that a Primary without a disk presented before its peer made another one upon that.
    // If the peer dies before it has stored it, nothing was completed under it.
    std::uint64_t presented_before = 0;
    // Frozen since the current one, or its base, was made; or it was made for a Primary over
    // there. And the peer has neither read nor written here since.
    bool generation_is_idle = false;
    // Only the peer has some of what was completed, or our disk was lost as its target; not in sync
    // since.
    bool peer_is_ahead = false;
    // A write that one of the disks lacks does not complete before these stores have ended.
    std::uint32_t generation_stores = 0;
    // The generation stands for the peer's writes up to this arrival, and is stored after them.
    std::uint64_t generation_covers = 0;
    // The attach under way has taken this stored generation back. If it fails, the next one must.
    std::uint64_t undone_generation = 0;
};

// These notes hold for one value of sync_run::serial.
struct run_facts {
    std::uint64_t serial = 0;
    bool unannounced = false; // the resync follows a growth, so no bitmaps were exchanged
    bool own_error = false;   // a source with pass_on had an error after the target had finished
    bool was_asked = false;   // the target has sent its first request
    bool ended_there = false; // the target has finished; a block may not be settled here yet
};

// What only the DRBD 9 protocol needs.
struct numbered_facts {
    state::numbered_record record;     // the rest of its last UUIDS110
    state::claims claimed;             // in our last one
    std::uint64_t presented = 0;       // in our last CURRENT_UUID
    std::uint64_t presented_there = 0; // in its last one
    bool insists = false;              // until the two are connected: state::claims_of()
    bool disk_is_untold = false;       // it is Negotiating, and the peer has not agreed to that yet
    bool holds_data = false;           // see resync_runner::hold_requests()
    std::optional<bool> is_source_of_new_part; // by the COMMIT of a resize
    std::uint64_t new_part_bits = 0;           // that a growth has marked in this handshake

    void forget_connection() {
        presented = presented_there = new_part_bits = 0;
        disk_is_untold = false;
        is_source_of_new_part.reset();
    }
};

struct peer_volume_facts {
    numbered_facts numbered;
    run_facts run; // see run_notes()
    generation_probe probe;
    // What the peer last sent.
    std::optional<wire::uuids> uuids;
    std::optional<wire::sizes> sizes;
    bool handshake_sent = false; // our STATE of the handshake is out
    bool size_asked = false;     // by a resize of ours, and the peer has not answered

    // Of its engine that we were connected with last; 0: not known.
    std::uint64_t incarnation = 0;
    // A sync target by the handshake's decision, or Behind; and not in sync since.
    bool is_behind = false;
    // The peer lacks a write that was completed, and its generation may not show that: it has not
    // taken part in a resync since.
    bool lacks_completed = false;
    // What its disk is to become when Negotiating ends without a resync (or the link breaks).
    state::disk negotiated_peer_disk = state::disk::unknown;
    bool uuids_are_old = false;       // they were sent before our disk was attached
    bool owes_comparison = false;     // it was told of that disk, and has not answered
    bool handshake_due = false;       // our UUIDS and STATE wait for the peer's SIZES
    bool hears_first = false;         // and these for those of DRBD 9: see take_missed_start()
    std::uint64_t capacity_sent = 0;  // in our last SIZES
    std::uint64_t last_sent_bits = 0; // in our last UUIDS
    bool last_sent_unbroken = false;  // likewise: replica_record::sync_is_unbroken
    bool last_sent_stayed = false;    // and replica_record::has_stayed
    state::disk last_sent_peer_disk = state::disk::unknown; // in our last STATE
    bool consider_resync = false;                           // the peer was forced to UpToDate
    std::uint64_t states_received = 0; // one that is put off is void when the next has come
    std::uint64_t last_size_sent = 0;
    bool resize_pending = false;
    bool grow_after_negotiation = false;
    bool left_unflushed = false; // the peer was lost before it had flushed all that our disk had
    // The peer was restarted after it had left writes unflushed. Until both are in sync: with our
    // disk gone as well, its data are older than what was read.
    bool lost_writes = false;
    // Our disk is a sync target by the handshake's decision, or Behind; and not in sync since.
    bool own_behind = false;
    // Its disk has refused a write, and its STATE has not said yet what has become of that disk.
    bool has_refused = false;
    // A Primary without a disk, or a frozen one, has connected, and not agreed yet to our data.
    bool primary_may_refuse = false;
    // Our disk was lost while it said that the peer's is Outdated, or had gone on without that.
    // When it is back it counts, so nothing may be written to the peer's alone until then; or until
    // somebody has changed a role.
    bool is_out_for_lost_disk = false;
    // All that is marked comes from a command (invalidate, invalidate-remote) that a Secondary got
    // while the two were in sync, or from the attach of a disk that was in sync or has only grown:
    // no changes of its own.
    bool marked_by_command = false;
    // SYNC_UUID of a source that was ready before our bitmap was stored (StartingSyncT).
    std::optional<std::uint64_t> early_sync_uuid;
};

// The pair as the data path sees it.
extern const write_rules& rules_for_writes;
extern const read_rules& rules_for_reads;
extern const disk_rules& rules_for_disks;
extern const link_rules& rules_for_links;
extern const state_rules& rules_for_states;
extern const sync_rules& rules_for_syncs;
extern const scrub_rules& rules_for_scrubs;
extern const command_rules& rules_for_commands;

} // namespace lockstep::replica::pair

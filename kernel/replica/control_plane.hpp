// The interface between the data path and a control plane.
//
// The data path (application/, disk/, peer/, scrub/) moves blocks. A control plane (pair/ or mesh/)
// decides which disks are current, who gets a write, and when a request may complete. The rule
// objects have no state, so a callback may outlive a change of the plane.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "kernel/replica/disk/disks.hpp"
#include "kernel/replica/disk/metadata_move.hpp"
#include "kernel/replica/request.hpp"
#include "kernel/replica/resource.hpp"
#include "kernel/replica/scrub/participants.hpp"
#include "kernel/state/attach_state.hpp"
#include "kernel/state/size_agreement.hpp"
#include "kernel/state/transition.hpp"
#include "kernel/wire/io_payloads.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class machinery;
class peer;
struct attach_job;
struct peer_volume;
struct volume;

// Writes and flushes of the application, and writes of a peer.
struct write_rules {
    virtual ~write_rules() = default;

    // These three apply to reads too.
    virtual bool fails_all(const volume& target) const = 0;
    virtual bool takes_requests(const volume& target) const = 0;
    virtual bool takes_new_requests(const volume& target) const = 0;
    // This node does not write itself. True: another Primary carries the request out.
    virtual bool forward(volume&, io_request&) const { return false; }
    // A resize keeps new requests back, although the metadata do not move.
    virtual bool awaits_size(const volume&) const { return false; }
    // No write can complete now, so no slot of the activity log comes free.
    virtual bool is_halted(const volume& target) const = 0;
    virtual std::uint32_t part_bytes_max(const volume& target, io_request::operation op) const = 0;
    virtual bool own_disk_counts(const volume& target) const = 0;

    virtual void start_flush(app_request& flush) const = 0;
    // The write is in the activity log: it goes to the disks now, or is held back.
    virtual void start_write(app_request& write) const = 0;
    virtual void before_send(app_request&, peer&) const {}
    virtual void local_part_ended(app_request& request) const = 0;
    virtual void check_complete(app_request& request) const = 0;
    // The data of this completed write must stay in memory until the peer has flushed them.
    virtual bool keeps_data(const app_request& write) const = 0;

    virtual void peer_missed_write(peer_volume& there) const = 0;
    virtual void peer_refused(const app_request& write, peer_volume& there,
                              bool is_first_answer) const = 0;
    virtual void written_without_own_disk(volume&) const {}
    virtual void covered_by_barrier(const app_request&, peer&) const {}
    virtual void epoch_acknowledged(peer&) const {}
    virtual void confirmed_stable(const app_request& youngest, peer& by) const = 0;

    // The connection has ended before the peer had flushed a completed write.
    virtual void left_unflushed(peer_volume&) const {}
    virtual void completed_write_lost(volume&) const {}
    virtual void flush_reports_loss(volume&) const {}
    // The peer's cache may hold writes that no open epoch covers. The second call clears the note.
    virtual void note_cached_writes(peer_volume&) const {}
    virtual bool take_cached_writes(peer_volume&) const { return false; }

    // The store of a new generation waits for this write, so the write must not wait for the store.
    virtual bool generation_covers(const peer_request&) const { return false; }
    // False: the peer's write is refused.
    virtual bool accept(peer_request& write) const = 0;
    virtual void peer_write_failed(peer_volume&) const {}
    // A read or write of the peer's application has arrived.
    virtual void used_by_peer(volume&) const {}
    // The peer has written to a volume that this node does not have.
    virtual void write_skipped(peer&, std::uint64_t /*sectors*/) const {}
    virtual void peer_wrote_alone(peer_volume&) const {}
};

// Reads of the application.
struct read_rules {
    virtual ~read_rules() = default;

    virtual void read_begins(app_request&) const {}
    virtual void local_read_begins(app_request&) const {}
    // Asked only if a disk is attached.
    virtual bool own_disk_has(const app_request& read) const = 0;
    // Null: no peer has the data.
    virtual peer_volume* peer_to_read_from(const volume& target) const = 0;
    virtual void no_source(app_request& read) const = 0;
    // Each of these completes the read, at once or later, or starts it again.
    virtual void read_locally(app_request& read) const = 0;
    virtual void read_remotely(app_request& read) const = 0;
    virtual void last_source_failed(app_request& read) const = 0;
    virtual void peer_failed(app_request& read, peer_volume& there) const = 0;
};

struct secondary_view {
    bool has_writer = false;  // another node is Primary
    bool is_readable = false; // current data are reachable, with a quorum if that is configured
    // The local disk has the current data. It is not UpToDate while a resync changes them.
    bool is_local = false;
    // Identifies the current data, whichever disk serves them.
    std::uint64_t version = 0;
};

// Reads of a Secondary, under auto-promote.
struct secondary_rules {
    virtual ~secondary_rules() = default;

    virtual secondary_view view(const volume& target) const = 0;
    // Null: no peer has current data.
    virtual peer_volume* source(const volume& target) const = 0;
    // A peer with current data that has not failed this read yet, or null.
    virtual peer_volume* next_source(const app_request&) const { return nullptr; }
    // Under allow-two-primaries. False: the read has not begun.
    virtual bool read_beside_primary(volume& target, io_request& read) const = 0;
};

// The local disk. The steps of an attach are in the order of their calls.
struct disk_rules {
    virtual ~disk_rules() = default;

    virtual outcome may_attach(const volume& target) const = 0;
    virtual result<> superblock_loaded(volume& target) const = 0;
    // Completes the facts, and returns the size below which the device must not fall.
    virtual std::uint64_t size_limits(const volume& target, state::size_facts& facts) const = 0;
    virtual state::attached judge_flags(const volume& target,
                                        const state::metadata_flags& flags) const = 0;
    virtual void grew_without_changes(volume&) const {}
    virtual void bitmap_loaded(volume& target) const = 0;
    virtual result<> metadata_stored(volume& target, state::attached& judged) const = 0;
    virtual state::verdict enter_service(volume& target, const state::attached& judged) const = 0;
    virtual void attached(volume&) const {}
    virtual void attach_reported(volume&) const {}
    virtual void attach_failed(volume&, const attach_job&) const {}

    // Under on-io-error pass_on. False: the disk has to be detached.
    virtual bool pass_error_on(volume& target, disk_management::failed_operation what,
                               std::uint64_t sector) const = 0;
    // Without --force. Unless the outcome is a refusal, the disk is Failed or gone by then.
    virtual void detach(volume& target, const on_outcome& done) const = 0;
    // A detach waits until the peer's disk has all writes.
    virtual bool prepares_detach(const volume&) const { return false; }
    virtual void before_release(volume&) const {}
    virtual void released(volume&) const {}

    // The activity log is about to drop this range.
    virtual void log_forgets(volume&, std::uint64_t /*sector*/, std::uint64_t /*sectors*/) const {}
    virtual void store_generation(volume&) const {}
    virtual bool is_storing_generation(const volume&) const { return false; }
    // While the metadata wait to move, the peers' data channels must still be read.
    virtual bool move_needs_links(const volume& target) const = 0;
    virtual void move_ended(volume&, const metadata_move_job&) const {}
};

struct link_rules {
    virtual ~link_rules() = default;

    // Our bits for lockstep_words::rules, beyond those that every node of this version sets.
    virtual std::uint64_t offered_rules(const peer& to) const = 0;
    virtual void authenticated(peer& with) const = 0;
    virtual void handshake_reset(peer_volume&) const {}
    // On a live connection, by a command here or by the peer's PROTOCOL_UPDATE.
    virtual void net_options_changed(peer&) const {}
    // False: the packet is not one of this control plane.
    virtual bool packet_received(peer& from, channel which, const wire::header& head,
                                 const_byte_span payload) const = 0;
    virtual void forwarded_data_received(peer_volume&, const wire::data_header&,
                                         const buffer_ref&) const {}
    // True: the end of the connection was expected, and has been handled.
    virtual bool closed_by_peer(peer&) const { return false; }
    // Connects again afterwards.
    virtual void drop_link(peer& to, state::connection why, std::string_view reason) const = 0;
    virtual void stand_alone(peer& from, std::string_view reason, parting how) const = 0;
};

struct state_rules {
    virtual ~state_rules() = default;

    virtual state::verdict change(volume& target, const state::state_change& wanted,
                                  state::change_kind kind) const = 0;
    virtual state::verdict change(peer_volume& there, const state::state_change& wanted,
                                  state::change_kind kind) const = 0;
    // The role or the suspension, which all volumes share.
    virtual state::verdict change_all(machinery& all, const state::state_change& wanted,
                                      state::change_kind kind) const = 0;
    // Options, volumes or marks have changed.
    virtual void reconsider(machinery&) const {}
};

// The start and the end of a resync or a verify, and what a scrub compares.
struct sync_rules {
    virtual ~sync_rules() = default;

    virtual void start_source(peer_volume& there) const = 0;
    virtual void start_verify(peer_volume& there, const on_outcome& done) const = 0;
    // False: the source may not have the current data of this range yet.
    virtual bool may_request(const peer_volume& there, std::uint64_t sector,
                             std::uint64_t sectors) const = 0;
    virtual void block_requested(peer_volume&) const {}
    // The source has cancelled a request. True: the blocks were requested again as a plain read.
    virtual bool read_instead(peer_volume&, const wire::block_ack&) const { return false; }
    virtual bool is_substitute_read(const peer_volume&, std::uint64_t /*block_id*/) const {
        return false;
    }
    virtual void substitute_read_written(peer_request&) const {}
    virtual void marks_cleared(peer_volume&, std::uint64_t /*sector*/) const {}
    // On the source: a write of the application has settled its blocks.
    virtual void write_settled(peer_volume&) const {}
    virtual void all_copied(peer_volume& there) const = 0;
    virtual void run_abandoned(peer_volume&) const {}
    virtual void run_reset(peer_volume&) const {}

    virtual void difference_found(peer_volume&) const {}
    // The marks for this peer may stand for blocks that a comparison found different.
    virtual bool may_have_differences(const peer_volume& there) const = 0;
    virtual bool should_be_equal(const peer_volume& there) const = 0;
    virtual bool may_lead_scrub(const peer_volume& there) const = 0;
    // Without the peers, which takes_part_in_scrub() names. Empty: no scrub is possible now.
    virtual std::optional<scrub::participants> own_part_in_scrub(const volume& target) const = 0;
    virtual bool takes_part_in_scrub(const peer_volume& there) const = 0;
    // invalidate --reset-bitmap=no copies the blocks by a scrub, not by a resync.
    virtual bool repairs_by_scrub() const = 0;
};

// The commands of drbdsetup whose meaning depends on the control plane.
struct command_rules {
    virtual ~command_rules() = default;

    // Runs the action when no handshake depends on the present role, disks and sizes.
    virtual void after_handshake(machinery& all, std::function<void()> action) const = 0;
    virtual void promote(machinery& all, bool force, on_outcome done) const = 0;
    virtual void demote(machinery& all, bool force, on_outcome done) const = 0;
    virtual outcome resume_io(machinery& all) const = 0;
    virtual outcome connect(peer& to, const options::net_options& net) const = 0;
    virtual void disconnect(peer& from, on_outcome done) const = 0;
    virtual void outdate_peer(peer&) const {}
    virtual void outdate(volume& target, const on_outcome& done) const = 0;
    virtual void invalidate(volume& target, bool reset_bitmap, const on_outcome& done) const = 0;
    virtual void invalidate_from(peer_volume& source, bool reset_bitmap,
                                 const on_outcome& done) const = 0;
    virtual void invalidate_remote(peer_volume& there, bool reset_bitmap,
                                   const on_outcome& done) const = 0;
    virtual void new_current_uuid(volume& target, bool clear_bitmap,
                                  const on_outcome& done) const = 0;
    virtual void resize(volume& target, const disk_properties& properties,
                        const resize_arguments& arguments, const on_outcome& done) const = 0;

    // Also after a removal that was given up.
    virtual void volume_added(volume& target) const = 0;
    virtual void prepare_removal(volume& target, const std::function<void()>& then) const = 0;
    virtual void volume_removed(volume&) const {}

    // On a Primary: why no other engine could take its place; empty if one could.
    virtual std::string_view restart_obstacle(const machinery& all) const = 0;
    virtual void continue_as_primary(machinery& all,
                                     const per_peer<recovery_facts>& before) const = 0;
};

struct control_plane {
    const write_rules& writes;
    const read_rules& reads;
    const disk_rules& disks;
    const link_rules& links;
    const state_rules& states;
    const sync_rules& syncs;
    const command_rules& commands;
    const secondary_rules& secondary;

    // Each peer has a name in the log, and a bitmap and resync options of its own.
    bool identifies_peers = false;
    // A Secondary enters each write in its activity log, and counts it as received at once.
    bool secondary_logs_writes = false;
    // One Primary orders the writes of all, so allow-two-primaries causes no write conflicts.
    bool orders_all_writes = false;
    // A resync or verify can end while the connection stays, so its late packets are ignored.
    bool ends_runs_online = false;
    // After an error a block is requested again, or skipped by a verify. It does not count as
    // failed.
    bool retries_failed_blocks = false;
};

outcome outcome_of(state::verdict result);

// A pair becomes a mesh until its engine ends, and reconnects for that.
outcome become_mesh(machinery& all);
// After that: destroys the state of the pair, unless something that it began is still running.
void release_pair(machinery& all);

} // namespace lockstep::replica

// The interface between the data path and a control plane.
//
// The data path (this folder) moves blocks. A control plane (pair/ or mesh/) decides which disks
// are current, who gets a write, and when a request may complete. The data path asks it questions
// and reports events; the plane keeps its own state, in a state_table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kernel/format/pair_superblock.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/status.hpp"
#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/replica/core/scrub/participants.hpp"
#include "kernel/state/attach_state.hpp"
#include "kernel/state/size_agreement.hpp"
#include "kernel/state/transition.hpp"
#include "kernel/wire/io_payloads.hpp"

namespace lockstep::replica {

struct arrival;

enum class write_answer : std::uint8_t {
    acknowledged,
    refused,
    failed_later, // the peer had confirmed the receipt before
};

// What shows after a crash that a peer's write may have reached this disk.
enum class write_protection : std::uint8_t {
    activity_log,
    own_mark,  // the bits that peer_request::mark stands for, if any; else the sender's log
    not_ready, // the write waits for a store of the metadata, and is asked about again
};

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

    virtual void start_flush(app_request& flush) const = 0;
    // The write is in the activity log: it goes to the disks now, or is held back.
    virtual void start_write(app_request& write) const = 0;
    virtual void local_part_ended(app_request& request) const = 0;
    virtual void check_complete(app_request& request) const = 0;
    // The data of this completed write must stay in memory until the peer has flushed them.
    virtual bool keeps_data(const app_request& write) const = 0;

    virtual void peer_missed_write(peer_volume& there) const = 0;
    // Under protocol B an acknowledgement means only receipt, and protocol A has none.
    virtual void peer_answered(const app_request& write, peer_volume& there,
                               write_answer answer) const = 0;
    virtual void confirmed_stable(const app_request& youngest, peer& by) const = 0;

    // A peer's write has arrived. False: it is refused.
    virtual bool accept(peer_request& write) const = 0;
    virtual write_protection protection_of(peer_request& write) const = 0;
    virtual void peer_write_failed(peer_volume&) const {}
};

struct secondary_view {
    bool has_writer = false;  // another node is Primary
    bool is_readable = false; // current data are reachable, with a quorum if that is configured
    // The local disk has the current data. It is not UpToDate while a resync changes them.
    bool is_local = false;
    // Identifies the current data, whichever disk serves them.
    std::uint64_t version = 0;
};

// Reads of the application, and of a peer.
struct read_rules {
    virtual ~read_rules() = default;

    // Asked only if a disk is attached.
    virtual bool own_disk_has(const app_request& read) const = 0;
    // Null: no peer has the data.
    virtual peer_volume* peer_to_read_from(const volume& target) const = 0;
    virtual void read_begins(app_request& read, bool is_local) const = 0;
    // Each of these three completes the read, at once or later, or starts it again.
    virtual void read_ended(app_request& read, bool was_local) const = 0;
    virtual void no_source(app_request& read, bool own_disk_has_failed) const = 0;
    virtual void peer_failed(app_request& read, peer_volume& there) const = 0;
    // False: the peer's read waits, and is asked about again with volume::retry_overlaps.
    virtual bool may_serve(const peer_request&) const { return true; }

    // --- reads of a Secondary, under auto-promote ---

    virtual secondary_view view(const volume& target) const = 0;
    // A peer with current data that has not failed the read `repeated` yet, or null.
    virtual peer_volume* source(const volume& target, const app_request* repeated) const = 0;
    // Under allow-two-primaries. False: the read has not begun.
    virtual bool read_beside_primary(volume& target, io_request& read) const = 0;
};

// The local disk. The steps of an attach are in the order of their calls.
struct disk_rules {
    virtual ~disk_rules() = default;

    virtual outcome may_attach(const volume& target) const = 0;
    virtual result<format::pair_superblock> decode_superblock(const volume& target,
                                                              const_byte_span block) const = 0;
    // Completes the facts, and returns the size below which the device must not fall.
    virtual result<std::uint64_t> superblock_loaded(volume& target,
                                                    state::size_facts& facts) const = 0;
    virtual state::attached judge_flags(const volume& target,
                                        const state::metadata_flags& flags) const = 0;
    virtual void bitmap_loaded(volume& target) const = 0;
    virtual result<> metadata_stored(volume& target, state::attached& judged) const = 0;
    virtual state::verdict enter_service(volume& target, const state::attached& judged) const = 0;
    virtual void attach_ended(volume&, bool /*has_succeeded*/) const {}

    // Under on-io-error pass_on. False: the disk has to be detached.
    virtual bool pass_error_on(volume& target, disk_management::failed_operation what,
                               std::uint64_t sector) const = 0;
    // Without --force. Unless the outcome is a refusal, the disk is Failed or gone by then.
    virtual void detach(volume& target, const on_outcome& done) const = 0;
    virtual void before_release(volume&) const {}

    // The activity log is about to drop this range.
    virtual void log_forgets(volume&, std::uint64_t /*sector*/, std::uint64_t /*sectors*/) const {}
    // While the metadata wait to move, the peers' data channels must still be read.
    virtual bool move_needs_links(const volume& target) const = 0;
    // This UpToDate disk of a Secondary gets all writes of the Primary, or equals that of a peer.
    virtual bool misses_no_write(const volume& target) const = 0;
};

struct link_rules {
    virtual ~link_rules() = default;

    // Our bits for lockstep_words::rules, beyond those that every node of this version sets.
    virtual std::uint64_t offered_rules(const peer& to) const = 0;
    virtual void authenticated(peer& with) const = 0;
    // On a live connection, by a command here or by the peer's PROTOCOL_UPDATE.
    virtual void net_options_changed(peer&) const {}
    // The plane sees each packet but DATA first. False: the data path handles the packet.
    virtual bool packet_received(const arrival& packet, channel which) const = 0;
    virtual bool data_received(peer_volume& from, wire::command code, const wire::data_header& head,
                               buffer_ref& data) const = 0;
    // True: the end of the connection was expected, and has been handled.
    virtual bool closed_by_peer(peer&) const { return false; }
    // Connects again afterwards.
    virtual void drop_link(peer& to, state::connection why, std::string_view reason) const = 0;
    virtual void stand_alone(peer& from, std::string_view reason, parting how) const = 0;
    virtual std::string log_prefix(const peer& about) const = 0;
};

struct state_rules {
    virtual ~state_rules() = default;

    virtual state::verdict change(volume& target, const state::state_change& wanted,
                                  state::change_kind kind) const = 0;
    virtual state::verdict change(peer_volume& there, const state::state_change& wanted,
                                  state::change_kind kind) const = 0;
    // The role or the suspension, which all volumes share.
    virtual state::verdict change(resource_context& all, const state::state_change& wanted,
                                  state::change_kind kind) const = 0;
    // Options, volumes or marks have changed.
    virtual void reconsider(machinery&) const {}
};

// The start and the end of a resync or a verify.
struct sync_rules {
    virtual ~sync_rules() = default;

    virtual const options::disk_options& options_for(const peer_volume& there) const = 0;
    virtual void start_source(peer_volume& there) const = 0;
    virtual void start_verify(peer_volume& there, const on_outcome& done) const = 0;
    // False: the source may not have the current data of this range yet.
    virtual bool may_request(const peer_volume& there, std::uint64_t sector,
                             std::uint64_t sectors) const = 0;
    // The target has requested a block. False: the request is ignored.
    virtual bool accept_request(peer_volume& there) const = 0;
    virtual void marks_cleared(peer_volume&, std::uint64_t /*sector*/) const {}
    // On the source: a write of the application has settled its blocks.
    virtual void write_settled(peer_volume&) const {}
    virtual void all_copied(peer_volume& there) const = 0;
    virtual void run_abandoned(peer_volume&) const {}
};

// Which disks a scrub compares, and where a comparison leaves its result.
struct scrub_rules {
    virtual ~scrub_rules() = default;

    // The peers among them may be disconnected. Empty: no scrub is possible now.
    virtual std::optional<scrub::participants> candidates(const volume& target) const = 0;
    virtual bool should_be_equal(const peer_volume& there) const = 0;
    virtual bool may_lead(const peer_volume& there) const = 0;
    // The peer that the leader of a scrub means by this node ID, or null.
    virtual peer_volume* find_peer(const volume& target, std::uint32_t node_id) const = 0;
    // A verify or scrub has found that the two disks differ. Either one may be wrong.
    virtual void difference_found(peer_volume&) const {}
    // The marks for this peer may stand for blocks that a comparison found different.
    virtual bool may_have_differences(const peer_volume& there) const = 0;
};

struct command_rules; // see machinery/command_rules.hpp

struct rule_tables {
    const write_rules& writes;
    const read_rules& reads;
    const disk_rules& disks;
    const link_rules& links;
    const state_rules& states;
    const sync_rules& syncs;
    const scrub_rules& scrubs;
    const command_rules& commands;
};

// A resource has one such object, which owns all state of the plane.
class control_plane : public rule_tables {
public:
    explicit control_plane(const rule_tables& tables) : rule_tables(tables) {}
    virtual ~control_plane() = default;
    control_plane(const control_plane&) = delete;
    control_plane& operator=(const control_plane&) = delete;

    // An event ends with rounds in which all parts do what they have put off. The plane acts first
    // and last in each round. True: it needs another round.
    virtual bool begin_round(bool is_first) = 0;
    virtual bool end_round() = 0;
    // The devices accept requests, even if another node carries them out.
    virtual bool acts_as_primary() const = 0;
    // Adds what only the plane knows.
    virtual void describe(resource_status& status) const = 0;
    // The first rule that the state breaks, or null.
    virtual const char* broken_invariant() const = 0;
};

} // namespace lockstep::replica

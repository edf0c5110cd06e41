// What a mesh keeps in the resource, a volume, a peer and a peer volume.
#pragma once

#include <list>
#include <optional>
#include <vector>

#include "kernel/replica/api/io_queue.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/status.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/machinery/machinery.hpp"
#include "kernel/replica/mesh/drbd9/facts.hpp"
#include "kernel/state/lineage.hpp"
#include "kernel/wire/mesh_payloads.hpp"

namespace lockstep::replica {
class machinery;
class peer;
} // namespace lockstep::replica

namespace lockstep::replica::mesh {

using wire::mask_of;
using wire::node_mask;
using report = wire::replica_report;

// What a request of the application gets.
enum class service : std::uint8_t { waits, runs, fails };

// Of a Primary, in one volume.
struct office {
    wire::roster roster;     // its position runs with the writes
    node_mask dropped = 0;   // members that have missed something since it was made
    node_mask outdating = 0; // healthy disks that were dropped, until they report Outdated
    node_mask spared = 0;    // have left as Outdated, and so were not fenced
    instant asked_at = 0;    // when it was last sent to somebody
    unsigned generations_owed = 0;
    std::uint64_t committed = 0; // its last generation that no other Primary can replace
    std::uint64_t served = 0;    // the last generation under which requests ran
    std::array<std::uint64_t, 8> unserved{}; // the last generations that were made since
    std::uint64_t completed_writes = 0;
    std::uint64_t flushed_writes = 0; // of these
    instant lease_end = 0;            // reads that began earlier may complete
    bool lacks_data = false;
    bool is_unreadable = false;    // by allow-remote-read
    bool regains_quorum = false;   // after an engine restart
    bool gives_up = false;         // resume-io, while it does
    bool may_tell_in_step = false; // a member may have marks that it does not need
    mesh::service service = service::waits;
};

struct volume_facts {
    // Of the disk; a client has the newest lineage that it has heard of.
    state::lineage lineage = state::blank_lineage;
    std::array<std::uint64_t, wire::nodes_max> bases{};
    wire::voter_sets voters;
    std::uint64_t position = 0;
    wire::roster roster; // of which this node is a member
    std::uint64_t own_roster_seen = 0;
    std::uint64_t closed_roster = 0; // its Primary has ended it, and this disk was in sync
    // All of this is stored. Unless it is current, something else is being stored.
    report told{.lineage = state::blank_lineage};
    bool told_is_current = false;
    std::uint64_t capacity_sectors = 0; // when the disk was last measured
    node_mask left_outdated = 0;
    bool is_witness = false;
    bool has_quorum = true;
    bool was_in_step = false; // with a Primary, since the disk was attached
    // The generation and position of the sync source, while this disk is Inconsistent only because
    // of a reconciliation. Any change of the disk state resets it.
    std::optional<std::pair<std::uint64_t, std::uint64_t>> reconciles_to;
    std::optional<state::lineage> stored_as_trailing;
    bool voters_were_removed = false; // since the last generation: the next one is not counted
    unsigned size_attempts_left = 0;  // see grow_to_configured_size()
    bool grows_by_option = false;
    instant resync_not_before = 0; // see pass_on.hpp
    instant resync_delay = 0;
    std::uint64_t forwarded_generation = 0; // has all writes of this further Primary
    mesh::office office;
    mixed::volume_facts mixed;
};

// Where a resync stands within its replication state.
enum class step : std::uint8_t { begun, busy, allowed, invalidated, ready };

// See indirect_resync.hpp.
struct indirect_facts {
    bool is_running = false;    // the present run is indirect
    bool keeps_data = false;    // a complete disk starts no pass during this connection
    unsigned passes = 0;        // that have copied all that was marked at their start
    instant not_before = never; // of the next pass, while one is possible
};

struct peer_volume_facts {
    std::optional<report> heard;
    std::optional<report> told;
    instant report_owed_since = never; // see overdue_reports.hpp
    std::uint64_t roster_sent = 0;
    bool was_invited = false; // by that one
    std::uint64_t roster_seen = 0;
    std::uint64_t run = 0;
    mesh::step step = step::begun;
    std::uint64_t end_position = 0;
    std::uint64_t resize_asked = 0;                 // the id of our last request in this connection
    std::optional<wire::resize_reply> resize_reply; // to that
    bool skips_sync = false;
    bool may_skip_sync = false;    // it was asked to, and its answer may still be on its way
    bool is_chosen_source = false; // it has invalidated our disk
    bool invalidates = false;      // invalidate-remote, until the peer reports Inconsistent
    bool keeps_bitmap = false;     // of that command
    bool is_behind = false; // by pull-ahead, until it reports that it has left the replica set
    bool is_ahead = false;  // the peer has pulled ahead of this node, and no resync has begun since
    bool is_fenced = false; // or it has left as Outdated, in this term; for the status only
    bool must_be_fenced = false; // if it is lost
    // We have left a Primary as Outdated during this connection. A report may be older than that,
    // so only a resync, which the peer has to answer, makes this disk good again.
    bool cannot_vouch = false;
    bool may_be_dead = false;     // it has answered no PING since
    bool is_marked_fully = false; // because the bitmap does not cover its disk
    bool is_dry_run_done = false;
    std::optional<wire::forward_grant> grant_sent;
    std::optional<wire::forward_grant> grant_received;
    indirect_facts indirect;
    mixed::peer_volume_facts mixed;
};

struct peer_facts {
    std::optional<wire::node_report> heard;
    std::optional<wire::node_report> told;
    // Positions in the stream of our writes, and in that of the peer's.
    std::optional<std::uint64_t> sent_through;
    std::uint64_t acknowledged_through = 0;
    std::uint64_t stable_through = 0; // by CONFIRM_STABLE
    std::uint16_t last_volume = 0;    // that was written to
    // The two part, by then at the latest.
    instant parts_at = never;
    std::optional<parting> stands_alone; // afterwards
    instant dry_run_ends_at = never;
    std::vector<on_outcome> waiting_parted;
    mixed::peer_facts mixed;
    mixed::retry_facts retries; // outlast the connection
};

// A write of the Primary that has had no PEER_ACK.
struct open_write : list_hook<in_stream> {
    volume* target = nullptr;
    std::uint64_t sector = 0;
    std::uint64_t sectors = 0;
    std::uint64_t position = 0;
    node_mask recipients = 0;
    bool is_marked = false; // the activity log has forgotten it

    void reset() { is_marked = false; }
};

struct candidacy {
    bool force = false;
    instant since = 0;
    std::vector<on_outcome> waiting;
    bool has_lost_peer = false; // which in a mixed mesh may only connect anew
    bool has_called_handler = false;
};

// A node forwards at most so many requests at a time.
constexpr std::size_t forward_window = 32;

// See forwarding.hpp.
struct forwarding_facts {
    struct sent_request {
        io_request* request = nullptr;
        std::uint64_t id = 0;
    };

    bool is_primary = false;
    bool is_blocked = false;    // it has no leader, and cannot become one
    bool has_lost_data = false; // the leader lacks writes of this node
    io_queue waiting;
    std::vector<sent_request> sent;
    std::uint64_t last_id = 0;
    // The leader's claim and the connection by which those were sent.
    std::pair<std::uint64_t, std::uint64_t> sent_to;

    bool is_idle() const { return waiting.empty() && sent.empty(); }
};

// A peer's request at the leader; see forwarded_io.hpp.
struct forwarded_request final : io_sink {
    enum class stage : std::uint8_t { waiting, submitted, succeeded, failed };

    io_request request;
    peer* from = nullptr;
    std::uint64_t id = 0;
    std::uint64_t claim = 0;
    std::uint64_t link = 0;
    stage now = stage::waiting;

    void io_done(io_request& ended, int error) override;
};

struct fence_facts {
    bool handler_runs = false;
    bool is_unfencing = false; // that handler is unfence-peer
    std::uint64_t term = 0;    // counts the candidacies: an answer is for one of them
    node_mask current = 0;     // the nodes with all data, at the last look
    node_mask refused = 0;     // fence-peer has failed for these
    node_mask unanswered = 0;  // of the refused ones: the handler is broken, and is called again
    instant repeat_at = 0;
    unsigned failures = 0;  // in a row
    node_mask unfenced = 0; // of the current ones: unfence-peer was called
};

// The mesh's control plane of one resource.
class node final : public control_plane {
public:
    explicit node(machinery& resource);

    bool begin_round(bool is_first) override;
    bool end_round() override;
    bool acts_as_primary() const override;
    void describe(resource_status& status) const override;
    const char* broken_invariant() const override;

    machinery& all;
    state_table<volume_facts> volumes;
    state_table<peer_facts> peers;
    state_table<peer_volume_facts> peer_volumes;

    bool is_due = true; // something has changed
    bool polls = false; // something waits for a disk or a buffer: each event may end that
    timer alarm;

    std::uint64_t claim = 0;
    std::uint64_t backed = 0;
    peer* leader = nullptr; // whose claim that is, unless it is ours
    // The read lease that this node last granted; see quorum_lease.hpp.
    std::uint64_t granted_claim = 0;
    instant granted_until = 0;
    std::optional<mesh::candidacy> candidacy;
    bool is_superseded = false;
    bool is_being_promoted = false; // a forced disk changes its state before the role does
    node_mask awaited_peers = 0;    // after an engine restart
    instant restarted_at = 0;
    fence_facts fence;
    forwarding_facts forwarding;
    std::list<forwarded_request> forwarded;
    std::list<forwarded_request> spare_forwarded;
    std::optional<mixed::resource_facts> mixed; // it speaks the language of DRBD 9
    // Each is tried after every change, until it says that it has ended.
    std::vector<std::function<bool()>> commands;

    // Of a Primary: its writes that have had no PEER_ACK.
    intrusive_list<app_request, in_stream> stream;
    std::uint64_t stream_position = 0;
    intrusive_list<app_request, in_waiting> held_reads; // wait for the lease

    // Of a Secondary.
    object_pool<open_write> open_pool;
    intrusive_list<open_write, in_stream> open_writes;
    std::size_t marked_writes = 0;
    peer* held_link = nullptr; // the pool is empty
};

inline node& node_of(const resource_context& all) {
    return static_cast<node&>(*all.plane);
}

inline volume_facts& state_of(const volume& target) {
    return node_of(target.context).volumes[target];
}

inline peer_facts& state_of(const peer& other) {
    return node_of(other.context).peers[other];
}

inline peer_volume_facts& state_of(const peer_volume& there) {
    return node_of(there.peer.context).peer_volumes[there];
}

// A further Primary is a Secondary in `common`: see forwarding.hpp.
inline bool forwards(const machinery& all) {
    return node_of(all).forwarding.is_primary;
}

inline bool is_mixed(const machinery& all) {
    return node_of(all).mixed.has_value();
}

} // namespace lockstep::replica::mesh

// One node of a mesh: a resource with more than one peer, or with a quorum. This object owns all
// state of the control plane. doc/architecture.md describes the algorithm.
//
// invariants.cpp has the rules about one node's state. These rules span nodes and disks:
//   - Where two disks differ, one of them has that in its bitmap for the other, or in its activity
//     log. Any disk can therefore be synced from any other, and generations only choose the
//     direction.
//   - A completed write is on each usable disk of the generation under which it completed. Under
//     the protocols A and B it may still be on its way there: see is_asynchronous().
//   - A report says nothing that is not stored.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kernel/replica/mesh/common/fencing.hpp"
#include "kernel/replica/mesh/common/forwarded_io.hpp"
#include "kernel/replica/mesh/common/forwarding.hpp"
#include "kernel/replica/mesh/common/open_writes.hpp"
#include "kernel/replica/mesh/common/protocol.hpp"
#include "kernel/replica/mesh/common/quorum_lease.hpp"
#include "kernel/replica/mesh/common/role.hpp"
#include "kernel/replica/mesh/common/write_stream.hpp"
#include "kernel/state/lineage.hpp"

namespace lockstep::replica::mesh {

// The report of the local disk, as far as the metadata on that disk confirm it.
class stored_report {
public:
    explicit stored_report(reconcile_schedule& schedule) : schedule_(schedule) {}

    const report& last() const { return last_; }
    // If this is false, newer state is being stored, and the node must not send or rely on last().
    bool is_current() const { return is_current_; }

    // The Primary of a pair counts its voters from these, before it has stored a first report.
    void assume_voters(const wire::voter_sets& voters) { last_.voters = voters; }
    void invalidate() { is_current_ = false; }
    void await_store() {
        invalidate();
        schedule_.poll();
    }
    void confirm(const report& stored) {
        schedule_.changed_if(!std::exchange(is_current_, true));
        last_ = stored;
    }

private:
    reconcile_schedule& schedule_;
    report last_{.lineage = state::blank_lineage};
    bool is_current_ = false;
};

struct volume_state {
    explicit volume_state(reconcile_schedule& schedule)
        : stored(schedule), has_quorum(schedule, true), is_tie_breaker(schedule, false),
          left_outdated(schedule, 0) {}

    // --- the data; records.hpp stores these fields ---
    // The UUID history of the disk. A client has the newest one that it has received.
    state::lineage lineage = state::blank_lineage;
    // For each node ID, the generation from which its bitmap counts.
    std::array<std::uint64_t, wire::nodes_max> bases{};
    wire::voter_sets voters;
    // Two disks with the same generation and position have the same content.
    std::uint64_t position = 0;
    // In the DRBD 9 protocol: this node has made that generation, and has completed no write in it.
    std::uint64_t unconfirmed_generation = 0;
    // The superblock on disk has this history, and says that writes may be missing.
    std::optional<state::lineage> stored_as_asynchronous;
    std::uint64_t capacity_sectors = 0; // 0 if the node has never had a disk
    stored_report stored;

    // The replica set of which this node is a member. Its ID is 0 if there is none.
    wire::roster membership;
    // That set came before writes that precede it: see ../native/backlog.hpp.
    struct overtaken_writes {
        bool precede_generation = false; // some belong to a generation before the disk's
    };
    std::optional<overtaken_writes> overtaken;
    bool lacks_earlier_generation() const { return overtaken && overtaken->precede_generation; }
    bool was_in_sync = false; // with a leader, since the disk was attached
    // The generation and position of the sync source, while the disk is Inconsistent only because
    // of a reconciliation. Any change of the disk state resets it.
    std::optional<std::pair<std::uint64_t, std::uint64_t>> reconciles_to;

    // --- quorum ---
    watched<bool> has_quorum;
    watched<bool> is_tie_breaker;     // a client that knows the newest generation
    watched<node_mask> left_outdated; // these nodes have left as Outdated, and need not vote
    bool voters_were_removed = false; // the next generation is therefore not counted

    // See pass_on.hpp.
    instant resync_not_before = 0;
    instant resync_delay = 0;
    // The volume grows to the option `size` after an attach.
    unsigned growth_attempts_left = 0;
    bool is_growing = false;
};

// Where a resync stands within its replication state.
enum class step : std::uint8_t { begun, busy, allowed, invalidated, ready };

// After this node has left a leader as Outdated, an earlier report of a peer may predate that.
// Only a resync, which the peer has to answer, then makes the local disk UpToDate again.
enum class report_trust : std::uint8_t { full, awaits_ping, needs_resync };

// The end of the connection resets this state.
struct peer_volume_state {
    std::optional<report> received;
    report_trust trust = report_trust::full;
    mesh::step step = step::begun;
    bool is_indirect = false; // the present resync; see ../native/indirect_resync.hpp
    bool skips_sync = false;  // the next report tells the peer to skip the initial sync
    // The leader has pulled ahead of the peer, which has not reported yet that it is no member.
    bool is_behind = false;
    // The last replica set that the peer was sent has told it that the leader does not wait for it.
    bool knows_it_trails = false;
    // The peer has pulled ahead of this node, and no resync has begun since.
    bool is_ahead = false;
};

// When the node tries to connect again. The DRBD 9 protocol may end that wait early. In the native
// one `never` lasts until a superseded node's demotion.
struct reconnect_state {
    instant not_before = 0;
    bool is_put_off = false;    // the link is opened at that time
    instant pause = 0;          // grows with each failed attempt
    std::string_view why;       // as last logged
    instant expected_until = 0; // the connection was closed on purpose, and should return by then
    // This node had to be the peer's sync target while it was a source. Until this time it becomes
    // the source of no other resync, or its turn might never come.
    instant awaits_resync_until = 0;
};

// The end of the connection resets all but `reconnect`.
struct peer_state {
    std::optional<wire::node_report> received;
    // A graceful disconnect is under way, and ends at this time at the latest.
    instant disconnects_at = never;
    std::optional<parting> stands_alone; // afterwards
    std::vector<on_outcome> disconnect_commands;
    bool is_closing = false; // the handshake has failed, so the loss of the link is not logged
    reconnect_state reconnect;
};

class node : public control_plane {
public:
    // This closes all connections, and lasts until the engine ends.
    virtual outcome switch_to_drbd_9() = 0;
    // See invariants.cpp.
    const char* broken_invariant() const final;

    machinery& resource;
    reconcile_schedule schedule{resource};
    role_state role{schedule};
    pending_commands pending{schedule};
    state_table<volume_state, reconcile_schedule> volumes{schedule};
    state_table<peer_state> peers;
    state_table<peer_volume_state> peer_volumes;

    // Callbacks and requests under way refer to these parts, so they outlive a change of the role.
    mesh::fencing fencing{resource};
    quorum_lease lease{resource};
    write_stream stream{resource};
    open_write_list open_writes{resource};
    forwarding_queue forwarding{resource};
    forwarded_io forwarded{resource};

    std::unique_ptr<mesh::protocol> protocol;

protected:
    node(const rule_tables& tables, machinery& owner) : control_plane(tables), resource(owner) {}
};

inline node& node_of(const resource_context& resource) {
    return static_cast<node&>(*resource.plane);
}

inline node& node_of(const volume& device) {
    return node_of(device.context);
}

inline node& node_of(const peer& remote) {
    return node_of(remote.context);
}

inline node& node_of(const peer_volume& peer_device) {
    return node_of(peer_device.peer);
}

inline volume_state& state_of(const volume& device) {
    return node_of(device).volumes[device];
}

inline peer_state& state_of(const peer& remote) {
    return node_of(remote).peers[remote];
}

inline peer_volume_state& state_of(const peer_volume& peer_device) {
    return node_of(peer_device).peer_volumes[peer_device];
}

// These take the resource or any part of it.
role_state& role_of(const auto& part) {
    return node_of(part).role;
}

reconcile_schedule& schedule_of(const auto& part) {
    return node_of(part).schedule;
}

protocol& protocol_of(const auto& part) {
    return *node_of(part).protocol;
}

} // namespace lockstep::replica::mesh

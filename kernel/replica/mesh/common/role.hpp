// The role of a node, and the state that exists only in that role. doc/architecture.md has the
// table of transitions; role_changes.hpp has what follows from each.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/mesh/common/replica_set.hpp"

namespace lockstep::replica::mesh {

// The node has given its vote to a peer.
struct peer_vote {
    peer* leader = nullptr;
    std::uint64_t candidacy_id = 0; // 0 in the DRBD 9 protocol, which has no such ID
};

// An attempt to become the leader.
struct candidacy {
    instant since = 0;
    // Not 0 while the node asks for votes. It then has given its own to no peer.
    std::uint64_t id = 0;
    std::vector<on_outcome> commands{};
    bool is_forced = false;
    bool has_lost_peer = false; // in the DRBD 9 protocol that peer may only be reconnecting
    bool has_called_handler = false;
    bool has_won = false; // a forced disk changes its state before the role does
};

// What the leader keeps for one volume.
struct leader_volume {
    explicit leader_volume(reconcile_schedule& schedule) : set(schedule) {}

    replica_set set;
    // A resize has dropped these healthy disks. Requests wait until they report Outdated.
    node_mask outdating = 0;
    // These nodes have left as Outdated, and were therefore not fenced.
    node_mask spared = 0;
    // No other leader can replace this generation any more.
    std::uint64_t committed_generation = 0;
    // The last generations that were made after the served one.
    std::array<std::uint64_t, 8> unserved_generations{};
    std::uint64_t completed_writes = 0; // without FUA
    std::uint64_t flushed_writes = 0;   // never more than completed_writes
    // The writes up to this position of the stream may reach a member after its replica set.
    std::uint64_t overtaken_through = 0;
    // A read that began before this time may complete.
    instant lease_end = 0;
    bool lacks_data = false;     // no reachable disk has all that the users have seen
    bool is_unreadable = false;  // all disks in sync have allow-remote-read no
    bool gives_up = false;       // resume-io fails requests while one of these two holds
    bool regains_quorum = false; // after an engine restart, the quorum counts as not lost
    // A member may have out-of-sync bits that it does not need.
    bool owes_in_sync_notice = false;
};

// A Secondary.
struct follower {
    std::optional<peer_vote> vote;
};

// A Secondary that is being promoted. It keeps a vote that it has given until that peer withdraws.
struct candidate {
    std::optional<peer_vote> vote;
    candidacy attempt;
};

// A further Primary, which sends its requests to the leader: see forwarding.hpp. The data path and
// the peers treat it as a Secondary.
struct forwarder {
    std::optional<peer_vote> vote;
    std::optional<candidacy> attempt; // while it has no leader
    // For each volume, the generation that has all writes of this node.
    state_table<std::uint64_t> generations{};
    bool is_blocked = false;    // it has no leader, and cannot become one
    bool has_lost_data = false; // the leader lacks writes of this node
};

// The Primary that orders all writes.
struct leader {
    std::uint64_t candidacy_id = 0;
    state_table<leader_volume, reconcile_schedule> volumes;
    // After an engine restart these peers may still reconnect, and are not fenced yet.
    node_mask awaited_peers = 0;
    instant restarted_at = 0;
};

// A Primary that has met newer data. It serves no request and has no vote until it is demoted.
struct superseded {
    struct volume_state {
        mesh::service service = service::waits;
        bool gives_up = false; // after resume-io
    };
    state_table<volume_state> volumes{};
};

class role_state {
public:
    explicit role_state(reconcile_schedule& schedule) : schedule_(schedule), idle_(schedule) {}

    // Each returns null in other roles. A transition invalidates the pointer.
    leader* as_leader() { return std::get_if<leader>(&role_); }
    forwarder* as_forwarder() { return std::get_if<forwarder>(&role_); }
    superseded* as_superseded() { return std::get_if<superseded>(&role_); }
    mesh::candidacy* candidacy();

    bool is_primary() { return as_leader() != nullptr || as_superseded() != nullptr; }
    // The peer that has this node's vote, or null.
    peer* voted_peer() {
        const std::optional<peer_vote>* const given = vote();
        return given != nullptr && *given ? (*given)->leader : nullptr;
    }
    // The ID under which this node leads or asks for votes, or 0.
    std::uint64_t own_id();
    // The ID that has this node's vote, which may be its own, or 0.
    std::uint64_t voted_id();
    // In other roles than leader, the result has an empty replica set.
    const leader_volume& view(const volume& device) {
        const leader* const self = as_leader();
        return self != nullptr ? self->volumes[device] : idle_;
    }

    void vote_for(peer& chosen, std::uint64_t candidacy_id);
    void withdraw_vote();
    // False: the node was a candidate already.
    bool begin_candidacy(instant now);
    // The reconcile that calls this also sends the ID to the peers.
    void ask_for_votes(std::uint64_t id);
    // Returns the commands that have waited for the result.
    std::vector<on_outcome> end_candidacy();
    void become_leader(const resource_context& resource, std::uint64_t candidacy_id);
    void begin_forwarding();
    void end_forwarding();
    void supersede();
    // This does nothing unless the node is the leader or superseded.
    void step_down();

private:
    std::optional<peer_vote>* vote() {
        if (auto* const self = std::get_if<follower>(&role_)) {
            return &self->vote;
        }
        if (auto* const self = std::get_if<candidate>(&role_)) {
            return &self->vote;
        }
        return as_forwarder() != nullptr ? &as_forwarder()->vote : nullptr;
    }

    template <class Role>
    void enter(Role next);

    reconcile_schedule& schedule_;
    std::variant<follower, candidate, forwarder, leader, superseded> role_;
    const leader_volume idle_;
};

} // namespace lockstep::replica::mesh

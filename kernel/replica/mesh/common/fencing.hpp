// The handlers fence-peer and unfence-peer in a mesh. A candidate asks for each peer with a disk
// that is not connected, and the leader for each that it loses. Only the leader unfences. The exit
// codes are those of a pair (../../pair/fencing.hpp), but 6 is a plain refusal.
//
// Each call names the nodes that have all data, and a handler may store that set as it is. Only one
// handler therefore runs at a time, or an older set could be stored last.
//
// The leader calls a handler that gave no valid answer again, with growing pauses.
//
// An answer does not change the quorum. A node without a quorum asks nothing, because the side that
// cannot continue would bar the side that can.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "kernel/replica/machinery/machinery.hpp"
#include "kernel/replica/mesh/common/role.hpp"

namespace lockstep::replica::mesh {

// The strictest policy of all volumes.
options::fencing fencing_of(const peer& remote);

class fencing {
public:
    explicit fencing(machinery& resource) : resource_(resource) {}

    // A candidacy begins. Earlier answers no longer count.
    void begin_term();
    // For a candidate that nothing else holds back. Empty: the handler has not answered yet.
    std::optional<state::verdict> fence_for_promotion(candidacy& attempt);
    void note_absent_are_fenced();
    // The administrator says that all absent nodes are out.
    void overrule();
    // The leader's part of a reconcile.
    void drive();
    // Ends the pause after a broken handler.
    void repeat_now();

    // The peer has disconnected as Outdated, so it needs no fencing while no other disk can resync
    // it.
    void spare(const peer_volume& peer_device, leader_volume& led);
    void set_shown_as_fenced(const peer_volume& peer_device, bool is_fenced) {
        peers_[peer_device].is_shown_as_fenced = is_fenced;
    }
    void peer_removed_volume(const peer_volume& peer_device) {
        peers_[peer_device].must_fence = false;
    }
    void forget(const peer_volume& peer_device) { peers_.erase(peer_device); }

    // The peer has to be fenced if it is lost.
    bool must_fence(const peer_volume& peer_device) const { return peers_[peer_device].must_fence; }
    bool is_shown_as_fenced(const peer_volume& peer_device) const {
        return peers_[peer_device].is_shown_as_fenced;
    }
    bool was_refused_for(node_mask nodes) const { return (term_.refused & nodes) != 0; }
    bool handler_runs() const { return handler_ != handler::none; }
    bool is_unfencing() const { return handler_ == handler::unfences; }
    // A handler from before this node followed another is still running. No resync to this node
    // ends meanwhile: the node would be unfenced, and the handler's late result would be believed.
    bool has_stale_handler() const;
    // Under resource-and-stonith: a peer would miss a write, and could still be promoted.
    bool holds_up(const volume& device) const;
    // Such a peer is not about to join, so status shows I/O as suspended.
    bool freezes_io() const;

private:
    enum class handler : std::uint8_t { none, fences, unfences };

    struct peer_disk {
        bool must_fence = false;
        bool is_shown_as_fenced = false; // it was fenced, or has left as Outdated, in this term
    };

    // A term lasts from one candidacy to the next.
    struct term {
        std::uint64_t number = 0;
        node_mask current = 0;  // these nodes had all data at the last reconcile
        node_mask unfenced = 0; // unfence-peer was called for these current nodes
        node_mask refused = 0;  // fence-peer has failed for these nodes
        node_mask unanswered =
            0; // the handler of these refused nodes is broken, and is called again
        instant repeat_at = 0;
        unsigned failures = 0; // in a row
    };

    bool needs_call(const peer& remote) const;
    bool is_call_due(const peer& remote) const;
    bool could_be_promoted(const peer_volume& peer_device) const;
    void call_handler(peer& remote, handler kind, const char* reason,
                      std::function<void(int)> done);
    void fence_peer(peer& remote, const char* reason);
    void note_members();

    machinery& resource_;
    state_table<peer_disk> peers_;
    term term_;
    handler handler_ = handler::none;
};

} // namespace lockstep::replica::mesh

// The transactions of a pair in the DRBD 9 protocol (../peer/two_phase_commit.hpp), one at a time.
// A node with a transaction of its own votes RETRY, and its peer then waits for a random time. A
// transaction that involves a third node is refused. peer_proposals.hpp says what a PREPARE means.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/peer/two_phase_commit.hpp"
#include "kernel/state/transition.hpp"

namespace lockstep::replica {

class pair_transactions {
public:
    explicit pair_transactions(peer& with);

    // --- as initiator ---
    bool is_free() const { return !ours_ && !theirs_ && !pause_.armed() && !at_close_; }
    // Also when the connection is lost. Another one who has waited may have been quicker.
    void when_free(std::function<void()> then);
    // Whoever hears the vote ends the transaction. Nobody hears of it if the connection is lost.
    using on_vote = std::function<void(vote, const wire::twopc_reply&)>;
    // `about`: or wire::whole_resource.
    void prepare(volume_number about, const state::state_change& wanted, on_vote heard);
    void prepare_resize(volume_number about, std::uint64_t sectors, std::uint16_t flags,
                        on_vote heard);
    void commit();
    void commit_resize(wire::node_mask primaries, std::uint64_t sectors);
    void abort();
    // Our last word is on its way, and would be lost with a connection that we close: the peer does
    // that. `then` runs before anything follows from it, or when the peer takes too long.
    void await_close(std::function<void()> then);
    void peer_closed();

    // --- as participant ---
    // Null: it was aborted.
    using on_end = std::function<void(const wire::twopc_request* commit)>;
    void when_ended(on_end then);
    void answer(vote given);
    void answer_resize(vote given, std::uint64_t sectors_max, bool is_primary_with_disk);
    bool has_refused() const { return has_refused_; }

    void request_received(const wire::header& head, const wire::twopc_request& request);
    void reply_received(wire::command code, const wire::twopc_reply& reply);
    void link_lost();

private:
    struct own_transaction : two_phase_commit {
        wire::node_mask reachable = 0; // for the peer, after the change
        on_vote heard;
    };
    struct peer_transaction : two_phase_commit {
        bool parts = false;
        on_end ended;
    };

    wire::node_mask own_bit() const;
    wire::node_mask both() const;
    void open(wire::command code, own_transaction made);
    void close(vote result, std::uint64_t first, std::uint64_t second);
    void take_part(const wire::header& head, const wire::twopc_request& request);
    bool involves_third(wire::node_mask nodes) const;
    void wake();

    peer& peer_;
    machinery& all_;
    std::optional<own_transaction> ours_;
    std::optional<peer_transaction> theirs_;
    bool has_refused_ = false; // the peer's last one
    std::vector<std::function<void()>> waiting_;
    timer pause_;
    std::function<void()> at_close_;
    timer close_deadline_;
};

} // namespace lockstep::replica

// One transaction of DRBD 9's two-phase commit, as its initiator or as a participant.
//
//     initiator    PREPARE ->                       -> COMMIT, or ABORT
//     participant             YES, NO, or RETRY
//
// A node forwards the requests to the neighbours that the sender does not reach, and votes when
// these have voted. The control plane decides what a transaction means and how this node votes.
#pragma once

#include <cstdint>

#include "kernel/replica/core/parts.hpp"
#include "kernel/replica/core/peer/vote.hpp"

namespace lockstep::replica {

// RETRY outranks NO, because a NO may come from a state that is just passing.
vote sum_of(vote one, vote other);
void send_vote(peer& to, vote given, const wire::twopc_reply& reply);

struct two_phase_commit {
    wire::command code = wire::command::twopc_prepare;
    std::uint16_t about = wire::whole_resource;
    wire::twopc_request request;
    peer* parent = nullptr; // has asked this node; null for the initiator
    wire::node_mask asked = 0;
    wire::node_mask awaited = 0; // those of `asked` that have not voted
    vote others = vote::yes;
    wire::twopc_reply sum; // this node's reply, combined with those received
    bool is_answered = false;

    bool is_about(const wire::twopc_request& other) const {
        return request.transaction == other.transaction && request.initiator == other.initiator;
    }
    // Sends PREPARE to the nodes in `asked`.
    void prepare(const resource_context& context);
    // False: the reply is for another transaction, or is a second one, which DRBD 9 may send.
    bool count_vote(const peer& from, wire::command given, const wire::twopc_reply& reply);
    // Sends the vote and `sum` to the parent.
    void answer(vote given);
    // Sends COMMIT for a yes, and else ABORT, to the nodes in `asked`.
    void finish(const resource_context& context, vote result,
                const wire::twopc_request& last) const;
};

} // namespace lockstep::replica

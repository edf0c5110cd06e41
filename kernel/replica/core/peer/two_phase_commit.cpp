#include "kernel/replica/core/peer/two_phase_commit.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

static wire::node_mask node_bit(const peer& other) {
    return other.node_ids ? wire::mask_of(other.node_ids->peer) : 0;
}

static void send_to_asked(const resource_context& context, const two_phase_commit& open,
                          command code, wire::twopc_request request) {
    for (peer* each : context.peers) {
        if ((open.asked & node_bit(*each)) != 0) {
            request.to_reach =
                open.request.to_reach & ~open.asked & ~wire::mask_of(each->node_ids->own);
            each->link.send(channel::data, open.about, code, request);
        }
    }
}

vote sum_of(vote one, vote other) {
    return one == vote::retry || other == vote::retry ? vote::retry : std::max(one, other);
}

void send_vote(peer& to, vote given, const wire::twopc_reply& reply) {
    const command refusal = given == vote::no ? command::twopc_no : command::twopc_retry;
    to.link.send(channel::meta, wire::whole_resource,
                 given == vote::yes ? command::twopc_yes : refusal, reply);
}

void two_phase_commit::prepare(const resource_context& context) {
    awaited = asked;
    // A failed send can end the transaction, and so destroy this object.
    const two_phase_commit sent = *this;
    send_to_asked(context, sent, sent.code, sent.request);
}

bool two_phase_commit::count_vote(const peer& from, command given, const wire::twopc_reply& reply) {
    if (reply.transaction != request.transaction || (awaited & node_bit(from)) == 0) {
        return false;
    }
    awaited &= ~node_bit(from);
    if (given != command::twopc_yes) {
        others = sum_of(others, given == command::twopc_no ? vote::no : vote::retry);
    }
    sum.reachable |= reply.reachable;
    sum.primaries |= reply.primaries;
    sum.third |= reply.third;
    return true;
}

void two_phase_commit::answer(vote given) {
    is_answered = true;
    const wire::twopc_reply reply = sum;
    send_vote(*parent, given, reply);
}

void two_phase_commit::finish(const resource_context& context, vote result,
                              const wire::twopc_request& last) const {
    send_to_asked(context, *this,
                  result == vote::yes ? command::twopc_commit : command::twopc_abort, last);
}

} // namespace lockstep::replica

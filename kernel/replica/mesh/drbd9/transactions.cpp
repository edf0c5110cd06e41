#include "kernel/replica/mesh/drbd9/transactions.hpp"

#include <utility>

namespace lockstep::replica::mesh::drbd9 {

namespace {

constexpr instant twopc_timeout = seconds(30); // DRBD's default
// Of an empty one, for which nobody has to ask a disk. It holds up all others.
constexpr instant time_for_votes = seconds(5);

node_mask connected_nodes(const machinery& all) {
    node_mask nodes = mask_of(*all.node_id);
    for (const peer* each : all.peers) {
        nodes |= each->is_connected() ? bit_of(*each) : 0;
    }
    return nodes;
}

node_mask target_of(const wire::twopc_request& request) {
    return request.target == wire::all_nodes ? 0
                                             : mask_of(static_cast<std::uint32_t>(request.target));
}

wire::twopc_reply own_reply(const machinery& all, const wire::twopc_request& request) {
    const node_mask self = mask_of(*all.node_id);
    const node_mask ends = mask_of(request.initiator) | target_of(request);
    const node_mask other_end = (ends & self) != 0 ? ends & ~self : 0;
    const state::volume_state named = state::apply({}, change_in(request));
    wire::twopc_reply reply{request.transaction, request.initiator, connected_nodes(all)};
    if (named.connection == connection::wf_report_params) {
        reply.reachable |= other_end;
    } else if (named.connection == connection::disconnecting) {
        reply.reachable &= ~other_end;
    }
    if (is_primary(all) || (request.initiator == all.node_id && named.role == role::primary)) {
        reply.primaries = self;
        // One that can't write, or can't sync them again, outdates nobody.
        const bool is_stuck = is_superseded(all) || facts_of(all).defers_outdating ||
                              any_volume(all, [](const volume& each) {
                                  return !state_of(each).has_quorum || !is_good(each);
                              });
        reply.third = is_stuck ? 0 : ~reply.reachable;
    }
    return reply;
}

void open_transaction(machinery& all, transaction made) {
    made.asked |= connected_nodes(all) & made.request.to_reach & ~mask_of(*all.node_id);
    made.sum = own_reply(all, made.request);
    made.since = all.now();
    facts_of(all).transaction.emplace(made).prepare(all);
    for (peer* each : all.peers) {
        if ((made.asked & bit_of(*each)) != 0) {
            each->keepalive.probe();
        }
    }
    look_again(all);
}

void outdate_if_apart(machinery& all, const wire::twopc_request& commit) {
    if ((commit.first & ~connected_nodes(all)) == 0 ||
        (commit.flags & wire::twopc_flag::primary_incapable) != 0 || primaries_here(all) != 0) {
        return;
    }
    // The Primary may have voted before we lost it, and be dead now. Our own round finds that out.
    const resource_facts& own = facts_of(all);
    if (own.owes_round && own.lost_primary && commit.first == mask_of(own.lost_primary->node_id) &&
        commit.initiator != own.lost_primary->node_id) {
        return;
    }
    outdate_disks(all);
}

void end_transaction(machinery& all, vote result, wire::twopc_request last) {
    const transaction ended = *std::exchange(facts_of(all).transaction, std::nullopt);
    ended.finish(all, result, last);
    if (ended.ended) {
        ended.ended(result);
    }
    if (result == vote::yes) {
        outdate_if_apart(all, last);
    }
    look_again(all);
}

void decide(machinery& all, const transaction& open, vote result) {
    wire::twopc_request last = open.request;
    last.first = open.sum.primaries;
    last.second = open.sum.reachable;
    last.flags |=
        open.sum.primaries != 0 && open.sum.third == 0 ? wire::twopc_flag::primary_incapable : 0;
    if (result != vote::yes) {
        facts_of(all).proposes_from =
            all.now() + milliseconds(20 + all.world.random_number() % 200);
    }
    end_transaction(all, result, last);
}

} // namespace

bool may_propose(machinery& all) {
    return !facts_of(all).transaction && has_come(all, facts_of(all).proposes_from);
}

void propose(machinery& all, const peer* target, const state_change& wanted, transaction made) {
    const state_change asked = state::to_drbd_9(wanted);
    made.request = {.transaction = static_cast<std::uint32_t>(random_id(all)),
                    .flags = wire::twopc_flag::always | wire::twopc_flag::has_reachable,
                    .initiator = *all.node_id,
                    .target = target != nullptr ? static_cast<std::int32_t>(target->node_ids->peer)
                                                : wire::all_nodes,
                    .to_reach = ~node_mask{0},
                    .second = std::uint64_t{asked.mask} << 32U | asked.value};
    made.asked = target_of(made.request);
    open_transaction(all, std::move(made));
}

transaction* request_received(peer& from, const wire::header& head,
                              const wire::twopc_request& request) {
    machinery& all = from.all;
    std::optional<transaction>& open = facts_of(all).transaction;
    const bool is_known = open && open->is_about(request);
    if (head.code == command::twopc_commit || head.code == command::twopc_abort) {
        if (is_known && open->parent == &from) {
            end_transaction(all,
                            head.code == command::twopc_commit && open->is_answered ? vote::yes
                                                                                    : vote::retry,
                            request);
        }
        return nullptr;
    }
    if (open) {
        // Our vote goes to the node that has asked first.
        send_vote(from, is_known ? vote::yes : vote::retry, own_reply(all, request));
        return nullptr;
    }
    transaction made;
    made.code = head.code;
    made.about = head.volume;
    made.request = request;
    made.request.to_reach &= ~bit_of(from);
    made.parent = &from;
    open_transaction(all, std::move(made));
    return open ? &*open : nullptr;
}

void reply_received(peer& from, command code, const wire::twopc_reply& reply) {
    std::optional<transaction>& open = facts_of(from.all).transaction;
    if (open && open->count_vote(from, code, reply)) {
        look_again(from.all);
    }
}

void drive_transaction(machinery& all) {
    std::optional<transaction>& open = facts_of(all).transaction;
    if (!open) {
        return;
    }
    const bool can_be_repeated = open->parent == nullptr && open->request.second == 0;
    if (has_come(all, open->since + (can_be_repeated ? time_for_votes : twopc_timeout))) {
        all.log(log_level::warning, "a change that all nodes have to agree to has timed out");
        end_transaction(all, vote::retry, open->request);
        return;
    }
    if (open->is_answered || (open->awaited != 0 && open->others != vote::retry)) {
        return;
    }
    const transaction judged = *open; // the judge may close a link, which may end it
    const std::optional<vote> own =
        judged.others == vote::retry || !judged.judge ? vote::yes : judged.judge(judged);
    if (!own || !open) {
        return;
    }
    const vote result = sum_of(*own, open->others);
    if (open->parent == nullptr) {
        decide(all, *open, result);
    } else {
        open->answer(result);
    }
}

void leave_transaction(peer& lost) {
    std::optional<transaction>& open = facts_of(lost.all).transaction;
    if (open && open->parent == &lost) {
        end_transaction(lost.all, vote::retry, open->request);
    } else if (open && (open->asked & bit_of(lost)) != 0) {
        open->asked &= ~bit_of(lost);
        open->others = vote::retry;
    }
}

} // namespace lockstep::replica::mesh::drbd9

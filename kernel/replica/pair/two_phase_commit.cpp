#include "kernel/replica/pair/two_phase_commit.hpp"

#include <bit>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/peer_proposals.hpp"

namespace lockstep::replica {

using state::connection;
using wire::command;

namespace {

// Of those that a change can ask for; StandAlone if it leaves the connection alone.
connection connection_in(const state::state_change& wanted) {
    return state::apply({}, wanted).connection;
}

} // namespace

two_phase_commit::two_phase_commit(peer& with)
    : peer_(with), all_(with.all), pause_(all_.clock, [this] { wake(); }),
      close_deadline_(all_.clock, [this] { peer_closed(); }) {}

wire::node_mask two_phase_commit::own_bit() const {
    return wire::mask_of(peer_.node_ids->own);
}

wire::node_mask two_phase_commit::both() const {
    return own_bit() | wire::mask_of(peer_.node_ids->peer);
}

bool two_phase_commit::involves_third(wire::node_mask nodes) const {
    const wire::node_mask others = nodes & ~both();
    if (others != 0) {
        all_.log(log_level::error,
                 fmt::format("the peer replicates to node {} as well, which is not configured "
                             "here: refused. Give all hosts the same configuration.",
                             std::countr_zero(others)));
    }
    return others != 0;
}

void two_phase_commit::when_free(std::function<void()> then) {
    waiting_.push_back(std::move(then));
    wake();
}

void two_phase_commit::wake() {
    if (is_free()) {
        for (auto& then : std::exchange(waiting_, {})) {
            all_.defer(std::move(then));
        }
    }
}

void two_phase_commit::link_lost() {
    ours_.reset();
    theirs_.reset();
    pause_.cancel();
    at_close_ = nullptr;
    close_deadline_.cancel();
    wake();
}

// --- as initiator ---

void two_phase_commit::prepare(volume_number about, const state::state_change& wanted,
                               on_vote heard) {
    const state::state_change asked = state::to_drbd_9(wanted);
    const bool is_primary = state::apply(all_.common_state(), wanted).role == state::role::primary;
    own_transaction made;
    made.about = about;
    made.request.flags = wire::twopc_flag::has_reachable;
    if (connection_in(wanted) != connection::standalone) {
        made.request.target = static_cast<std::int32_t>(peer_.node_ids->peer);
    }
    made.request.second = std::uint64_t{asked.mask} << 32U | asked.value;
    made.primaries = is_primary ? own_bit() : 0;
    made.reachable =
        connection_in(wanted) == connection::disconnecting ? both() & ~own_bit() : both();
    made.heard = std::move(heard);
    open(command::twopc_prepare, std::move(made));
}

void two_phase_commit::prepare_resize(volume_number about, std::uint64_t sectors,
                                      std::uint16_t flags, on_vote heard) {
    own_transaction made;
    made.about = about;
    made.request.first = sectors;
    made.request.second = std::uint64_t{flags} << 48U;
    made.heard = std::move(heard);
    open(command::twopc_prepare_resize, std::move(made));
}

void two_phase_commit::open(command code, own_transaction made) {
    LOCKSTEP_CHECK(is_free() && peer_.link.up);
    made.request.transaction = static_cast<std::uint32_t>(all_.world.random_number()) | 1U;
    made.request.flags |= wire::twopc_flag::always;
    made.request.initiator = peer_.node_ids->own;
    made.request.to_reach = ~both();
    ours_ = std::move(made);
    peer_.link.send(channel::data, ours_->about, code, ours_->request);
}

void two_phase_commit::reply_received(command code, const wire::twopc_reply& reply) {
    if (!ours_ || !ours_->heard || reply.transaction != ours_->request.transaction) {
        return; // DRBD 9 may answer twice
    }
    vote given = vote::no;
    if (code == command::twopc_retry) {
        given = vote::retry;
        pause_.arm(all_.now() + milliseconds(all_.world.random_number() % 200));
    } else if (code == command::twopc_yes && !involves_third(reply.reachable)) {
        given = vote::yes;
    }
    ours_->primaries |= reply.primaries;
    std::exchange(ours_->heard, nullptr)(given, reply);
}

void two_phase_commit::commit() {
    if (ours_) {
        close(command::twopc_commit, ours_->primaries,
              peer_.link.rules.has_twopc_v2() ? ours_->reachable : ours_->request.second);
    }
}

void two_phase_commit::commit_resize(wire::node_mask primaries, std::uint64_t sectors) {
    close(command::twopc_commit, primaries, sectors);
}

void two_phase_commit::abort() {
    close(command::twopc_abort, 0, 0);
}

void two_phase_commit::close(command code, std::uint64_t first, std::uint64_t second) {
    if (auto ended = std::exchange(ours_, std::nullopt)) {
        ended->request.first = first;
        ended->request.second = second;
        peer_.link.send(channel::data, ended->about, code, ended->request);
        wake();
    }
}

void two_phase_commit::await_close(std::function<void()> then) {
    if (peer_.link.up) {
        at_close_ = std::move(then);
        peer_.link.pause_data(wire::whole_resource);
        close_deadline_.arm(all_.now() + peer_.handshake.patience());
    }
}

void two_phase_commit::peer_closed() {
    if (at_close_) {
        std::exchange(at_close_, nullptr)();
    }
}

// --- as participant ---

void two_phase_commit::request_received(const wire::header& head,
                                        const wire::twopc_request& request) {
    if (head.code == command::twopc_prepare || head.code == command::twopc_prepare_resize) {
        take_part(head, request);
    } else if (theirs_ && theirs_->request.transaction == request.transaction) {
        if (const on_end ended = std::exchange(theirs_, std::nullopt)->ended) {
            ended(head.code == command::twopc_commit ? &request : nullptr);
        }
        wake();
    }
}

void two_phase_commit::take_part(const wire::header& head, const wire::twopc_request& request) {
    const wire::twopc_reply refusal{request.transaction, request.initiator, both()};
    const wire::node_mask target = request.target == wire::all_nodes
                                       ? 0
                                       : wire::mask_of(static_cast<std::uint32_t>(request.target));
    if (involves_third(~request.to_reach | wire::mask_of(request.initiator) | target)) {
        send_reply(vote::no, refusal);
    } else if (ours_) {
        send_reply(vote::retry, refusal);
    } else if (theirs_) {
        peer_.drop_link(connection::protocol_error,
                        "the peer begins a transaction, and has not ended its last one");
    } else {
        const bool parts = head.code == command::twopc_prepare &&
                           connection_in(change_in(request)) == connection::disconnecting;
        theirs_ = {request, parts, nullptr};
        has_refused_ = false;
        consider_proposal(peer_, head, request);
    }
}

void two_phase_commit::when_ended(on_end then) {
    LOCKSTEP_CHECK(theirs_.has_value());
    theirs_->ended = std::move(then);
}

void two_phase_commit::answer(vote given) {
    if (!theirs_) {
        return;
    }
    wire::twopc_reply reply{theirs_->request.transaction, theirs_->request.initiator,
                            theirs_->parts ? own_bit() : both()};
    if (all_.common.role == state::role::primary) {
        reply.primaries = own_bit();
        reply.third = ~reply.reachable;
    }
    has_refused_ = given != vote::yes;
    send_reply(given, reply);
}

void two_phase_commit::answer_resize(vote given, std::uint64_t sectors_max,
                                     bool is_primary_with_disk) {
    LOCKSTEP_CHECK(theirs_.has_value());
    send_reply(given, {theirs_->request.transaction, theirs_->request.initiator, both(),
                       is_primary_with_disk ? own_bit() : 0, sectors_max});
}

void two_phase_commit::send_reply(vote given, const wire::twopc_reply& reply) {
    const command refusal = given == vote::no ? command::twopc_no : command::twopc_retry;
    peer_.link.send(channel::meta, wire::whole_resource,
                    given == vote::yes ? command::twopc_yes : refusal, reply);
}

} // namespace lockstep::replica

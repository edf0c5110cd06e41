#include "kernel/replica/pair/transactions.hpp"

#include <bit>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/peer_proposals.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// Of those that a change can ask for; StandAlone if it leaves the connection alone.
connection connection_in(const state_change& wanted) {
    return state::apply({}, wanted).connection;
}

} // namespace

pair_transactions::pair_transactions(peer& with)
    : peer_(with), all_(with.all), pause_(all_.clock, [this] { wake(); }),
      close_deadline_(all_.clock, [this] { peer_closed(); }) {}

wire::node_mask pair_transactions::own_bit() const {
    return wire::mask_of(peer_.node_ids->own);
}

wire::node_mask pair_transactions::both() const {
    return own_bit() | wire::mask_of(peer_.node_ids->peer);
}

bool pair_transactions::involves_third(wire::node_mask nodes) const {
    const wire::node_mask others = nodes & ~both();
    if (others != 0) {
        all_.log(log_level::error,
                 fmt::format("the peer replicates to node {} as well, which is not configured "
                             "here: refused. Give all hosts the same configuration.",
                             std::countr_zero(others)));
    }
    return others != 0;
}

void pair_transactions::when_free(std::function<void()> then) {
    waiting_.push_back(std::move(then));
    wake();
}

void pair_transactions::wake() {
    if (is_free()) {
        for (auto& then : std::exchange(waiting_, {})) {
            all_.defer(std::move(then));
        }
    }
}

void pair_transactions::link_lost() {
    ours_.reset();
    theirs_.reset();
    pause_.cancel();
    at_close_ = nullptr;
    close_deadline_.cancel();
    wake();
}

// --- as initiator ---

void pair_transactions::prepare(volume_number about, const state_change& wanted, on_vote heard) {
    const state_change asked = state::to_drbd_9(wanted);
    const bool is_primary =
        state::apply(pair_of(all_).common_state(), wanted).role == role::primary;
    own_transaction made;
    made.about = about;
    made.request.flags = wire::twopc_flag::has_reachable;
    if (connection_in(wanted) != connection::standalone) {
        made.request.target = static_cast<std::int32_t>(peer_.node_ids->peer);
    }
    made.request.second = std::uint64_t{asked.mask} << 32U | asked.value;
    made.sum.primaries = is_primary ? own_bit() : 0;
    made.reachable =
        connection_in(wanted) == connection::disconnecting ? both() & ~own_bit() : both();
    made.heard = std::move(heard);
    open(command::twopc_prepare, std::move(made));
}

void pair_transactions::prepare_resize(volume_number about, std::uint64_t sectors,
                                       std::uint16_t flags, on_vote heard) {
    own_transaction made;
    made.about = about;
    made.request.first = sectors;
    made.request.second = std::uint64_t{flags} << 48U;
    made.heard = std::move(heard);
    open(command::twopc_prepare_resize, std::move(made));
}

void pair_transactions::open(command code, own_transaction made) {
    LOCKSTEP_CHECK(is_free() && peer_.link.up);
    made.request.transaction = static_cast<std::uint32_t>(all_.world.random_number()) | 1U;
    made.request.flags |= wire::twopc_flag::always;
    made.request.initiator = peer_.node_ids->own;
    made.request.to_reach = ~wire::node_mask{0};
    made.code = code;
    made.asked = both() & ~own_bit();
    ours_.emplace(std::move(made)).prepare(all_);
}

void pair_transactions::reply_received(command code, const wire::twopc_reply& reply) {
    if (!ours_ || !ours_->count_vote(peer_, code, reply)) {
        return;
    }
    vote given = ours_->others;
    if (given == vote::retry) {
        pause_.arm(all_.now() + milliseconds(all_.world.random_number() % 200));
    } else if (given == vote::yes && involves_third(reply.reachable)) {
        given = vote::no;
    }
    std::exchange(ours_->heard, nullptr)(given, reply);
}

void pair_transactions::commit() {
    if (ours_) {
        close(vote::yes, ours_->sum.primaries,
              peer_.link.rules.has_twopc_v2() ? ours_->reachable : ours_->request.second);
    }
}

void pair_transactions::commit_resize(wire::node_mask primaries, std::uint64_t sectors) {
    close(vote::yes, primaries, sectors);
}

void pair_transactions::abort() {
    close(vote::no, 0, 0);
}

void pair_transactions::close(vote result, std::uint64_t first, std::uint64_t second) {
    if (auto ended = std::exchange(ours_, std::nullopt)) {
        ended->request.first = first;
        ended->request.second = second;
        ended->finish(all_, result, ended->request);
        wake();
    }
}

void pair_transactions::await_close(std::function<void()> then) {
    if (peer_.link.up) {
        at_close_ = std::move(then);
        peer_.link.pause_data(wire::whole_resource);
        close_deadline_.arm(all_.now() + peer_.handshake.patience());
    }
}

void pair_transactions::peer_closed() {
    if (at_close_) {
        std::exchange(at_close_, nullptr)();
    }
}

// --- as participant ---

void pair_transactions::request_received(const wire::header& head,
                                         const wire::twopc_request& request) {
    if (head.code == command::twopc_prepare || head.code == command::twopc_prepare_resize) {
        take_part(head, request);
    } else if (theirs_ && theirs_->is_about(request)) {
        if (const on_end ended = std::exchange(theirs_, std::nullopt)->ended) {
            ended(head.code == command::twopc_commit ? &request : nullptr);
        }
        wake();
    }
}

void pair_transactions::take_part(const wire::header& head, const wire::twopc_request& request) {
    const wire::twopc_reply own_reply{request.transaction, request.initiator, both()};
    const wire::node_mask target = request.target == wire::all_nodes
                                       ? 0
                                       : wire::mask_of(static_cast<std::uint32_t>(request.target));
    if (involves_third(~request.to_reach | wire::mask_of(request.initiator) | target)) {
        send_vote(peer_, vote::no, own_reply);
    } else if (ours_) {
        send_vote(peer_, vote::retry, own_reply);
    } else if (theirs_) {
        peer_.protocol_error("the peer begins a transaction, and has not ended its last one");
    } else {
        const bool parts = head.code == command::twopc_prepare &&
                           connection_in(change_in(request)) == connection::disconnecting;
        theirs_ = peer_transaction{};
        theirs_->request = request;
        theirs_->parent = &peer_;
        theirs_->sum = own_reply;
        theirs_->parts = parts;
        has_refused_ = false;
        consider_proposal(peer_, head, request);
    }
}

void pair_transactions::when_ended(on_end then) {
    LOCKSTEP_CHECK(theirs_.has_value());
    theirs_->ended = std::move(then);
}

void pair_transactions::answer(vote given) {
    if (!theirs_) {
        return;
    }
    wire::twopc_reply& reply = theirs_->sum;
    reply.reachable = theirs_->parts ? own_bit() : both();
    if (all_.common.role == role::primary) {
        reply.primaries = own_bit();
        reply.third = ~reply.reachable;
    }
    has_refused_ = given != vote::yes;
    theirs_->answer(given);
}

void pair_transactions::answer_resize(vote given, std::uint64_t sectors_max,
                                      bool is_primary_with_disk) {
    LOCKSTEP_CHECK(theirs_.has_value());
    theirs_->sum.primaries = is_primary_with_disk ? own_bit() : 0;
    theirs_->sum.third = sectors_max;
    theirs_->answer(given);
}

} // namespace lockstep::replica

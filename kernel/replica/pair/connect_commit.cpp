#include "kernel/replica/pair/connect_commit.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

// DRBD 9's default of twopc-timeout. Before it votes it may store a whole bitmap.
constexpr instant time_to_decide = seconds(30);

} // namespace

connect_commit::connect_commit(peer& with)
    : peer_(with), all_(with.all), deadline_(all_.clock, [this] { time_is_up(); }) {}

bool connect_commit::is_initiator() const {
    return peer_.node_ids->own < peer_.node_ids->peer;
}

void connect_commit::link_lost() {
    step_ = step::none;
    deadline_.cancel();
    states_.clear();
    peer_role_ = role::unknown;
    vote_of_peer_.reset();
    own_ = {};
}

void connect_commit::await(step next, instant time) {
    step_ = next;
    deadline_.arm(all_.now() + time);
}

void connect_commit::begin() {
    if (!is_initiator()) {
        // Until then a Primary goes on alone.
        await(step::awaits_proposal, time_to_decide);
        return;
    }
    await(step::awaits_states, 2 * peer_.handshake.patience());
    pair_of(all_).handshake.enter_parameters([this] {
        const auto wanted = change_to(connection::wf_report_params).with(all_.common.role);
        pair_of(all_).commits.prepare(wire::whole_resource, wanted,
                                      [this](vote given, const wire::twopc_reply& reply) {
                                          vote_of_peer_ = given;
                                          if (reply.primaries != 0) {
                                              peer_role_ = role::primary;
                                          }
                                          proceed();
                                      });
    });
}

void connect_commit::proposed(role peer_role) {
    if (step_ != step::awaits_proposal) {
        give_up(vote::retry);
        return;
    }
    peer_role_ = peer_role;
    pair_of(all_).commits.when_ended([this](const wire::twopc_request* commit) {
        if (commit != nullptr && step_ == step::awaits_peer && own_.vote == vote::yes) {
            take_states();
        } else {
            aborted();
        }
    });
    await(step::awaits_states, 2 * peer_.handshake.patience());
    pair_of(all_).handshake.enter_parameters();
    proceed();
}

void connect_commit::state_received(volume_number about, const wire::state_word& word) {
    states_[about] = word;
    proceed();
}

void connect_commit::volume_is_missing(volume_number number) {
    peer_.disconnect_at_once(
        fmt::format("the peer has a volume {}, and does not connect without it. Add it here, or "
                    "take it away there; then here: drbdadm adjust.",
                    number));
}

void connect_commit::proceed() {
    const bool lacks_some = peer_.any_volume([this](const peer_volume& each) {
        return each.may_be_answered() && !states_.contains(each.number);
    });
    if (step_ == step::awaits_states && !lacks_some) {
        await(step::awaits_peer, time_to_decide);
        if (!is_initiator()) {
            own_ = judge();
            pair_of(all_).commits.answer(own_.vote);
        }
    }
    if (step_ == step::awaits_peer && vote_of_peer_) {
        conclude(*vote_of_peer_);
    }
}

void connect_commit::time_is_up() {
    if (step_ == step::awaits_states && !states_.empty()) {
        // Of a volume that it does not have the peer says nothing.
        await(step::awaits_states, time_to_decide);
        if (pair_of(all_).handshake.give_up_unmentioned()) {
            proceed();
            return;
        }
    }
    give_up(vote::retry);
}

bool connect_commit::roles_conflict() const {
    return all_.common.role == role::primary && peer_role_ == role::primary &&
           !peer_.net.allow_two_primaries;
}

connect_commit::judgement connect_commit::judge() const {
    judgement found;
    for (const auto& [number, word] : states_) {
        if (const peer_volume* const each = peer_.find(number)) {
            if (const vote one = pair_of(all_).handshake.vote_on(*each, word); one > found.vote) {
                found = {one, number};
            }
        }
    }
    return roles_conflict() && found.vote != vote::no ? judgement{vote::no, std::nullopt} : found;
}

void connect_commit::conclude(vote of_peer) {
    own_ = judge();
    // What we amend may be just what it objects to.
    const vote result = own_.vote == vote::retry ? vote::retry : std::max(own_.vote, of_peer);
    if (result == vote::yes) {
        pair_of(all_).commits.commit();
        take_states();
        return;
    }
    step_ = step::ends;
    deadline_.cancel();
    pair_of(all_).commits.abort();
    // Who only wanted to know leaves the other one waiting for a connection that is meant.
    if (result == vote::no && !peer_.handshake.is_dry_run()) {
        peer_.link.send_empty(channel::data, wire::whole_resource, wire::command::disconnect);
        pair_of(all_).commits.await_close([this] { give_up(vote::no); });
    } else {
        give_up(result);
    }
}

void connect_commit::aborted() {
    if (own_.vote == vote::yes) {
        await(step::ends, deciseconds(peer_.net.ping_timeout_ds)); // for DISCONNECT
    } else {
        give_up(own_.vote);
    }
}

void connect_commit::peer_closed() {
    if (own_.vote != vote::yes) {
        give_up(own_.vote);
    }
}

void connect_commit::disconnect_received() {
    give_up(vote::no);
}

void connect_commit::take_states() {
    const auto states = std::move(states_);
    link_lost();
    for (const auto& [number, word] : states) {
        peer_volume* const each = peer_.find(number);
        if (each != nullptr && peer_.link.up) {
            pair_of(all_).handshake.state_received(*each, word);
        }
    }
    if (peer_.any_volume([](const peer_volume& each) { return each.lacks_it(); })) {
        all_.defer([this] { pair_of(all_).states.peer_lacks_volumes(); });
    }
}

void connect_commit::give_up(vote how) {
    // The comparison itself says why, calls the handlers, and ends the connection.
    if (peer_volume* const cause = own_.because_of ? peer_.find(*own_.because_of) : nullptr) {
        const wire::state_word word = states_.at(cause->number);
        if (pair_of(all_).handshake.vote_on(*cause, word) != vote::yes) {
            pair_of(all_).handshake.state_received(*cause, word);
        }
    }
    if (!peer_.link.up) {
        return;
    }
    if (how == vote::retry) {
        peer_.reconnect("the connection was not committed; retrying");
    } else if (roles_conflict()) {
        peer_.disconnect_at_once("both nodes are Primary. Demote one: drbdadm secondary; then "
                                 "on both: drbdadm connect.");
    } else {
        peer_.disconnect_at_once(
            "the connection was refused: the line above says why, or the peer's log. Correct the "
            "cause, then on both nodes: drbdadm connect.");
    }
}

} // namespace lockstep::replica

#include "kernel/replica/mesh/drbd9/proposals.hpp"

#include <utility>

#include "kernel/replica/mesh/common/verifies.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/protocol.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

void answer(transaction& open, vote given) {
    open.judge = [given](const transaction&) { return given; };
}

template <class Then>
void when_committed(peer_volume& there, transaction& open, Then then) {
    open.ended = [&other = there.peer, number = there.number, then](vote result) {
        if (peer_volume* const found = other.find(number);
            result == vote::yes && found != nullptr && found->connected()) {
            then(*found);
        }
    };
}

void begin_verify(peer_volume& there, connection own) {
    // The peer must hear of the end, even if no STATE has told of the start.
    facts_of(there).told_state.reset();
    may_verify(there).ok ? set_replication(there, own)
                         : connect_anew(there.peer, "the verify is not possible any more");
}

// A link that is lost while its disk is Negotiating would end that with all of its peers.
void consider_attach(peer_volume& there) {
    const node_mask primaries = primaries_here(there.peer.all);
    if (there.own.has_disk() &&
        !(is_good(there.own) && (primaries & (own_bit(there.own) | bit_of(there))) != 0)) {
        put_off(there.peer, "a disk is being attached");
        connect_anew(there.peer, "it attaches a disk");
    }
}

void consider_for_volume(peer_volume& there, transaction& open, const state::volume_state& named) {
    switch (named.connection) {
    case connection::standalone: // the change leaves that alone
        if (named.disk == disk::negotiating) {
            consider_attach(there);
        }
        return;
    case connection::verify_s:
        answer(open, may_verify(there).ok ? vote::yes : vote::no);
        when_committed(there, open,
                       [](peer_volume& found) { begin_verify(found, connection::verify_t); });
        return;
    case connection::starting_sync_t:
    case connection::wf_bitmap_t:
        answer(open,
               is_good(there.own) && there.state.peer_role != role::primary ? vote::yes : vote::no);
        when_committed(
            there, open,
            [is_whole = named.connection == connection::starting_sync_t](peer_volume& found) {
                if (is_whole && found.own.has_disk()) {
                    found.bits().set_all();
                }
                connect_anew(found.peer, "the peer's disk is invalidated");
            });
        return;
    case connection::wf_report_params: // the volume is removed
        when_committed(there, open, [](peer_volume& found) {
            forget_reports(found, connection::wf_report_params);
        });
        return;
    default:
        there.peer.log(log_level::error, "refused: invalidate-remote. Here: drbdadm invalidate");
        answer(open, vote::no);
    }
}

} // namespace

void give_meaning(machinery& all, transaction& open) {
    peer& from = *open.parent;
    const state::volume_state named = state::apply({}, change_in(open.request));
    const bool is_for_us = open.request.initiator == from.node_ids->peer &&
                           (open.request.target == wire::all_nodes ||
                            std::cmp_equal(open.request.target, *all.node_id));
    const bool is_whole = open.about == wire::whole_resource;
    if (open.code == command::twopc_prepare_resize) {
        from.log(log_level::error, "refused: a resize needs Lockstep on all hosts, or on none");
        answer(open, vote::no);
    } else if (is_for_us && is_whole && named.connection == connection::wf_report_params) {
        consider_connection(from, open);
    } else if (!from.is_connected()) {
        answer(open, vote::retry);
    } else if (named.role == role::primary && named.connection == connection::standalone) {
        consider_promotion(all, open);
    } else if (is_for_us && named.connection == connection::disconnecting) {
        consider_parting(from, open);
    } else if (peer_volume* const there = from.find(open.about);
               is_for_us && there != nullptr && there->connected()) {
        consider_for_volume(*there, open, named);
    }
}

// False: another transaction has to end first.
bool drbd9_protocol::begin_verify(peer_volume& there, const on_outcome& done) {
    if (!may_propose(there.peer.all)) {
        return false;
    }
    transaction made;
    made.about = there.number;
    when_committed(there, made,
                   [](peer_volume& found) { drbd9::begin_verify(found, connection::verify_s); });
    made.ended = [&all = there.peer.all, begin = std::move(made.ended), done](vote result) {
        begin(result);
        const auto refusal =
            result == vote::no ? verdict::refused_by_peer : verdict::concurrent_change;
        all.defer([done, result, refusal] {
            done(result == vote::yes ? outcome{} : outcome_of(refusal));
        });
    };
    propose(there.peer.all, &there.peer, change_to(connection::verify_s), std::move(made));
    return true;
}

} // namespace lockstep::replica::mesh::drbd9

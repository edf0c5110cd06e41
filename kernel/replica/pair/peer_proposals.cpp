#include "kernel/replica/pair/peer_proposals.hpp"

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

void consider_demotion(peer& from) {
    pair_of(from.all).commits.when_ended([&from](const wire::twopc_request* commit) {
        if (commit != nullptr) {
            force_state(from.all, state_change{}.with_peer(role::secondary));
        }
    });
    pair_of(from.all).commits.answer(vote::yes);
}

// `invalidate --reset-bitmap=no`, by which DRBD 9 mends what a verify has found.
void consider_resync(peer& from, volume_number number, bool as_source) {
    const auto if_possible = [&from, number, as_source]() -> peer_volume* {
        peer_volume* const found = from.find(number);
        if (found == nullptr || found->own.resizing || found->own.move != nullptr) {
            return nullptr;
        }
        const auto source = as_source ? found->whole_state() : mirrored(found->whole_state());
        const bool is_possible = source.connection == connection::connected &&
                                 source.disk == disk::up_to_date &&
                                 source.peer_disk >= disk::inconsistent;
        return is_possible ? found : nullptr;
    };
    pair_of(from.all).commits.when_ended(
        [&from, as_source, if_possible](const wire::twopc_request* commit) {
            if (commit == nullptr) {
                return;
            }
            if (peer_volume* const found = if_possible()) {
                const auto next = as_source ? connection::wf_bitmap_s : connection::wf_bitmap_t;
                force_state(*found, change_to(next));
            } else {
                from.sent.connect_again("the resync that was agreed on is not possible any more");
            }
        });
    pair_of(from.all).commits.answer(if_possible() != nullptr ? vote::yes : vote::no);
}

void consider_as_request(peer& from, volume_number about, const state_change& asked) {
    pair_of(from.all).commits.when_ended([&from](const wire::twopc_request* commit) {
        if (from.common.connection == connection::tear_down) {
            from.drop_link(connection::tear_down, {});
        } else if (commit == nullptr && !pair_of(from.all).commits.has_refused()) {
            from.reconnect("the peer has aborted an agreed state change");
        }
    });
    pair_of(from.all).commands.proposal_received(about, asked);
}

} // namespace

void consider_proposal(peer& from, const wire::header& head, const wire::twopc_request& request) {
    const bool resizes = head.code == wire::command::twopc_prepare_resize;
    const state_change asked = change_in(request);
    const state::volume_state named = state::apply({}, asked);
    const bool connects = !resizes && head.volume == wire::whole_resource &&
                          named.connection == connection::wf_report_params;
    if (connects) {
        pair_of(from.all).connecting.proposed(named.role);
    } else if (pair_of(from.all).connecting.is_open()) {
        pair_of(from.all).commits.answer(vote::retry);
    } else if (resizes) {
        pair_of(from.all).resizes.proposed(head.volume, request);
    } else if (asked == state_change{} || asked == change_to(disk::negotiating) ||
               (head.volume != wire::whole_resource && from.find(head.volume) == nullptr &&
                named.connection < connection::connected)) {
        pair_of(from.all).commits.answer(vote::yes);
    } else if (asked == change_to(role::secondary)) {
        consider_demotion(from);
    } else if (named.connection == connection::wf_bitmap_s ||
               named.connection == connection::wf_bitmap_t) {
        consider_resync(from, head.volume, named.connection == connection::wf_bitmap_t);
    } else {
        consider_as_request(from, head.volume, asked);
    }
}

} // namespace lockstep::replica

#include "kernel/replica/mesh/drbd9/meeting.hpp"

#include <bit>
#include <utility>

#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/drbd9/comparison.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"
#include "kernel/state/presentation.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

using obstacle = plan::obstacle;

constexpr instant time_to_propose = seconds(35); // another transaction may have to time out
constexpr instant time_to_try_again = seconds(3);
constexpr instant time_for_last_words = milliseconds(200);

bool is_initiator(const peer& other) {
    return other.node_ids->own < other.node_ids->peer;
}

bool speaks_first(const peer& other) {
    return other.handshake.peer_is_lockstep() && !is_initiator(other);
}

bool has_heard_all(const peer& other) {
    return !other.any_volume([](const peer_volume& each) { return !facts_of(each).state; });
}

void enter(peer& other, stage next, instant time) {
    facts_of(other).stage = next;
    state_of(other).is_closing = next == stage::closes;
    facts_of(other).deadline = other.all.now() + time;
    look_again(other.all);
}

void begin_comparing(peer& other) {
    other.each_volume([](peer_volume& each) { facts_of(each) = {}; });
    enter(other, stage::compares, 3 * other.handshake.patience());
}

peer_volume* most_held(const peer& other) {
    peer_volume* found = nullptr;
    other.each_volume([&found](peer_volume& each) {
        if (facts_of(each).plan.held >
            (found != nullptr ? facts_of(*found).plan.held : obstacle::none)) {
            found = &each;
        }
    });
    return found;
}

bool is_replaced_primary(const peer_volume& there) {
    return facts_of(there).plan.sync == sync_role::source &&
           primaries_there(there) == bit_of(there) && !facts_of(there).has_quorum;
}

// DRBD 9 changes its bitmap for what it is shown, even if the two do not connect.
bool is_worth_presenting(const peer& other) {
    const peer_volume* const held = most_held(other);
    if (held == nullptr || other.handshake.peer_is_lockstep() ||
        facts_of(*held).plan.held != obstacle::waits) {
        return true;
    }
    return is_replaced_primary(*held);
}

void speak(peer& other) {
    const bool is_first = speaks_first(other);
    if ((!is_first && !has_heard_all(other)) || !is_stored(other.all) || !can_send(other.all)) {
        return;
    }
    facts_of(other).has_spoken = true;
    other.each_volume([is_first](peer_volume& each) {
        facts_of(each).footing = footing_of(each.own);
        facts_of(each).plan = is_first ? plan{} : make_plan(each);
    });
    if (is_worth_presenting(other)) {
        other.each_volume([is_first](peer_volume& each) {
            if (each.peer.link.up) {
                is_first ? introduce(each) : present_plan(each);
            }
        });
    } else {
        facts_of(other.all).transaction->others =
            vote::retry; // it would vote only when it has heard us
        facts_of(other).deadline = other.all.now() + time_for_last_words;
    }
    look_again(other.all);
}

bool has_changed(const peer_volume& there) {
    const peer_volume_facts& known = facts_of(there);
    return known.footing != footing_of(there.own) ||
           !local_obstacle(there, known.plan.sync).empty();
}

std::optional<vote> judge(peer& other, const transaction& open) {
    if (facts_of(other).stage != stage::compares) {
        return vote::retry;
    }
    if (!facts_of(other).has_spoken || !has_heard_all(other)) {
        return std::nullopt;
    }
    if (speaks_first(other)) {
        other.each_volume([](peer_volume& each) { facts_of(each).plan = read_plan(each); });
    }
    if (const peer_volume* const held = most_held(other)) {
        // A RETRY would overrule the initiator, which may have to refuse, or to step down.
        if (speaks_first(other) || (!is_initiator(other) && is_replaced_primary(*held))) {
            return vote::no;
        }
        return facts_of(*held).plan.held == obstacle::waits ? vote::retry : vote::no;
    }
    const bool is_put_off = open.others == vote::no && other.handshake.peer_is_lockstep();
    // The Primary knows first whom it has lost. One that is stuck does not say.
    const bool lacks_primary = is_initiator(other) && leader_of(other.all) != nullptr &&
                               (open.sum.third == 0 || (open.sum.third & bit_of(other)) != 0) &&
                               other.any_volume([](const peer_volume& each) {
                                   return each.own.has_disk() && has_disk(report_of(each));
                               });
    return is_put_off || lacks_primary || std::popcount(open.sum.primaries) > 1 ||
                   other.any_volume(has_changed)
               ? vote::retry
               : vote::yes;
}

void establish(peer_volume& there) {
    const report said = report_of(there);
    peer_volume_facts& known = facts_of(there);
    there.sequence = there.peer_sequence = 0;
    state_of(there).received = said;
    state::peer_part next = there.state;
    next.connection = connection::connected;
    next.peer_disk = disk_of(said);
    next.sync_paused_peer = known.state->sync_paused_user || known.state->sync_paused_after;
    set_state(there, next);
    known.is_even = known.plan.sync == sync_role::none && is_good(there.own) && is_good(said) &&
                    !known.has_missed_write;
    there.has_differences &= !known.is_even; // DRBD 9 forgets them, too
}

void commit(peer& other) {
    if (!facts_of(other).has_spoken || !has_heard_all(other) || most_held(other) != nullptr ||
        other.any_volume(has_changed)) {
        connect_anew(other, "a disk or a role changed during the handshake");
        return;
    }
    const bool leads = other.any_volume(
        [](const peer_volume& each) { return facts_of(each).state->role == role::primary; });
    if (leads) {
        leave_resyncs_to_primary(other.all);
    }
    facts_of(other) = {};
    state_of(other).reconnect = {};
    other.common.connection = connection::wf_report_params;
    state_of(other).received.emplace();
    node_of(other).stream.skip_earlier_writes(other);
    other.each_volume(establish);
    set_peer_role(other, leads ? role::primary : role::secondary);
    other.each_volume(begin_planned_resync);
    other.handshake.set_discard_my_data(false);
}

// What holds of it though the two do not connect.
void learn_from_plan(peer_volume& there) {
    volume& target = there.own;
    machinery& all = *target.owner;
    const peer_volume_facts& known = facts_of(there);
    if (!known.state || !target.has_disk() || known.footing != footing_of(target)) {
        return;
    }
    const report said = report_of(there);
    if (const std::uint64_t size = common_size(target, said);
        has_disk(said) && size != 0 && size <= state_of(target).capacity_sectors &&
        !is_syncing(target)) {
        has_size(target, size);
    }
    if (known.plan.sync == sync_role::target && is_syncing(target) && !is_target(target)) {
        reconnect_state& retries = state_of(there.peer).reconnect;
        retries.awaits_resync_until = all.now() + retries.pause + time_to_try_again;
    }
    const std::uint64_t own = state_of(target).lineage[0];
    if (known.plan.sync != sync_role::target || said.lineage[0] == own ||
        said.lineage[0] == state::stand_in_for(own)) {
        return;
    }
    if (primaries_here(all) == 0) {
        outdate(target);
    } else if (is_primary(all) && (!state_of(target).has_quorum ||
                                   node_of(all).fencing.was_refused_for(bit_of(there)) ||
                                   all.resource_options.quorum == options::node_count::off)) {
        supersede(all);
    }
}

void stand_alone(peer& other) {
    peer_volume* held = most_held(other);
    if (speaks_first(other) && has_heard_all(other)) {
        other.each_volume([](peer_volume& each) { facts_of(each).plan = make_plan(each); });
        held = most_held(other);
    }
    if (held != nullptr && facts_of(*held).plan.held == obstacle::split_brain) {
        refuse_split_brain(*held);
    } else {
        begin_disconnect(
            other,
            held != nullptr
                ? facts_of(*held).plan.why
                : "the connection was refused: the log of the peer, or of a third node, "
                  "says why. Correct the cause, then on both: drbdadm connect.",
            parting::refused);
    }
    state_of(other).disconnects_at = other.all.now() + time_for_last_words;
}

void ended(peer& other, vote result) {
    if (facts_of(other).stage != stage::compares) {
        return;
    }
    if (result == vote::yes) {
        commit(other);
        return;
    }
    enter(other, stage::closes, time_for_last_words);
    if (result == vote::no) {
        other.link.send_empty(channel::data, wire::whole_resource, command::disconnect);
        stand_alone(other);
        return;
    }
    other.each_volume(learn_from_plan);
    if (const peer_volume* const held = most_held(other);
        held != nullptr && facts_of(*held).plan.held == obstacle::waits) {
        put_off(other, facts_of(*held).plan.why);
    }
}

void give_meaning(peer& other, transaction& open) {
    open.judge = [&other](const transaction& judged) { return judge(other, judged); };
    open.ended = [&other](vote result) { ended(other, result); };
}

} // namespace

void greet(peer& other) {
    enter(other, stage::greeted, time_to_propose);
}

void consider_connection(peer& other, transaction& open) {
    if (facts_of(other).stage == stage::greeted) {
        begin_comparing(other);
    }
    give_meaning(other, open);
}

void drive_meeting(peer& other) {
    machinery& all = other.all;
    const peer_facts& known = facts_of(other);
    if (known.stage == stage::none) {
        return;
    }
    if (has_come(all, known.deadline)) {
        if (known.stage == stage::compares && !has_heard_all(other)) {
            put_off(
                other,
                "the peer did not report all volumes. Configure the same volumes on both nodes");
        }
        ended(other, vote::retry);
        drop_link(other, connection::unconnected, {});
    } else if (known.stage == stage::greeted && is_initiator(other) && is_stored(all) &&
               may_propose(all)) {
        transaction made;
        give_meaning(other, made);
        begin_comparing(other);
        propose(all, &other, change_to(connection::wf_report_params).with(all.common.role),
                std::move(made));
    } else if (known.stage == stage::compares && !known.has_spoken) {
        speak(other);
    }
}

// A Primary that was replaced stands alone; we wait for it as for any other node.
void disconnect_received(peer& from) {
    const peer_volume* const held = most_held(from);
    if (held == nullptr || speaks_first(from) || facts_of(*held).plan.held != obstacle::waits) {
        stand_alone(from);
    }
}

} // namespace lockstep::replica::mesh::drbd9

#include "kernel/replica/mesh/links.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

void set_connection(peer& to, connection next) {
    to.common.connection = next;
    to.common.peer_role = state::role::unknown;
    to.each_volume([next](peer_volume& each) { forget_reports(each, next); });
    look_again(to.all);
    to.all.world.changed();
}

static void start_connecting(peer& to) {
    set_connection(to, connection::unconnected);
    set_connection(to, connection::wf_connection);
    state_of(to).retries.is_put_off = to.all.now() < state_of(to).retries.not_before;
    if (!state_of(to).retries.is_put_off) {
        to.sockets.open_link(to.net);
    }
}

outcome connect(peer& to, const options::net_options& net) {
    if (to.handshake.is_tentative() && is_mixed(to.all)) {
        return mixed::not_with_drbd_9("--tentative", "leave it out");
    }
    for (auto& [number, each] : to.all.volumes) {
        if (each->attaching != nullptr) {
            return refused(code_invalid, "a disk is being attached",
                           "try again when that has ended");
        }
        if (const auto assigned = each->has_disk() ? assign_bitmap(to.of(*each)) : result<>{};
            !assigned) {
            return refused(assigned.error().code, assigned.error().what, assigned.error().remedy);
        }
    }
    to.net = net;
    to.has_net = true;
    state_of(to).retries = {};
    start_connecting(to);
    return {};
}

bool parting_outdates(const peer& other) {
    // In a mixed mesh the newest data could end up on Outdated disks only.
    const auto primary_lacks_disk = [&other](const peer_volume& each) {
        return (is_primary(other.all) ? each.own.state.disk : each.state.peer_disk) <
               disk::consistent;
    };
    if (is_mixed(other.all) && other.any_volume(primary_lacks_disk)) {
        return false;
    }
    return other.all.resource_options.quorum != options::node_count::off ||
           fencing_of(other) != options::fencing::dont_care;
}

bool leaves_outdated(const machinery& all) {
    const peer* const leader = node_of(all).leader;
    return leader != nullptr && state_of(*leader).parts_at != never &&
           leader->common.peer_role == state::role::primary && parting_outdates(*leader) &&
           any_volume(all, follows);
}

static void distrust_report(peer_volume& there) {
    state_of(there).cannot_vouch = state_of(there).may_be_dead = there.peer.is_connected();
    there.peer.keepalive.ping([&other = there.peer](bool) {
        other.each_volume([](peer_volume& each) { state_of(each).may_be_dead = false; });
        look_again(other.all);
    });
}

static void close(peer& to, connection why) {
    machinery& all = to.all;
    // The Primary counts on a promise even if this disk has left the replica set since.
    const bool has_promised = state_of(to).told && state_of(to).told->leaves_outdated;
    const bool is_outdated = has_promised || (node_of(all).leader == &to && leaves_outdated(all));
    if (is_mixed(all)) {
        mixed::link_ends(to);
    } else if (node_of(all).leader == &to) {
        note_stream_broken(all);
    }
    const peer_facts was = std::exchange(state_of(to), {});
    state_of(to).retries = was.retries;
    to.link.stop();
    to.sockets.close_link();
    set_connection(to, why);
    if (!is_mixed(all)) {
        choose_leader(all);
    }
    to.keepalive.stop();
    to.lease.link_lost();
    to.receiver.stop();
    to.handshake.stop();
    to.transfers.link_lost();
    to.writes.link_lost();
    to.transfers.give_up_peer();
    for (auto& [number, each] : all.volumes) {
        all.reads.peer_lost(to.of(*each));
        if (is_outdated) {
            set_disk(*each, std::min(each->state.disk, disk::outdated));
            for (peer_volume* other : each->at) {
                distrust_report(*other);
            }
        }
        update_records(*each); // a detach may follow at once
        if (each->has_disk()) {
            each->disk->store_bitmap([](bool) {});
        }
    }
    if (was.stands_alone) {
        to.parted = *was.stands_alone;
        to.has_net = false;
        state_of(to).retries = {};
        set_connection(to, connection::standalone);
    } else {
        start_connecting(to);
    }
    for (const on_outcome& done : was.waiting_parted) {
        all.defer([done] { done({}); });
    }
}

void drop_link(peer& to, connection why, std::string_view reason) {
    if (to.common.connection < connection::wf_connection) {
        return;
    }
    if (state_of(to).parts_at != never) {
        close(to, state_of(to).stands_alone ? connection::disconnecting : connection::tear_down);
        return;
    }
    if (!reason.empty() && state_of(to).mixed.stage != mixed::stage::closes) {
        to.log(log_level::notice, fmt::format("connection lost: {}", reason));
    }
    // Beside DRBD 9 a peer closes the connection to restart a resync. I/O waits for its return.
    if (is_mixed(to.all) && why == connection::broken_pipe &&
        to.any_volume([](const peer_volume& each) {
            return each.state.connection > connection::connected;
        })) {
        state_of(to).retries.expected_until = to.all.now() + seconds(3);
    }
    close(to, why == connection::broken_pipe && to.all.reports_as_drbd_9
                  ? connection::network_failure
                  : why);
}

void part(peer& from, std::string_view reason, parting how) {
    if (!reason.empty() && !state_of(from).stands_alone) {
        from.log(log_level::error, fmt::format("giving up the connection: {}", reason));
    }
    state_of(from).stands_alone = state_of(from).stands_alone.value_or(how);
    if (state_of(from).parts_at == never) {
        state_of(from).parts_at =
            from.all.now() + (from.is_connected() ? deciseconds(from.net.timeout_ds) : 0);
        look_again(from.all);
    }
}

void stand_alone(peer& to, std::string_view reason, parting how) {
    if (to.common.connection >= connection::wf_connection) {
        // The Primary is not told, so this is a lost link and outdates no disk.
        const instant parts_at = state_of(to).parts_at;
        part(to, reason, how);
        state_of(to).parts_at = parts_at;
        close(to, connection::disconnecting);
    }
}

void disconnect(peer& from, on_outcome done) {
    const bool carries_only_copy = from.any_volume([&from](const peer_volume& each) {
        const node_mask in_step = state_of(each.own).office.roster.in_step;
        node_mask leaving = bit_of(each);
        for (const peer_volume* other : each.own.at) {
            leaving |= state_of(other->peer).parts_at != never ? bit_of(*other) : 0;
        }
        return node_of(from.all).leader == &from
                   ? state_of(each.own).roster.in_step == own_bit(each.own)
                   : in_step != 0 && (in_step & ~leaving) == 0;
    });
    const bool carries_requests = forwards(from.all) ? node_of(from.all).leader == &from
                                                     : is_primary(from.all) && backs_same(from) &&
                                                           state_of(from).heard->forwards;
    if (!from.has_net) {
        done(outcome_of(state::verdict::nothing_to_do));
    } else if (carries_requests) {
        outcome refusal = outcome_of(state::verdict::no_up_to_date_disk);
        refusal.remedy =
            "both nodes are Primary, and need this connection: demote one of them first";
        done(refusal);
    } else if (carries_only_copy) {
        done(outcome_of(state::verdict::no_up_to_date_disk));
    } else {
        state_of(from).waiting_parted.push_back(std::move(done));
        part(from, {}, parting::by_command);
    }
}

void peer_parts(peer& other) {
    state_of(other).parts_at =
        std::min(state_of(other).parts_at, other.all.now() + deciseconds(other.net.timeout_ds));
}

static void note_left_outdated(peer_volume& there) {
    office& ours = state_of(there.own).office;
    const node_mask left = bit_of(there) & ours.roster.recipients & ~ours.dropped;
    state_of(there.own).left_outdated |= left;
    // A disk that is detached has not stored it.
    const bool stays_outdated =
        state_of(there).heard && has_disk(*state_of(there).heard) &&
        (ours.service == service::runs || (left != 0 && !may_have_caught_up(there.own)));
    state_of(there).is_fenced = stays_outdated;
    if (stays_outdated && std::exchange(state_of(there).must_be_fenced, false)) {
        ours.spared |= bit_of(there);
    }
}

void drive_parting(peer& from) {
    machinery& all = from.all;
    if (state_of(from).retries.not_before == never && !node_of(all).is_superseded &&
        std::exchange(state_of(from).retries, {}).is_put_off) {
        from.sockets.open_link(from.net);
    }
    const bool is_agreed = state_of(from).heard && state_of(from).heard->parts;
    if (is_agreed && state_of(from).heard->leaves_outdated && backs_same(from)) {
        from.each_volume(note_left_outdated);
    }
    const bool owes_answer = node_of(all).leader == &from && leaves_outdated(all);
    if ((is_agreed && !owes_answer) || all.now() >= state_of(from).parts_at) {
        drop_link(from, connection::tear_down, {});
    } else {
        node_of(all).alarm.arm_earlier(state_of(from).parts_at);
    }
}

void leave_as_superseded(peer_volume& there) {
    peer& other = there.peer;
    if (other.net.rr_conflict == options::rr_conflict::retry_connect && !is_mixed(other.all)) {
        state_of(other).retries.not_before = never; // until the demotion
        peer_parts(other);
        return;
    }
    if (other.net.rr_conflict == options::rr_conflict::call_pri_lost &&
        !state_of(other).stands_alone) {
        other.all.helpers.call_for_peer("pri-lost", there, {});
    }
    part(other, primary_is_superseded, parting::superseded);
}

} // namespace lockstep::replica::mesh

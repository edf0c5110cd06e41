#include "kernel/replica/mesh/drbd9/links.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

// For the packet that explains it, or mends it.
constexpr instant time_to_settle = milliseconds(300);
constexpr instant time_to_reconcile = seconds(2);
constexpr instant time_to_return = seconds(10);

bool are_alike(const peer_volume& there) {
    const report& said = *state_of(there).received;
    return is_good(there.own) && is_good(said) && said.lineage[0] == state_of(there.own).lineage[0];
}

bool could_be_made_even(const peer_volume& there) {
    const volume& target = there.own;
    const report& said = *state_of(there).received;
    const node_mask ours = primaries_here(*target.owner);
    if (facts_of(there).is_even || facts_of(there).run || !target.has_disk() || !has_disk(said)) {
        return false;
    }
    if (ours == own_bit(target) || ours == bit_of(there)) {
        return ours == own_bit(target) || is_good(said);
    }
    if (ours != primaries_there(there) || is_target(target)) {
        return false;
    }
    return ours != 0 ? are_alike(there) : is_good(target) || is_good(said);
}

void note_left_outdated(peer_volume& there) {
    if ((bit_of(there) & led_set(there.own).recipients()) == 0) {
        return;
    }
    state_of(there.own).left_outdated.set(state_of(there.own).left_outdated | bit_of(there));
    if (service_of(there.own) == mesh::service::runs) {
        node_of(there).fencing.spare(there, *led_volume(there.own));
    }
}

bool has_lost_disk(const peer_volume& there) {
    return !there.is_client && state_of(there).received && !has_disk(*state_of(there).received);
}

void propose_parting(peer& other) {
    machinery& all = other.all;
    auto wanted = change_to(connection::disconnecting);
    const bool outdates_peer =
        is_primary(all) && disconnect_outdates(other) && !other.any_volume(has_lost_disk);
    const bool outdates_self = leader_of(all) == &other && leaves_outdated(all);
    if (outdates_peer) {
        wanted = wanted.with_peer(disk::outdated);
    } else if (outdates_self) {
        wanted = wanted.with(disk::outdated);
    }
    transaction made;
    // The Primary may lose its disk meanwhile, and tells of its next generation before it tells of
    // that.
    made.judge = [&other, outdates = outdates_peer || outdates_self](const transaction&) {
        return !outdates || (disconnect_outdates(other) && is_stored(other.all)) ? vote::yes
                                                                                 : vote::retry;
    };
    made.ended = [&other, outdates_peer, outdates_self](vote result) {
        if (result == vote::retry) {
            facts_of(other).has_asked_to_part = false;
            return;
        }
        if (result == vote::yes && outdates_peer) {
            other.each_volume(note_left_outdated);
        } else if (result == vote::yes && outdates_self) {
            outdate_disks(other.all);
        }
        // Our last word would be lost with a connection that we close.
        state_of(other).disconnects_at = other.all.now() + deciseconds(other.net.ping_timeout_ds);
    };
    facts_of(other).has_asked_to_part = true;
    propose(all, &other, wanted, std::move(made));
}

} // namespace

void connect_anew(peer& other, std::string_view why) {
    if (other.link.up) {
        other.log(log_level::info, fmt::format("reconnecting: {}", why));
        state_of(other).reconnect.expected_until = other.all.now() + time_to_return;
        drop_link(other, connection::unconnected, {});
    }
}

void put_off(peer& other, std::string_view why) {
    reconnect_state& retries = state_of(other).reconnect;
    if (std::exchange(retries.why, why) != why) {
        other.log(log_level::notice, fmt::format("not connecting yet: {}", why));
    }
    retries.pause = std::min(retries.pause + milliseconds(500), seconds(other.net.connect_int_s));
    retries.not_before = other.all.now() + retries.pause;
}

void hasten_attempts(machinery& all) {
    for (peer* each : all.peers) {
        state_of(*each).reconnect.not_before = state_of(*each).reconnect.pause = 0;
    }
    look_again(all);
}

void watch(peer_volume& there) {
    machinery& all = there.peer.all;
    instant& since = facts_of(there).is_odd_since;
    since = could_be_made_even(there) ? std::min(since, all.now()) : never;
    const bool may_reconcile = facts_of(all).lost_primary && are_alike(there);
    if (since != never &&
        has_come(all, since + (may_reconcile ? time_to_reconcile : time_to_settle))) {
        connect_anew(there.peer, "the two disks have to be compared");
    }
}

void consider_parting(peer& other, transaction& open) {
    accept_disconnect(other);
    const state::volume_state named = state::apply({}, change_in(open.request));
    const bool is_relied_on =
        named.peer_disk == disk::outdated && other.handshake.peer_is_lockstep();
    open.judge = [&all = other.all, is_relied_on](const transaction&) -> std::optional<vote> {
        // A disk that is gone may come back as UpToDate, and our YES could overtake the news of its
        // loss.
        if (is_relied_on && any_volume(all, [](const volume& each) {
                return !each.is_client && !each.has_disk();
            })) {
            return vote::retry;
        }
        return is_stored(all) ? std::optional(vote::yes) : std::nullopt;
    };
    open.ended = [&other, named](vote result) {
        if (result == vote::yes) {
            if (named.disk == disk::outdated) {
                other.each_volume(note_left_outdated);
            } else if (named.peer_disk == disk::outdated && !is_primary(other.all)) {
                outdate_disks(other.all);
            }
            drop_link(other, connection::tear_down, {});
        } else if (!state_of(other).stands_alone) {
            state_of(other).disconnects_at = never;
        }
    };
}

void drive_link(peer& other) {
    machinery& all = other.all;
    if (has_come(all, state_of(other).disconnects_at)) {
        drop_link(other, connection::tear_down, {});
    } else if (state_of(other).reconnect.is_put_off &&
               has_come(all, state_of(other).reconnect.not_before)) {
        state_of(other).reconnect.is_put_off = false;
        other.sockets.open_link(other.net);
    } else if (state_of(other).stands_alone && other.is_connected() &&
               !facts_of(other).has_asked_to_part && is_stored(all) && may_propose(all)) {
        propose_parting(other);
    }
}

} // namespace lockstep::replica::mesh::drbd9

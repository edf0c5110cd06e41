#include "kernel/replica/mesh/native/leader.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/backlog.hpp"
#include "kernel/replica/mesh/native/follower.hpp"
#include "kernel/replica/mesh/native/voter_sets.hpp"

namespace lockstep::replica::mesh::native {
namespace {

// A node that votes for this leader, or the leader itself.
struct voter {
    node_mask bit;
    const report& reported;
    bool has_answered; // the last replica set that it was sent
    bool is_client;
};

bool has_answered(const peer_volume& peer_device) {
    return state_of(peer_device).received->to_you.roster_seen == exchange_of(peer_device).set_sent;
}

template <class Use>
void each_voter(const volume& device, Use use) {
    const stored_report& own = state_of(device).stored;
    use(voter{own_bit(device), own.last(),
              own.is_current() && own.last().to_you.roster_seen == sets_of(device).own_seen,
              device.is_client});
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        if (has_same_vote(each.peer)) {
            use(voter{bit_of(each), received, has_answered(each), each.is_client});
        }
    });
}

node_mask confirmed_members(const volume& device) {
    const wire::roster& set = led_set(device).announced();
    node_mask nodes = 0;
    each_voter(device,
               [&](const voter& each) { nodes |= each.reported.roster == set.id ? each.bit : 0; });
    return nodes & set.members();
}

// The last set that these nodes were sent had them as members.
node_mask invited_nodes(const volume& device) {
    node_mask nodes =
        sets_of(device).own_seen == led_set(device).announced().id ? own_bit(device) : 0;
    for (const peer_volume* each : device.at) {
        nodes |= exchange_of(*each).was_invited ? bit_of(*each) : 0;
    }
    return nodes;
}

void keep_members(const volume& device, wire::roster& next) {
    const node_mask invited = invited_nodes(device);
    node_mask kept = 0;
    each_voter(device, [&](const voter& each) {
        const bool has_refused =
            (invited & each.bit) != 0 && each.has_answered && each.reported.roster == 0;
        kept |= has_refused ? 0 : each.bit;
        if (each.reported.roster == next.id && is_complete(each.reported)) {
            next.in_step |= each.bit & next.recipients;
        }
    });
    kept &= ~led_set(device).dropped();
    next.recipients &= kept;
    next.in_step &= kept;
    next.witnesses &= kept;
}

// A node that was a member until now must first learn that it is none.
void invite(const volume& device, wire::roster& next) {
    const auto each_outsider = [&](auto use) {
        each_voter(device, [&](const voter& each) {
            if ((led_set(device).announced().members() & each.bit) == 0 && each.has_answered &&
                each.reported.roster == 0 && !is_newer(each.reported.lineage, next)) {
                use(each);
            }
        });
    };
    each_outsider([&next](const voter& each) {
        if (!each.is_client && is_complete(each.reported) &&
            have_same_content(each.reported, next)) {
            next.in_step |= each.bit;
        }
        next.witnesses |= each.is_client && each.reported.is_witness ? each.bit : 0;
    });
    next.recipients |= next.in_step;
    each_outsider([&next](const voter& each) {
        next.recipients |= (each.reported.source & next.in_step) != 0 ? each.bit : 0;
    });
}

// The users of the device must find all that they were told is written.
bool has_all_that_was_served(const leader_volume& led, const report& reported) {
    const std::uint64_t served = led.set.served_generation();
    const state::lineage& history = led.set.announced().lineage;
    if (served != 0 && history[0] == 0) { // this node was a forwarder
        return includes_generation(reported.lineage, served) &&
               !state::is_trailing(reported.position);
    }
    const bool is_current = reported.lineage[0] == served
                                ? !state::is_trailing(reported.position)
                                : state::comes_after(history, reported.lineage[0], served);
    const bool has_kept_cache = reported.position >= first_complete_rank;
    return served == 0 ||
           (is_current && (has_kept_cache || led.flushed_writes == led.completed_writes));
}

// No disk is in sync, so the set starts from the best disk that is reachable.
void find_data(volume& device, leader_volume& led, wire::roster& next) {
    const report* best = nullptr;
    // A peer skips the first sync only from a disk that is in no replica set.
    bool must_wait = any_neighbour(device, [](const peer_volume& each, const report&) {
        return exchange_of(each).may_skip_sync;
    });
    each_voter(device, [&](const voter& each) {
        must_wait |= !each.has_answered || each.reported.roster != 0;
        if (!each.is_client && disk_of(each.reported) >= disk::consistent &&
            !is_overtaken(device, each.reported) && has_all_that_was_served(led, each.reported) &&
            (best == nullptr || is_ahead(each.reported, *best))) {
            best = &each.reported;
        }
    });
    if (must_wait) {
        return;
    }
    if (!std::exchange(led.lacks_data, best == nullptr) && best == nullptr &&
        led.set.served_generation() != 0) {
        device.owner->helpers.call_for_volume("pri-on-incon-degr", device, {});
    }
    if (best != nullptr) {
        led.gives_up = false;
        led.set.owe_generations(generations_of_new_leader);
        next.lineage = best->lineage;
        next.position = best->position;
        next.voters = best->voters;
        invite(device, next);
    }
}

// No disk is left that has the requests under way. They begin again if a disk is found.
void dissolve(volume& device, wire::roster& next) {
    next.recipients = next.witnesses = 0;
    for (app_request* each : device.application_requests) {
        each->is_void = each->started;
    }
    device.check_gate = true;
}

bool has_exclusive_quorum(const volume& device) {
    return state::is_exclusive(votes_of_members(device), device.owner->resource_options.quorum);
}

// A generation that is not counted would be a split brain if the other side is the one to continue.
bool may_make_generation(const volume& device) {
    return !node_of(device).fencing.holds_up(device) || has_exclusive_quorum(device);
}

void make_generation(volume& device, leader_volume& led, wire::roster& next) {
    machinery& resource = *device.owner;
    const bool is_counted = !std::exchange(state_of(device).voters_were_removed, false) &&
                            !is_blank(next.lineage) && has_exclusive_quorum(device);
    const std::uint64_t random = resource.world.random_number();
    const std::uint64_t made =
        is_counted ? state::counted_after(next.lineage[0], *resource.node_id, random) : random;
    // Lost disks may have stored these, and are merely behind.
    auto& unserved = led.unserved_generations;
    for (const std::uint64_t abandoned : unserved) {
        if (abandoned != 0 && !is_counted && !state::is_in(next.lineage, abandoned)) {
            next.lineage = state::continued(next.lineage, abandoned);
        }
    }
    next.voters = next_voters(device, led);
    next.lineage = state::continued(next.lineage, made);
    *std::shift_left(unserved.begin(), unserved.end(), 1) = next.lineage[0];
    next.position = std::max(next.position, state::position_origin);
    led.set.generation_made(is_counted);
    resource.log(log_level::info, device,
                 fmt::format("new current UUID: {:016X}", next.lineage[0]));
}

wire::roster next_replica_set(volume& device, leader_volume& led) {
    const wire::roster& present = led.set.announced();
    wire::roster next = present;
    keep_members(device, next);
    if ((present.recipients & ~next.recipients) != 0) {
        // The lost disk may hold the first generation of a leader that this node never noticed.
        led.set.owe_generations(generations_of_new_leader);
    }
    if (next.in_step != 0) {
        invite(device, next);
    } else if (present.in_step != 0) {
        dissolve(device, next);
    } else {
        find_data(device, led, next);
    }
    if (!members_have_quorum(device)) {
        led.set.owe_generations(generations_of_new_leader);
    } else if (next == present && is_confirmed(device)) {
        if (led.set.generations_owed() == 0) {
            led.committed_generation = next.lineage[0];
            led.set.owe_generations(next_voters(device, led) != next.voters ? 1 : 0);
        }
        if (led.set.generations_owed() > 0 && may_make_generation(device)) {
            make_generation(device, led, next);
        }
    }
    return next;
}

// A generation goes to the disks in sync first. Known only to others, it would outdate all of them.
void send_replica_set(volume& device, leader_volume& led) {
    machinery& resource = *device.owner;
    const wire::roster& set = led.set.announced();
    const node_mask confirmed = confirmed_members(device);
    node_mask waiting = (confirmed & set.in_step) != 0 ? 0 : set.members() & ~set.in_step;
    // After a restart a tie-breaker must find what it has confirmed on any majority of the disks.
    waiting |= (set.recipients & ~confirmed) != 0 ? set.witnesses : 0;
    if (set.id != 0 && sets_of(device).own_seen != set.id && (waiting & own_bit(device)) == 0) {
        sets_of(device).own_seen = set.id;
        join_replica_set(device, set);
    }
    each_neighbour(device, [&](peer_volume& each, const report&) {
        peer_volume_exchange& exchange = exchange_of(each);
        const bool is_invited = (set.members() & bit_of(each)) != 0;
        // Our superblock must stop saying that a node has left as Outdated before it can catch up.
        const bool may_send =
            exchange.was_invited ||
            (is_invited && state_of(device).stored.is_current() && !schedule_of(device).is_due());
        if (set.id != 0 && exchange.set_sent != set.id && may_send &&
            (waiting & bit_of(each)) == 0 && !must_hold_back_set(each, confirmed) &&
            can_send(resource)) {
            exchange.was_invited = is_invited;
            led.set.asked(resource.now());
            send_set(each, led);
        }
    });
}

// Until such a disk has stored that it is Outdated, it could be promoted after a crash of this
// node.
void update_outdating(const volume& device, leader_volume& led, const wire::roster& next) {
    node_mask promotable = 0;
    each_neighbour(device, [&promotable](const peer_volume& each, const report& received) {
        promotable |=
            has_same_vote(each.peer) && disk_of(received) > disk::outdated ? bit_of(each) : 0;
    });
    led.outdating &= ~next.in_step & promotable;
}

void drop_silent_members(volume& device, const leader_volume& led) {
    each_neighbour(device, [&](peer_volume& each, const report&) {
        const options::net_options& net = each.peer.net;
        const bool owes_outdate = (led.outdating & bit_of(each)) != 0 &&
                                  led.set.generations_owed() == 0 && is_confirmed(device);
        // The set may wait behind a backlog, which is not the peer's fault.
        if ((!has_answered(each) || owes_outdate) && net.ko_count != 0 &&
            schedule_of(device).has_come(
                std::max(led.set.asked_at(), each.peer.link.last_progress()) +
                deciseconds(net.timeout_ds) * net.ko_count)) {
            drop_link(each.peer, connection::timeout,
                      "its metadata were not stored within timeout x ko-count");
        }
    });
}

// The previous engine may have sent a generation to its peers that its own disk had not stored.
void resume_replica_set(volume& device, leader_volume& led, std::uint64_t last_generation) {
    machinery& resource = *device.owner;
    volume_state& own = state_of(device);
    if (!state::is_in(own.lineage, state::identity(last_generation))) {
        own.lineage = state::continued(own.lineage, last_generation);
    }
    // The disk has kept its cache, so it ranks above crashed disks. It is equal to no other disk.
    set_position(device, state::position_origin + (resource.world.random_number() >> 5U));
    led.set.replace({random_id(resource), own.lineage, own.position, own_bit(device),
                     own_bit(device), 0, own.voters},
                    resource.now());
    led.set.owe_generations(generations_of_new_leader);
    led.set.inherit(own.lineage[0]);
    led.completed_writes = 1; // some may not be flushed
    sets_of(device).own_seen = led.set.announced().id;
    join_replica_set(device, led.set.announced());
}

} // namespace

bool is_confirmed(const volume& device) {
    const replica_set& set = led_set(device);
    return set.announced().in_step != 0 && set.dropped() == 0 &&
           confirmed_members(device) == set.announced().members();
}

void lead(volume& device) {
    machinery& resource = *device.owner;
    leader_volume* const led = led_volume(device);
    if (led == nullptr) {
        return;
    }
    for (peer* each : resource.peers) {
        announce_protocol(*each); // it may have changed before the promotion
    }
    wire::roster next = next_replica_set(device, *led);
    update_outdating(device, *led, next);
    if (const wire::roster& present = led->set.announced(); next != present) {
        if (next.recipients != present.recipients || next.in_step != present.in_step) {
            log_replica_set(device, next);
        }
        next.id = random_id(resource);
        led->set.replace(next, resource.now());
        state_of(device).left_outdated.set(state_of(device).left_outdated & ~next.recipients);
        resource.world.changed(); // restart_obstacle() depends on the replica set
    }
    send_replica_set(device, *led);
    drop_silent_members(device, *led);
}

void note_sole_copy(volume& device) {
    if (service_of(device) == service::runs &&
        device.owner->resource_options.quorum == options::node_count::majority &&
        led_set(device).announced().recipients == own_bit(device)) {
        state_of(device).left_outdated.set(nodes_with_bitmaps(device));
    }
}

// The notice takes the channel of PEER_ACK, so that it clears nothing which a later one has marked.
void native_protocol::send_in_sync_notice(volume& device) {
    // A disk that was resynced since then has only its marks to show what the backlog holds.
    if (leader_volume& led = *led_volume(device);
        !node_of(device).stream.has_acknowledged(led.overtaken_through)) {
        led.owes_in_sync_notice = true;
        return;
    }
    const wire::roster& set = led_set(device).announced();
    each_neighbour(device, [&](peer_volume& each, const report& received) {
        if (led_set(device).dropped() == 0 && (set.in_step & bit_of(each)) != 0 &&
            (received.marked & set.in_step) != 0) {
            each.peer.link.send(channel::meta, each.number, wire::command::in_step_notice,
                                wire::in_step_notice{set.id});
        }
    });
}

void continue_as_leader(machinery& resource, const per_peer<recovery_facts>& before) {
    const recovery_facts& first = before.values.front();
    role_of(resource).become_leader(resource, random_id(resource));
    leader& self = *role_of(resource).as_leader();
    node_of(resource).fencing.begin_term();
    for (peer* remote : resource.peers) {
        const recovery_facts& known = before[remote->id];
        remote->link.serial = known.link;
        remote->parted = known.parted;
        remote->each_volume([&](peer_volume& each) {
            const state::volume_state& was = known.states.at(each.number);
            each.state.sync_paused_user = was.sync_paused_user;
            self.awaited_peers |= was.connection != connection::standalone ? bit_of(each) : 0;
        });
    }
    self.restarted_at = resource.now();
    for (auto& [number, each] : resource.volumes) {
        resume_replica_set(*each, self.volumes[*each], first.volumes.at(number).generation);
        self.volumes[*each].regains_quorum = first.volumes.at(number).had_quorum;
    }
    resource.common.suspended_user = first.states.begin()->second.suspended_user;
    publish_role(resource);
}

// A node that has just connected does not know yet that it is behind, and a leader without a disk
// has no generation of its own to show it.
disk peer_disk_of(const peer_volume& peer_device, const report& received) {
    const volume& device = peer_device.own;
    const wire::roster& set = led_set(device).announced();
    const bool is_behind = set.in_step != 0 && (set.recipients & bit_of(peer_device)) == 0 &&
                           set.lineage[0] != received.lineage[0] &&
                           !is_newer(received.lineage, set);
    const bool is_older = received.roster == 0 &&
                          (state_of(device).membership.in_step & bit_of(peer_device)) == 0 &&
                          kinship_of(state_of(device), received) == kinship::newer;
    marker("peer-does-not-know-it-is-behind",
           is_behind && !is_older && disk_of(received) > disk::consistent);
    return is_behind || is_older ? std::min(disk_of(received), disk::consistent)
                                 : disk_of(received);
}

bool is_left_out(const peer_volume& peer_device) {
    const node_mask in_sync = led_set(peer_device.own).announced().in_step;
    const auto& received = state_of(peer_device).received;
    return in_sync != 0 && (in_sync & bit_of(peer_device)) == 0 && received &&
           has_same_vote(peer_device.peer) && has_disk(*received) && has_answered(peer_device) &&
           !is_newer_than_led_set(peer_device.own, *received);
}

bool is_left_out(const volume& device) {
    if (const peer* const leader = leader_of(device)) {
        const auto& received = state_of(leader->of(device)).received;
        return received && received->to_you.is_left_out;
    }
    const node_mask in_sync = led_set(device).announced().in_step;
    return in_sync != 0 && (in_sync & own_bit(device)) == 0;
}

} // namespace lockstep::replica::mesh::native

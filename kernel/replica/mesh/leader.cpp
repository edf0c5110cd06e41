#include "kernel/replica/mesh/leader.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/primary.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/membership.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

namespace {

// A node that stands behind us, or this one.
struct backer {
    node_mask bit;
    const report& said;
    bool has_answered; // the last roster that it was sent
    bool is_client;
};

backer backer_at(const peer_volume& there) {
    return {bit_of(there), *state_of(there).heard,
            state_of(there).heard->to_you.roster_seen == state_of(there).roster_sent,
            there.is_client};
}

template <class Use>
void each_backer(const volume& target, Use use) {
    const volume_facts& own = state_of(target);
    use(backer{own_bit(target), own.told,
               own.told_is_current && own.told.to_you.roster_seen == own.own_roster_seen,
               target.is_client});
    each_neighbour(target, [&](const peer_volume& there, const report&) {
        if (backs_same(there.peer)) {
            use(backer_at(there));
        }
    });
}

node_mask confirmed_of(const volume& target) {
    node_mask nodes = 0;
    each_backer(target, [&](const backer& each) {
        nodes |= each.said.roster == state_of(target).office.roster.id ? each.bit : 0;
    });
    return nodes & state_of(target).office.roster.members();
}

state::votes votes_of(const volume& target) {
    return count_votes(target, state_of(target).office.roster.members(),
                       state_of(target).office.roster.in_step);
}

// Its last report answers a roster that had it as member.
node_mask invited_of(const volume& target) {
    node_mask nodes =
        state_of(target).own_roster_seen == state_of(target).office.roster.id ? own_bit(target) : 0;
    for (const peer_volume* each : target.at) {
        nodes |= state_of(*each).was_invited ? bit_of(*each) : 0;
    }
    return nodes;
}

void keep_members(const volume& target, wire::roster& next) {
    const node_mask invited = invited_of(target);
    node_mask kept = 0;
    each_backer(target, [&](const backer& each) {
        const bool has_refused =
            (invited & each.bit) != 0 && each.has_answered && each.said.roster == 0;
        kept |= has_refused ? 0 : each.bit;
        next.in_step |=
            each.said.roster == next.id && is_complete(each.said) ? each.bit & next.recipients : 0;
    });
    kept &= ~state_of(target).office.dropped;
    next.recipients &= kept;
    next.in_step &= kept;
    next.witnesses &= kept;
}

// Who was a member until now hears first that it is none.
void invite(const volume& target, wire::roster& next) {
    const auto each_outsider = [&](auto use) {
        each_backer(target, [&](const backer& each) {
            if ((state_of(target).office.roster.members() & each.bit) == 0 && each.has_answered &&
                each.said.roster == 0 && !is_newer(each.said.lineage, next)) {
                use(each);
            }
        });
    };
    each_outsider([&next](const backer& each) {
        next.in_step |=
            !each.is_client && is_complete(each.said) && have_same_content(each.said, next)
                ? each.bit
                : 0;
        next.witnesses |= each.is_client && each.said.is_witness ? each.bit : 0;
    });
    next.recipients |= next.in_step;
    each_outsider([&next](const backer& each) {
        next.recipients |= (each.said.source & next.in_step) != 0 ? each.bit : 0;
    });
}

// The users of the device must find what they were told is written.
bool has_all_that_was_served(const volume& target, const report& said) {
    const office& ours = state_of(target).office;
    if (ours.served != 0 && ours.roster.lineage[0] == 0) { // by the leader before this one
        return has_forwarded_writes(target, said.lineage) && !state::is_trailing(said.position);
    }
    const bool is_current =
        said.lineage[0] == ours.served
            ? !state::is_trailing(said.position)
            : state::comes_after(ours.roster.lineage, said.lineage[0], ours.served);
    const bool has_kept_cache = said.position >= first_complete_rank;
    return ours.served == 0 ||
           (is_current && (has_kept_cache || ours.flushed_writes == ours.completed_writes));
}

// With no disk in step: the best one there is.
void find_data(volume& target, wire::roster& next) {
    office& ours = state_of(target).office;
    const report* best = nullptr;
    // A peer skips the first sync only from a disk that is in no replica set.
    bool is_open = any_neighbour(target, [](const peer_volume& there, const report&) {
        return state_of(there).may_skip_sync;
    });
    each_backer(target, [&](const backer& each) {
        is_open |= !each.has_answered || each.said.roster != 0;
        if (!each.is_client && disk_of(each.said) >= disk::consistent &&
            !is_overtaken(target, each.said) && has_all_that_was_served(target, each.said) &&
            (best == nullptr || is_ahead(each.said, *best))) {
            best = &each.said;
        }
    });
    if (is_open) {
        return;
    }
    if (!std::exchange(ours.lacks_data, best == nullptr) && best == nullptr && ours.served != 0) {
        target.owner->helpers.call_for_volume("pri-on-incon-degr", target, {});
    }
    if (best != nullptr) {
        ours.gives_up = false;
        ours.generations_owed = generations_of_new_office;

        next.lineage = best->lineage;
        next.position = best->position;
        next.voters = best->voters;
        invite(target, next);
    }
}

// No disk that has what is under way is left: it begins again, if ever one is found.
void dissolve(volume& target, wire::roster& next) {
    next.recipients = next.witnesses = 0;
    for (app_request* each = target.application_requests.front(); each != nullptr;
         each = target.application_requests.after(*each)) {
        each->is_void = each->started;
    }
    target.check_gate = true;
}

// One that is not counted would be a split brain if the other side is the one to go on.
bool may_make_generation(const volume& target) {
    return !awaits_fencing(target) ||
           state::is_exclusive(votes_of(target), target.owner->resource_options.quorum);
}

void make_generation(volume& target, wire::roster& next) {
    machinery& all = *target.owner;
    office& ours = state_of(target).office;
    const bool is_counted = !std::exchange(state_of(target).voters_were_removed, false) &&
                            !is_blank(next.lineage) &&
                            state::is_exclusive(votes_of(target), all.resource_options.quorum);
    const std::uint64_t random = all.world.random_number();
    const std::uint64_t made =
        is_counted ? state::counted_after(next.lineage[0], *all.node_id, random) : random;
    // Lost disks may have stored these, and are merely behind.
    for (const std::uint64_t abandoned : ours.unserved) {
        if (abandoned != 0 && !is_counted && !state::is_in(next.lineage, abandoned)) {
            next.lineage = state::continued(next.lineage, abandoned);
        }
    }
    next.voters = next_voters(target);
    next.lineage = state::continued(next.lineage, made);
    *std::shift_left(ours.unserved.begin(), ours.unserved.end(), 1) = next.lineage[0];
    next.position = std::max(next.position, state::position_origin);
    ours.generations_owed = is_counted ? ours.generations_owed - 1 : 0;
    all.log(log_level::info, target, fmt::format("new current UUID: {:016X}", next.lineage[0]));
}

wire::roster next_roster(volume& target) {
    office& ours = state_of(target).office;
    wire::roster next = ours.roster;
    keep_members(target, next);
    if ((ours.roster.recipients & ~next.recipients) != 0) {
        // The lost disk may hold the first generation of a Primary that this node never noticed.
        ours.generations_owed = generations_of_new_office;
    }
    if (next.in_step != 0) {
        invite(target, next);
    } else if (ours.roster.in_step != 0) {
        dissolve(target, next);
    } else {
        find_data(target, next);
    }
    if (!members_have_quorum(target)) {
        ours.generations_owed = generations_of_new_office;
    } else if (next == ours.roster && is_confirmed(target)) {
        if (ours.generations_owed == 0) {
            ours.committed = next.lineage[0];
            ours.generations_owed = next_voters(target) != next.voters ? 1 : 0;
        }
        if (ours.generations_owed > 0 && may_make_generation(target)) {
            make_generation(target, next);
        }
    }
    return next;
}

// A generation goes to disks with all data first: known only to others, it would outdate them all.
void send_roster(volume& target) {
    machinery& all = *target.owner;
    office& ours = state_of(target).office;
    const wire::roster& roster = ours.roster;
    const node_mask confirmed = confirmed_of(target);
    node_mask waiting = (confirmed & roster.in_step) != 0 ? 0 : roster.members() & ~roster.in_step;
    // After a restart a tie-breaker must find what it has confirmed on any majority of the disks.
    waiting |= (roster.recipients & ~confirmed) != 0 ? roster.witnesses : 0;
    if (roster.id != 0 && state_of(target).own_roster_seen != roster.id &&
        (waiting & own_bit(target)) == 0) {
        state_of(target).own_roster_seen = roster.id;
        take_roster(target, roster);
    }
    each_neighbour(target, [&](peer_volume& there, const report&) {
        const bool is_member = (roster.members() & bit_of(there)) != 0;
        // A node that had left as Outdated is none by our superblock, before it can catch up.
        const bool may_hear =
            state_of(there).was_invited ||
            (is_member && state_of(target).told_is_current && !node_of(all).is_due);
        if (roster.id != 0 && state_of(there).roster_sent != roster.id && may_hear &&
            (waiting & bit_of(there)) == 0 && can_send(all)) {
            state_of(there).roster_sent = roster.id;
            state_of(there).was_invited = is_member;
            ours.asked_at = all.now();
            there.peer.transfers.hurry();
            there.peer.link.send(channel::data, target.number, wire::command::roster, roster);
        }
    });
}

// Until such a disk has stored that it is Outdated, it could be promoted after a crash of this
// node.
void update_outdating(volume& target, const wire::roster& next) {
    office& ours = state_of(target).office;
    node_mask promotable = 0;
    each_neighbour(target, [&promotable](const peer_volume& there, const report& said) {
        promotable |= backs_same(there.peer) && disk_of(said) > disk::outdated ? bit_of(there) : 0;
    });
    ours.outdating &= ~next.in_step & promotable;
}

void drop_silent_members(volume& target) {
    each_neighbour(target, [&target](peer_volume& there, const report&) {
        const options::net_options& net = there.peer.net;
        const office& ours = state_of(target).office;
        const bool owes_outdate = (ours.outdating & bit_of(there)) != 0 &&
                                  ours.generations_owed == 0 && is_confirmed(target);
        if ((backer_at(there).has_answered && !owes_outdate) || net.ko_count == 0) {
            return;
        }
        const instant end = ours.asked_at + deciseconds(net.timeout_ds) * net.ko_count;
        if (target.owner->now() >= end) {
            drop_link(there.peer, connection::timeout,
                      "its metadata were not stored within timeout x ko-count");
        } else {
            node_of(*target.owner).alarm.arm_earlier(end);
        }
    });
}

// All current disks are on peers with allow-remote-read no.
bool is_unreadable(const volume& target) {
    node_mask readable = own_bit(target);
    for (const peer_volume* each : target.at) {
        readable |= each->serves_reads ? bit_of(*each) : 0;
    }
    const node_mask in_sync = state_of(target).office.roster.in_step;
    return in_sync != 0 && (in_sync & readable) == 0;
}

service service_of(const volume& target) {
    const machinery& all = *target.owner;
    const office& ours = state_of(target).office;
    const options::resource_options& wanted = all.resource_options;
    const bool gives_up = all.demoting() && (all.demotion_is_forced || node_of(all).is_superseded);
    const auto by = [gives_up](options::on_no_data policy) {
        return gives_up || policy == options::on_no_data::io_error ? service::fails
                                                                   : service::waits;
    };
    if (node_of(all).is_superseded &&
        wanted.on_suspended_primary_outdated == options::on_outdated_primary::force_secondary) {
        return service::fails;
    }
    if (!state_of(target).has_quorum) {
        const bool is_passing =
            is_mixed(all) && !node_of(all).is_superseded && mixed::expects_peer(*target.owner);
        return by(is_passing ? options::on_no_data::suspend_io : wanted.on_no_quorum);
    }
    if (ours.lacks_data || ours.is_unreadable || node_of(all).is_superseded) {
        return ours.gives_up ? service::fails : by(wanted.on_no_data_accessible);
    }
    const bool has_copies = wanted.quorum == options::node_count::off ||
                            is_redundant(target, ours.roster.members(), ours.roster.in_step);
    const bool is_ready = is_confirmed(target) && ours.generations_owed == 0 &&
                          ours.outdating == 0 && has_copies && members_have_quorum(target) &&
                          !awaits_fencing(target);
    return is_ready && !(gives_up && all.common.suspended()) ? service::runs
                                                             : by(options::on_no_data::suspend_io);
}

} // namespace

bool members_have_quorum(const volume& target) {
    return is_quorum(target, votes_of(target));
}

bool is_confirmed(const volume& target) {
    if (is_mixed(*target.owner)) {
        return mixed::is_confirmed(target);
    }
    const office& ours = state_of(target).office;
    return ours.roster.in_step != 0 && ours.dropped == 0 &&
           confirmed_of(target) == ours.roster.members();
}

void drop_member(volume& target, node_mask node) {
    office& ours = state_of(target).office;
    if ((ours.roster.members() & node) != 0) {
        ours.dropped |= node;
        ours.service = service::waits;
        look_again(*target.owner);
    }
}

void announce_protocol(peer& to) {
    if (!is_primary(to.all) || !to.link.up || to.handshake.before_parameters() ||
        to.handshake.sent_protocol() == to.net.protocol) {
        return;
    }
    for (auto& [number, each] : to.all.volumes) {
        office& ours = state_of(*each).office;
        ours.generations_owed = std::max(ours.generations_owed, 1U);
        ours.service = ours.service == service::runs ? service::waits : ours.service;
    }
    look_again(to.all);
    to.handshake.send_protocol(wire::command::protocol_update);
}

void log_replica_set(const volume& target, const wire::roster& next) {
    const auto names = [&target](node_mask nodes) {
        std::string text = (nodes & own_bit(target)) != 0 ? "this node" : "";
        for (const peer_volume* each : target.at) {
            if ((nodes & bit_of(*each)) != 0) {
                text += (text.empty() ? "" : ", ") + each->peer.label();
            }
        }
        return text.empty() ? "none" : text;
    };
    target.owner->log(log_level::info, target,
                      fmt::format("Replica set changed: {} in sync; {} resyncing",
                                  names(next.in_step), names(next.recipients & ~next.in_step)));
}

void lead(volume& target) {
    machinery& all = *target.owner;
    office& ours = state_of(target).office;
    if (!is_primary(all) || node_of(all).is_superseded) {
        return;
    }
    for (peer* each : all.peers) {
        announce_protocol(*each); // it may have changed before the promotion
    }
    const wire::roster next = next_roster(target);
    update_outdating(target, next);
    if (next != ours.roster) {
        if (next.recipients != ours.roster.recipients || next.in_step != ours.roster.in_step) {
            log_replica_set(target, next);
        }
        ours.roster = next;
        ours.roster.id = random_id(all);
        ours.dropped = 0;
        ours.asked_at = all.now();
        ours.service = service::waits;
        state_of(target).left_outdated &= ~next.recipients;
        look_again(all);
        all.world.changed(); // restart_obstacle() depends on the replica set
    }
    send_roster(target);
    drop_silent_members(target);
}

void decide_service(machinery& all) {
    if (!is_primary(all)) {
        return;
    }
    state::own_part common = all.common;
    common.suspended_no_data = false;
    for (auto& [number, each] : all.volumes) {
        office& ours = state_of(*each).office;
        ours.is_unreadable = is_unreadable(*each);
        ours.gives_up &= ours.is_unreadable || ours.lacks_data || node_of(all).is_superseded;
        const service next = service_of(*each);
        if (std::exchange(ours.service, next) != next) {
            all.writes.state_moved(*each);
        }
        if (next == service::runs) {
            ours.served = ours.roster.lineage[0];
            ours.unserved = {};
            clear_marks_in_step(*each);
            note_sole_copy(*each);
        }
        common.suspended_no_data |= ((ours.lacks_data && ours.served != 0) || ours.is_unreadable ||
                                     node_of(all).is_superseded) &&
                                    next == service::waits && state_of(*each).has_quorum;
    }
    common.suspended_fencing = is_frozen_by_fencing(all);
    set_common(all, common);
}

bool is_newer_than_office(const volume& target, const report& said) {
    const wire::roster& roster = state_of(target).office.roster;
    return roster.lineage[0] != 0 && is_newer(said.lineage, roster);
}

// A node that has just connected does not know yet that it is behind, and a Primary without a disk
// has no generation of its own to show it.
disk peer_disk_of(const peer_volume& there, const report& said) {
    const wire::roster& roster = state_of(there.own).office.roster;
    const bool is_behind = is_primary(there.peer.all) && roster.in_step != 0 &&
                           (roster.recipients & bit_of(there)) == 0 &&
                           roster.lineage[0] != said.lineage[0] && !is_newer(said.lineage, roster);
    const bool is_older = said.roster == 0 &&
                          (state_of(there.own).roster.in_step & bit_of(there)) == 0 &&
                          kinship_of(state_of(there.own), said) == kinship::newer;
    return is_behind || is_older ? std::min(disk_of(said), disk::consistent) : disk_of(said);
}

bool is_left_out(const peer_volume& there) {
    const node_mask in_step = state_of(there.own).office.roster.in_step;
    return in_step != 0 && (in_step & bit_of(there)) == 0 && state_of(there).heard &&
           backs_same(there.peer) && has_disk(*state_of(there).heard) &&
           backer_at(there).has_answered &&
           !is_newer_than_office(there.own, *state_of(there).heard);
}

bool is_left_out(const volume& target) {
    if (const peer* const leader = node_of(*target.owner).leader) {
        const auto& said = state_of(leader->of(target)).heard;
        return said && said->to_you.is_left_out;
    }
    const wire::roster& roster = state_of(target).office.roster;
    return roster.in_step != 0 && (roster.in_step & own_bit(target)) == 0;
}

} // namespace lockstep::replica::mesh

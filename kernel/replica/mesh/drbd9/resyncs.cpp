#include "kernel/replica/mesh/drbd9/resyncs.hpp"

#include <algorithm>

#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/comparison.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

constexpr std::string_view primary_takes_over =
    "a third node is Primary, and takes over the resync";

// A peer that has come to another result says nothing.
instant time_for_bitmaps(const volume& target) {
    constexpr std::uint64_t sectors_per_second = std::uint64_t{1} << 26U; // a MiB of bitmap
    return seconds(30 + target.size_sectors / sectors_per_second);
}

// At once, unlike DRBD 9: so a node with old data gets no quorum by this one.
void adopt_generation(peer_volume& there) {
    volume& target = there.own;
    const report& said = *state_of(there).received;
    if (state_of(target).lineage[0] != said.lineage[0]) {
        const state::lineage own = state_of(target).lineage;
        state_of(target).lineage =
            state::remembering(state::remembering(state::remembering({said.lineage[0]}, said.bases),
                                                  std::span(own).first(1)),
                               said.lineage);
        look_again(*target.owner);
    }
}

void end_resync(peer_volume& there, bool is_even) {
    there.peer.resync.log_end(there);
    there.has_differences = false;
    facts_of(there).run.reset();
    facts_of(there).is_even = is_even;
    end_run(there);
    hasten_attempts(there.peer.all);
}

void prepare_target(peer_volume& there) {
    volume& target = there.own;
    if (state_of(there).step == step::allowed) {
        set_disk(target, disk::inconsistent);
        take_block_of_data(target, state_of(there).received->block_bytes);
        state_of(there).step = step::invalidated;
        look_again(*target.owner);
    } else if (state_of(there).step == step::invalidated && state_of(target).stored.is_current()) {
        state_of(there).step = step::ready;
        facts_of(there).run->since = target.owner->now();
        there.peer.link.end_pause(there.number);
    }
}

void finish_target(peer_volume& there) {
    volume& target = there.own;
    state_of(target).position =
        has_kept_cache(there) ? state::position_origin : state::position_in_motion;
    set_disk(target, disk::up_to_date);
    end_resync(there, true);
    call_after_resync(there);
}

void drive_target(peer_volume& there) {
    const connection now = there.state.connection;
    if (now == connection::wf_bitmap_t) {
        prepare_target(there);
    } else if (now == connection::wf_sync_uuid) {
        if (state_of(there).step != step::busy && facts_of(there).run->has_begun_there) {
            note_unlisted_writes(there.peer);
            start_fetching(there);
        }
    } else if (state_of(there.own).lineage[0] != state_of(there).received->lineage[0]) {
        adopt_generation(there);
    } else if (there.run.finishing && !node_of(there).fencing.has_stale_handler() &&
               tell(there)) { // the source has to hear that we were its target
        finish_target(there);
    }
}

// DRBD 9 may have had the blocks from another source. That one hears by PEER_ACK of the writes
// which we have left out during WFBitMapS: too late, if the resync was short.
void finish_source(peer_volume& there) {
    const machinery& all = there.peer.all;
    if (is_good(*state_of(there).received)) {
        // DRBD 9 forgets the generation that it had, and the marks that are left have to count from
        // one that it knows.
        state_of(there.own).bases.at(there.peer.node_ids->peer) =
            is_lockstep(there) ? state_of(there).received->lineage[0]
                               : state_of(there.own).lineage[0];
    } else if (there.bits().weight() != 0) {
        // While this connection lasts DRBD 9 takes no other source.
        connect_anew(there.peer, "the peer has aborted the resync");
        return;
    }
    const bool was_long =
        all.now() > facts_of(there).run->since + 2 * deciseconds(there.peer.net.timeout_ds);
    const bool has_all = there.bits().weight() == 0 || leader_of(all) == &there.peer ||
                         (is_primary(all) && was_long);
    end_resync(there, has_all && is_good(*state_of(there).received));
}

void drive_source(peer_volume& there) {
    if (there.state.connection == connection::wf_bitmap_s) {
        if (state_of(there).step == step::allowed && tell(there)) {
            state_of(there).step = step::ready;
            facts_of(there).run->since = there.peer.all.now();
            there.peer.exchange.start_sending(there);
        }
    } else if (facts_of(there).run->has_ended_there && state_of(there).step != step::busy) {
        // Its last acknowledgements come by the other channel.
        there.peer.keepalive.ping(
            resuming(there, [](peer_volume& found, bool) { finish_source(found); }));
    }
}

std::string_view obstacle_to_run(const peer_volume& there) {
    const volume& target = there.own;
    const node_mask primaries =
        primaries_here(*target.owner) | (is_target(there) ? primaries_there(there) : 0);
    const connection now = there.state.connection;
    if ((primaries & ~(own_bit(target) | bit_of(there))) != 0) {
        return primary_takes_over;
    }
    const bool has_source = is_target(there) ? is_good(*state_of(there).received) : is_good(target);
    if (now == connection::connected || !has_source || !has_disk(*state_of(there).received) ||
        (led_set(target).dropped() & bit_of(there)) != 0) {
        return "a disk has dropped out of the resync";
    }
    const bool awaits_peer = !is_resync_running(now) && state_of(there).step == step::ready;
    return awaits_peer &&
                   has_come(*target.owner, facts_of(there).run->since + time_for_bitmaps(target))
               ? "the peer does not begin the resync"
               : "";
}

// So that a resync which is broken off goes on where it was.
void count_from_peer(peer_volume& there, const report& said) {
    const std::uint64_t base =
        says(there, uuid_flag::sync_target) ? state::uuid_just_created : said.lineage[0];
    there.own.disk->store_bitmap(resuming(there, [base](peer_volume& found, bool) {
        state_of(found.own).bases.at(found.peer.node_ids->peer) = base;
        ask_handler(found, "before-resync-source", step::allowed);
    }));
}

void enter_run(peer_volume& there, sync_role own) {
    volume& target = there.own;
    facts_of(there).is_even = false;
    facts_of(there).run = {target.owner->now()};
    if (own == sync_role::source) {
        set_disk(target, disk::up_to_date);
        node_of(there).open_writes.mark_for(there);
        set_replication(there, connection::wf_bitmap_s);
    } else {
        facts_of(*target.owner).lost_primary.reset();
        outdate(target);
        set_replication(there, connection::wf_bitmap_t);
        there.peer.link.pause_data(there.number);
    }
}

} // namespace

bool is_syncing(const volume& target) {
    return std::ranges::any_of(
        target.at, [](const peer_volume* each) { return facts_of(*each).run.has_value(); });
}

void begin_resync(peer_volume& there, sync_role own) {
    enter_run(there, own);
    ask_handler(there, own == sync_role::source ? "before-resync-source" : "before-resync-target",
                step::allowed);
}

void begin_planned_resync(peer_volume& there) {
    volume& target = there.own;
    const sync_role own = facts_of(there).plan.sync;
    if (own == sync_role::none) {
        if (leader_of(there.peer.all) == &there.peer) {
            read_on_when_stored(there);
        }
        return;
    }
    const report said = report_of(there);
    // Only the node that has made the plan sees that.
    const bool loses_data =
        own == sync_role::target ? target.has_disk(disk::outdated) : is_complete(said);
    if (loses_data && kinship_of(state_of(target), said) == kinship::diverged) {
        note_split_brain_solved(there,
                                own == sync_role::target ? mesh::victim::self : mesh::victim::peer);
    }
    if (own == sync_role::source && !bitmaps_suffice(there, said)) {
        target.owner->log(log_level::notice, there, "Writing the whole bitmap, full sync required");
        there.bits().set_all();
        enter_run(there, own);
        count_from_peer(there, said);
        return;
    }
    if (own == sync_role::target && is_blank(state_of(target).lineage)) {
        target.disk->mark_for_all(0, target.size_sectors);
    }
    begin_resync(there, own);
}

void leave_resyncs_to_primary(machinery& all) {
    for (peer* each : all.peers) {
        if (each->any_volume(
                [](const peer_volume& there) { return facts_of(there).run.has_value(); })) {
            connect_anew(*each, primary_takes_over);
        }
    }
}

void follow_resync(peer_volume& there, connection theirs) {
    if (theirs == connection::ahead) {
        connect_anew(there.peer, "the peer has pulled ahead: leave on-congestion out there");
    } else if (auto& run = facts_of(there).run) {
        run->has_ended_there |= run->has_begun_there && theirs == connection::connected;
        run->has_begun_there |= is_target(there) ? is_sync_source(theirs) : is_sync_target(theirs);
    }
}

void drive_resync(peer_volume& there) {
    if (!facts_of(there).run) {
        return;
    }
    if (const std::string_view why = obstacle_to_run(there); !why.empty()) {
        connect_anew(there.peer, why);
    } else if (!schedule_of(there.peer.all).is_due()) {
        is_target(there) ? drive_target(there) : drive_source(there);
    }
}

void peers_in_sync_received(peer_volume& from, const wire::peers_in_sync& said) {
    const volume& target = from.own;
    if (said.sector >= target.size_sectors || !is_good(target)) {
        return;
    }
    const std::uint64_t sectors =
        std::min<std::uint64_t>(said.size_bytes / 512, target.size_sectors - said.sector);
    node_mask equal = own_bit(target);
    each_neighbour(target, [&](const peer_volume& there, const report&) {
        const bool is_known = facts_of(there).is_even || is_sync_source(there.state.connection);
        equal |= is_known && !there.bits().any_in(said.sector, sectors) ? bit_of(there) : 0;
    });
    if ((equal & bit_of(from)) == 0 || (equal & ~(said.nodes | bit_of(from))) == 0) {
        return;
    }
    each_neighbour(target, [&](peer_volume& there, const report&) {
        if ((equal & bit_of(there)) != 0 && !is_lockstep(there)) {
            there.peer.link.send(
                channel::meta, there.number, command::peers_in_sync,
                wire::peers_in_sync{said.sector, equal, static_cast<std::uint32_t>(sectors * 512)});
        }
    });
}

void marks_cleared(peer_volume& there, std::uint64_t sector) {
    constexpr std::uint32_t area_bytes = 128U << 20U;
    constexpr std::uint64_t area_sectors = area_bytes / 512;
    const std::uint64_t first = sector - sector % area_sectors;
    if (!is_sync_source(there.state.connection) ||
        there.bits().any_in(first, std::min(area_sectors, there.own.size_sectors - first))) {
        return;
    }
    there.peer.all.defer([&other = there.peer, number = there.number, first] {
        if (peer_volume* const found = other.find(number)) {
            peers_in_sync_received(*found, {first, own_bit(found->own), area_bytes});
        }
    });
}

} // namespace lockstep::replica::mesh::drbd9

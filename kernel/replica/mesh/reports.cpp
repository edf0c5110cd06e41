#include "kernel/replica/mesh/reports.hpp"

#include "kernel/replica/mesh/disk_commands.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/dry_run.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/overdue_reports.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

using wire::command;

static report own_report(const volume& target) {
    const volume_facts& own = state_of(target);
    report said{.lineage = state::blank_lineage};
    said.roster = own.roster.id;
    said.to_you.roster_seen = own.own_roster_seen;
    said.is_witness = own.is_witness;
    if (target.has_disk() || relays_generation(target)) {
        said.lineage = own.lineage;
        said.voters = own.voters;
    }
    if (!target.has_disk()) {
        if (target.owner->reports_as_drbd_9 && !is_mixed(*target.owner) &&
            target.state.disk == disk::failed && target.io_error_seen) {
            said.disk = static_cast<std::uint8_t>(disk::failed);
        }
        return said;
    }
    said.bases = own.bases;
    said.defers_resync = defers_resync(target);
    said.position = follows(target) ? 0 : own.position;
    said.size_sectors = target.size_sectors;
    said.capacity_sectors = own.capacity_sectors;
    said.block_bytes = target.logical_block_bytes;
    said.disk = static_cast<std::uint8_t>(target.state.disk);
    for (const peer_volume* each : target.at) {
        // What is left of a resync keeps its marks: the Primary hears of them anew when that ends.
        const node_mask both = own_bit(target) | bit_of(*each);
        const bool are_kept =
            (each->has_differences && follows(target)) ||
            (is_syncing(each->state.connection) && (own.roster.in_step & both) == both &&
             node_of(*target.owner).leader != &each->peer && !is_primary(*target.owner));
        said.marked |= each->bits().weight() != 0 && !are_kept ? bit_of(*each) : 0;
        said.source |= is_ready_for_writes(*each) ? bit_of(*each) : 0;
    }
    return said;
}

void update_own_report(volume& target) {
    const bool is_unsettled =
        target.has_disk() && (target.disk->superblock_dirty() || target.move != nullptr ||
                              (!follows(target) && is_written_to(target)));
    node_of(*target.owner).polls |= is_unsettled;
    node_of(*target.owner).is_due |=
        !std::exchange(state_of(target).told_is_current, !is_unsettled) && !is_unsettled;
    if (!is_unsettled) {
        state_of(target).told = own_report(target);
    }
}

bool can_send(machinery& all) {
    const bool has_room = all.memory.peer.available(buffer_pool::smallest);
    node_of(all).polls |= !has_room;
    return has_room;
}

static void send_report(peer_volume& there) {
    report said = state_of(there.own).told;
    said.to_you = {.roster_seen = state_of(there).roster_seen,
                   .run = state_of(there).run,
                   .end_position = state_of(there).end_position,
                   .replication =
                       static_cast<std::uint8_t>(state::with_pause(there.state.connection, false)),
                   .is_ready = state_of(there).step == step::ready,
                   .pauses = there.state.sync_paused_user || there.state.sync_paused_after,
                   .is_equal = is_equal(there),
                   .is_left_out = is_left_out(there),
                   .skips_sync = state_of(there).skips_sync,
                   .has_no_vote = there.has_no_vote,
                   .invalidates = state_of(there).invalidates,
                   .keeps_bitmap = state_of(there).keeps_bitmap,
                   .is_indirect = state_of(there).indirect.is_running};
    if (said == state_of(there).told || !can_send(there.peer.all)) {
        return;
    }
    state_of(there).skips_sync = false;
    node_of(there.peer.all).is_due |=
        there.peer.handshake.discard_my_data(); // that may end by this
    if (!state_of(there).told || has_disk(said) != has_disk(*state_of(there).told)) {
        there.peer.all.checkpoints.introduce(there);
    }
    if (!std::exchange(state_of(there).told, said)) {
        there.peer.handshake.send_sync_settings(there);
    }
    there.peer.link.send(channel::data, there.number, command::replica_report, said);
}

void send_reports(peer& to) {
    if (!to.is_connected()) {
        return;
    }
    if (to.handshake.is_tentative()) {
        drive_dry_run(to);
        return;
    }
    const machinery& all = to.all;
    wire::node_report said{node_of(all).claim, node_of(all).backed, is_primary(all),
                           to.handshake.discard_my_data()};
    said.primary_path = path_to_primary(all);
    said.forwards = forwards(all);
    const auto tell = [&to, &said] {
        if (std::exchange(state_of(to).told, said) != said) {
            to.link.send(channel::data, wire::whole_resource, command::node_report, said);
        }
    };
    if (state_of(to).told && state_of(to).told->parts) {
        return;
    }
    tell();
    to.each_volume([](peer_volume& each) {
        if (state_of(each.own).told_is_current && each.peer.is_connected()) {
            send_report(each);
        }
    });
    // Last, since the reports may say why.
    if (state_of(to).parts_at != never &&
        !any_volume(all, [](const volume& each) { return !state_of(each).told_is_current; })) {
        said.parts = true;
        said.leaves_outdated = node_of(all).leader == &to && leaves_outdated(all);
        tell();
    }
}

void tell_of_removal(volume& target) {
    report said;
    said.is_gone = true;
    for (peer_volume* each : target.at) {
        if (is_mixed(*target.owner)) {
            mixed::connect_anew(each->peer, "a volume was removed");
        } else if (each->peer.is_connected()) {
            each->peer.link.send(channel::data, target.number, command::replica_report, said);
        }
    }
}

void node_report_received(peer& from, const wire::node_report& said) {
    const wire::node_report before =
        std::exchange(state_of(from).heard, said).value_or(wire::node_report{});
    const state::role role =
        said.is_primary || said.forwards ? state::role::primary : state::role::secondary;
    from.common.peer_role = role;
    from.each_volume([role](peer_volume& each) {
        state::peer_part next = each.state;
        next.peer_role = role;
        state_of(each).is_ahead &= role == state::role::primary;
        set_state(each, next);
    });
    if (before.primary_path != said.primary_path) {
        from.all.world.changed(); // may_promote depends on it
    }
    if (said.backed != before.backed) {
        expect_new_reports(from);
    }
    choose_leader(from.all);
    // Who has lost our Primary may only have noticed its death first.
    peer* const leader = node_of(from.all).leader;
    if (leader != nullptr && said.backed != before.backed && !backs_same(from)) {
        leader->keepalive.probe();
    }
    if (said.parts) {
        peer_parts(from);
    }
    look_again(from.all);
}

// A resize and new-current-uuid advance a disk without a write. Data change only in a replica set
// or by a resync, and the peer would have reported either in between.
static void carry_cache_forward(volume& target, const report& before, const report& said) {
    const auto is_at_rest = [](const report& each) {
        return each.roster == 0 && disk_of(each) == disk::up_to_date;
    };
    if (target.use.version == version_of(before) && is_at_rest(before) && is_at_rest(said) &&
        is_ahead(said, before)) {
        target.use.version = version_of(said);
    }
}

void report_received(peer_volume& there, const report& said) {
    if (said.is_gone || !state_of(there.peer).heard) {
        state_of(there).must_be_fenced &= !said.is_gone;
        forget_reports(there, connection::wf_report_params);
        return;
    }
    const bool is_invalidated =
        said.to_you.invalidates &&
        !(state_of(there).heard && state_of(there).heard->to_you.invalidates);
    state_of(there).invalidates &= disk_of(said) != disk::inconsistent;
    if (const auto before = std::exchange(state_of(there).heard, said)) {
        carry_cache_forward(there.own, *before, said);
    } else {
        state_of(there).told.reset(); // it may not have had the volume then
    }
    state_of(there).may_skip_sync &=
        has_disk(said) && is_blank(said.lineage) && said.to_you.run == 0;
    state_of(there).report_owed_since = never;
    state_of(there).is_fenced = false;
    state_of(there).is_behind &= said.roster != 0;
    state::peer_part next = there.state;
    next.connection = std::max(next.connection, connection::connected);
    next.peer_disk = peer_disk_of(there, said);
    next.sync_paused_peer = said.to_you.pauses;
    set_state(there, next);
    if (is_invalidated) {
        invalidate_requested(there);
    }
    if (said.to_you.skips_sync) {
        skip_first_sync(there);
    }
    state_of(there.own).office.may_tell_in_step = true;
    look_again(there.peer.all);
}

void forget_reports(peer_volume& there, connection next) {
    drop_member(there.own, bit_of(there));
    // Also for a peer that was no member: its disk may be back.
    if (state_of(there).must_be_fenced && state_of(there.own).office.service == service::runs) {
        state_of(there.own).office.service = service::waits;
    }
    end_run(there);
    peer_volume_facts kept;
    kept.is_fenced = state_of(there).is_fenced;
    kept.must_be_fenced = state_of(there).must_be_fenced;
    state_of(there) = kept;
    state::peer_part now = there.state;
    now.connection = next;
    now.peer_role = there.peer.common.peer_role;
    now.peer_disk = disk::unknown;
    now.sync_paused_peer = false;
    set_state(there, now);
    look_again(there.peer.all);
}

} // namespace lockstep::replica::mesh

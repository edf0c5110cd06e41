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
    const volume_facts& own = *target.mesh;
    report said{.lineage = state::blank_lineage};
    said.roster = own.roster.id;
    said.to_you.roster_seen = own.own_roster_seen;
    said.is_witness = own.is_witness;
    if (target.has_disk() || relays_generation(target)) {
        said.lineage = own.lineage;
        said.voters = own.voters;
    }
    if (!target.has_disk()) {
        if (target.owner->reports_as_drbd_9 && !target.owner->is_mixed() &&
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
             target.owner->mesh->leader != &each->peer && !is_primary(*target.owner));
        said.marked |= each->bits().weight() != 0 && !are_kept ? bit_of(*each) : 0;
        said.source |= is_ready_for_writes(*each) ? bit_of(*each) : 0;
    }
    return said;
}

void update_own_report(volume& target) {
    const bool is_unsettled =
        target.has_disk() && (target.disk->superblock_dirty() || target.move != nullptr ||
                              (!follows(target) && is_written_to(target)));
    target.owner->mesh->polls |= is_unsettled;
    target.owner->mesh->is_due |=
        !std::exchange(target.mesh->told_is_current, !is_unsettled) && !is_unsettled;
    if (!is_unsettled) {
        target.mesh->told = own_report(target);
    }
}

bool can_send(machinery& all) {
    const bool has_room = all.memory.peer.available(buffer_pool::smallest);
    all.mesh->polls |= !has_room;
    return has_room;
}

static void send_report(peer_volume& there) {
    report said = there.own.mesh->told;
    said.to_you = {.roster_seen = there.mesh->roster_seen,
                   .run = there.mesh->run,
                   .end_position = there.mesh->end_position,
                   .replication =
                       static_cast<std::uint8_t>(state::with_pause(there.state.connection, false)),
                   .is_ready = there.mesh->step == step::ready,
                   .pauses = there.state.sync_paused_user || there.state.sync_paused_after,
                   .is_equal = is_equal(there),
                   .is_left_out = is_left_out(there),
                   .skips_sync = there.mesh->skips_sync,
                   .has_no_vote = there.has_no_vote,
                   .invalidates = there.mesh->invalidates,
                   .keeps_bitmap = there.mesh->keeps_bitmap,
                   .is_indirect = there.mesh->indirect.is_running};
    if (said == there.mesh->told || !can_send(there.peer.all)) {
        return;
    }
    there.mesh->skips_sync = false;
    there.peer.all.mesh->is_due |= there.peer.handshake.discard_my_data(); // that may end by this
    if (!there.mesh->told || has_disk(said) != has_disk(*there.mesh->told)) {
        there.peer.all.checkpoints.introduce(there);
    }
    if (!std::exchange(there.mesh->told, said)) {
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
    wire::node_report said{all.mesh->claim, all.mesh->backed, is_primary(all),
                           to.handshake.discard_my_data()};
    said.primary_path = path_to_primary(all);
    said.forwards = all.forwards();
    const auto tell = [&to, &said] {
        if (std::exchange(to.mesh->told, said) != said) {
            to.link.send(channel::data, wire::whole_resource, command::node_report, said);
        }
    };
    if (to.mesh->told && to.mesh->told->parts) {
        return;
    }
    tell();
    to.each_volume([](peer_volume& each) {
        if (each.own.mesh->told_is_current && each.peer.is_connected()) {
            send_report(each);
        }
    });
    // Last, since the reports may say why.
    if (to.mesh->parts_at != never &&
        !any_volume(all, [](const volume& each) { return !each.mesh->told_is_current; })) {
        said.parts = true;
        said.leaves_outdated = all.mesh->leader == &to && leaves_outdated(all);
        tell();
    }
}

void tell_of_removal(volume& target) {
    report said;
    said.is_gone = true;
    for (peer_volume* each : target.at) {
        if (target.owner->is_mixed()) {
            mixed::connect_anew(each->peer, "a volume was removed");
        } else if (each->peer.is_connected()) {
            each->peer.link.send(channel::data, target.number, command::replica_report, said);
        }
    }
}

void node_report_received(peer& from, const wire::node_report& said) {
    const wire::node_report before =
        std::exchange(from.mesh->heard, said).value_or(wire::node_report{});
    const state::role role =
        said.is_primary || said.forwards ? state::role::primary : state::role::secondary;
    from.common.peer_role = role;
    from.each_volume([role](peer_volume& each) {
        state::peer_part next = each.state;
        next.peer_role = role;
        each.mesh->is_ahead &= role == state::role::primary;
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
    peer* const leader = from.all.mesh->leader;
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
    if (said.is_gone || !there.peer.mesh->heard) {
        there.mesh->must_be_fenced &= !said.is_gone;
        forget_reports(there, connection::wf_report_params);
        return;
    }
    const bool is_invalidated =
        said.to_you.invalidates && !(there.mesh->heard && there.mesh->heard->to_you.invalidates);
    there.mesh->invalidates &= disk_of(said) != disk::inconsistent;
    if (const auto before = std::exchange(there.mesh->heard, said)) {
        carry_cache_forward(there.own, *before, said);
    } else {
        there.mesh->told.reset(); // it may not have had the volume then
    }
    there.mesh->may_skip_sync &= has_disk(said) && is_blank(said.lineage) && said.to_you.run == 0;
    there.mesh->report_owed_since = never;
    there.mesh->is_fenced = false;
    there.mesh->is_behind &= said.roster != 0;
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
    there.own.mesh->office.may_tell_in_step = true;
    look_again(there.peer.all);
}

void forget_reports(peer_volume& there, connection next) {
    drop_member(there.own, bit_of(there));
    // Also for a peer that was no member: its disk may be back.
    if (there.mesh->must_be_fenced && there.own.mesh->office.service == service::runs) {
        there.own.mesh->office.service = service::waits;
    }
    end_run(there);
    peer_volume_facts kept;
    kept.is_fenced = there.mesh->is_fenced;
    kept.must_be_fenced = there.mesh->must_be_fenced;
    *there.mesh = kept;
    state::peer_part now = there.state;
    now.connection = next;
    now.peer_role = there.peer.common.peer_role;
    now.peer_disk = disk::unknown;
    now.sync_paused_peer = false;
    set_state(there, now);
    look_again(there.peer.all);
}

} // namespace lockstep::replica::mesh

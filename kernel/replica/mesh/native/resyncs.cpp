#include "kernel/replica/mesh/native/resyncs.hpp"

#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/integrity/awaited_discards.hpp"
#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/indirect_resync.hpp"
#include "kernel/replica/mesh/native/leader.hpp"
#include "kernel/replica/mesh/native/reconciliation.hpp"

namespace lockstep::replica::mesh::native {
namespace {

const report& report_of(const peer_volume& peer_device) {
    return *state_of(peer_device).received;
}

connection replication_at(const peer_volume& peer_device) {
    return static_cast<connection>(report_of(peer_device).to_you.replication);
}

bool is_in_same_run(const peer_volume& peer_device) {
    return report_of(peer_device).to_you.run == exchange_of(peer_device).run_id;
}

bool is_ready_in(const peer_volume& peer_device, connection state) {
    return is_in_same_run(peer_device) && replication_at(peer_device) == state &&
           report_of(peer_device).to_you.is_ready;
}

// --- the target ---

bool can_be_source(const peer_volume& source) {
    const volume& device = source.own;
    const report& received = report_of(source);
    if (!device.has_disk() || !reports_up_to_date(received) || source.is_client ||
        is_disconnecting(source.peer)) {
        return false;
    }
    const bool has_data = device.has_disk(disk::outdated);
    if (is_member(device)) {
        return !has_data && (state_of(device).membership.in_step & bit_of(source)) != 0;
    }
    const bool is_out = is_left_out(device);
    if (received.roster != 0 ? !(is_out && has_same_vote(source.peer))
                             : is_out || is_overtaken(device, received)) {
        return false;
    }
    switch (kinship_of(received, state_of(device))) {
    case kinship::newer:
        return true;
    case kinship::same:
        return !has_data || received.roster != 0 || received.position > state_of(device).position ||
               (state_of(source).trust != report_trust::full &&
                device.state.disk == disk::outdated);
    case kinship::diverged:
        return !has_data || victim_of(source) == victim::self;
    default:
        return false;
    }
}

void choose_source(volume& device) {
    peer_volume* best = nullptr;
    each_neighbour(device, [&](peer_volume& each, const report& received) {
        if (can_be_source(each) && (best == nullptr || is_ahead(received, report_of(*best)) ||
                                    (is_our_leader(each.peer) && received.roster != 0))) {
            best = &each;
        }
    });
    // A resync between the two disks that a verify has compared clears the record of both.
    each_neighbour(device, [&](peer_volume& each, const report& received) {
        if (best != nullptr &&
            ((each.has_differences && !exchange_of(*best).is_chosen_source) ||
             exchange_of(each).is_chosen_source) &&
            can_be_source(each) && !is_ahead(report_of(*best), received)) {
            best = &each;
        }
    });
    if (peer_volume* const indirect = due_indirect_source(device);
        best == nullptr && indirect != nullptr) {
        best = indirect;
        state_of(*best).is_indirect = true;
    }
    if (best != nullptr) {
        exchange_of(*best).run_id = random_id(*device.owner);
        set_replication(*best, connection::starting_sync_t);
    }
}

// Blocks that differ from a third disk are fetched too, because this disk may have the bad copy.
bool mark_known_differences(peer_volume& source) {
    bool has_marked = false;
    for (const peer_volume* third : source.own.at) {
        if (third != &source && third->has_differences) {
            source.own.disk->share_marks(third->peer.id);
            has_marked = true;
        }
    }
    return has_marked;
}

void give_up_data(peer_volume& source) {
    volume& device = source.own;
    volume_state& own = state_of(device);
    const report& received = report_of(source);
    if (device.has_disk(disk::outdated) && kinship_of(received, own) == kinship::diverged &&
        !yields_without_changes(source)) {
        note_split_brain_solved(source, victim::self);
    }
    if (state_of(source).is_indirect) {
        drop_unused_generations(source);
    }
    bool keeps_writes = is_reconciliation(source);
    if (needs_full_sync(own, *device.owner->node_id, received)) {
        device.owner->log(log_level::notice, source,
                          "Writing the whole bitmap, full sync required");
        device.disk->mark_for_all(0, device.size_sectors);
        keeps_writes = false;
    }
    keeps_writes &= !mark_known_differences(source);
    set_disk(device, disk::inconsistent);
    if (keeps_writes) {
        own.reconciles_to = {received.lineage[0], received.position};
    }
    own.stored.invalidate();
    device.disk->store_bitmap(resuming(
        source, [](peer_volume& found, bool) { state_of(found).step = step::invalidated; }));
}

void prepare_target(peer_volume& source) {
    volume& device = source.own;
    const report& received = report_of(source);
    const peer_volume_state& known = state_of(source);
    if (!known.is_indirect && !can_be_source(source)) {
        end_run(source);
    } else if (known.step == step::begun && is_ready_in(source, connection::starting_sync_s)) {
        ask_handler(source, "before-resync-target", step::allowed);
    } else if (known.step == step::allowed && device.move == nullptr) {
        give_up_data(source);
    } else if (known.step == step::invalidated && state_of(device).stored.is_current() &&
               has_size(device, received.size_sectors)) {
        // An indirect target keeps its generation, unless that would start another full sync.
        if (known.is_indirect ? needs_full_sync(state_of(device), *device.owner->node_id, received)
                              : !is_member(device)) {
            adopt_lineage(device, received);
        }
        // Only this source knows what an indirect resync has copied.
        exchange_of(source).is_chosen_source |= known.is_indirect;
        take_block_of_data(device, received.block_bytes);
        set_replication(source, connection::wf_bitmap_t);
    }
}

void finish_target(peer_volume& source) {
    volume& device = source.own;
    volume_state& own = state_of(device);
    const report& received = report_of(source);
    if (!is_ready_in(source, connection::sync_source) || received.roster != own.membership.id ||
        node_of(device).fencing.has_stale_handler()) {
        return;
    }
    if (!is_member(device)) {
        adopt_lineage(device, received);
        own.position = received.position;
    } else if (own.position < received.to_you.end_position) {
        schedule_of(device).poll();
        return;
    }
    source.peer.resync.log_end(source);
    for (peer_volume* each : device.at) {
        each->has_differences = false; // a third disk keeps its own record of them
    }
    exchange_of(source).is_chosen_source = false;
    set_disk(device, disk::up_to_date);
    end_run(source);
    call_after_resync(source);
}

void finish_indirect_target(peer_volume& source) {
    if (!is_ready_in(source, connection::sync_source)) {
        return;
    }
    source.peer.resync.log_end(source);
    const bool is_consistent = finish_indirect_pass(source);
    end_run(source);
    if (is_consistent) {
        call_after_resync(source);
    }
}

void drive_target(peer_volume& source) {
    const connection now = source.state.connection;
    peer_volume_state& known = state_of(source);
    if ((is_in_same_run(source) && replication_at(source) == connection::connected) ||
        !has_disk(report_of(source)) || (known.is_indirect && !can_be_indirect_source(source))) {
        end_run(source);
    } else if (now == connection::starting_sync_t) {
        prepare_target(source);
    } else if (now == connection::wf_sync_uuid && known.step == step::begun) {
        start_fetching(source);
    } else if (is_sync_target(now) && source.run.finishing) {
        known.step = step::ready;
        known.is_indirect ? finish_indirect_target(source) : finish_target(source);
    }
}

// --- the source ---

bool gets_all_writes(const peer_volume& target) {
    const wire::roster& set = state_of(target.own).membership;
    if (!is_member(target.own)) {
        return report_of(target).roster == 0;
    }
    if (report_of(target).roster != set.id || (set.in_step & own_bit(target.own)) == 0 ||
        state_of(target.own).overtaken) {
        return false;
    }
    schedule_of(target).poll();
    return !node_of(target).open_writes.is_lacked_by(target);
}

void drive_source(peer_volume& target) {
    const volume& device = target.own;
    peer_volume_state& known = state_of(target);
    if (!is_in_same_run(target) || replication_at(target) == connection::connected ||
        !device.has_disk(disk::up_to_date) || (known.is_indirect && !is_written_by_third(target))) {
        if (is_sync_source(target.state.connection) && is_complete(report_of(target))) {
            target.peer.resync.log_end(target);
            target.has_differences = false;
        }
        end_run(target);
    } else if (target.state.connection == connection::starting_sync_s) {
        if (replication_at(target) == connection::wf_bitmap_t &&
            state_of(device).stored.is_current() &&
            (known.is_indirect || gets_all_writes(target))) {
            set_replication(target, connection::wf_bitmap_s);
            target.peer.exchange.start_sending(target);
        }
    } else if (is_ready_in(target, connection::sync_target) && known.step != step::ready) {
        known.step = step::ready;
        exchange_of(target).end_position =
            known.is_indirect ? end_of_indirect_pass(target) : state_of(device).position;
    }
}

void consider_request(peer_volume& target) {
    const volume& device = target.own;
    const bool is_free = device.has_disk(disk::up_to_date) && !device.resizing &&
                         !is_target(device) && !state_of(device).overtaken &&
                         !awaits_discard(target);
    if (is_free && replication_at(target) == connection::starting_sync_t &&
        !is_in_same_run(target) && device.disk->keeps_bitmap(target.peer.id)) {
        exchange_of(target).run_id = report_of(target).to_you.run;
        state_of(target).is_indirect = report_of(target).to_you.is_indirect;
        set_replication(target, connection::starting_sync_s);
        ask_handler(target, "before-resync-source", step::ready);
    }
}

} // namespace

bool is_ready_for_writes(const peer_volume& source) {
    return is_target(source) && source.state.connection != connection::starting_sync_t &&
           !state_of(source).is_indirect;
}

void drive_resyncs(volume& device) {
    each_neighbour(device, [](peer_volume& each, const report&) {
        if (is_target(each)) {
            drive_target(each);
        } else if (is_source(each)) {
            drive_source(each);
        } else if (each.state.connection == connection::connected) {
            consider_request(each);
        }
    });
    const bool is_busy = any_neighbour(device, [](const peer_volume& each, const report&) {
        return each.state.connection > connection::connected;
    });
    if (!is_busy && recover_from_reconciliation(device) && state_of(device).stored.is_current() &&
        !defers_resync(device)) {
        choose_source(device);
    }
}

void end_runs_beside_replica_set(volume& device) {
    const wire::roster& set = state_of(device).membership;
    for (peer_volume* each : device.at) {
        const node_mask partners = is_source(*each) ? set.recipients : set.in_step;
        if (each->state.connection != connection::starting_sync_s &&
            (partners & bit_of(*each)) == 0) {
            end_run(*each);
        }
    }
}

} // namespace lockstep::replica::mesh::native

#include "kernel/replica/mesh/resyncs.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/mesh/indirect_resync.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/reconciliation.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/split_brain.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

connection replication_at(const peer_volume& there) {
    return static_cast<connection>(state_of(there).heard->to_you.replication);
}

bool is_source(const peer_volume& there) {
    const connection now = there.state.connection;
    return now == connection::starting_sync_s || now == connection::wf_bitmap_s ||
           is_sync_source(now);
}

bool is_in_same_run(const peer_volume& there) {
    return state_of(there).heard->to_you.run == state_of(there).run;
}

bool is_ready_in(const peer_volume& there, connection state) {
    return is_in_same_run(there) && replication_at(there) == state &&
           state_of(there).heard->to_you.is_ready;
}

bool can_be_source(const peer_volume& there) {
    const volume& target = there.own;
    const report& said = *state_of(there).heard;
    if (!target.has_disk() || disk_of(said) != disk::up_to_date || there.is_client ||
        state_of(there.peer).parts_at != never) {
        return false;
    }
    const bool has_data = target.has_disk(disk::outdated);
    if (follows(target)) {
        return !has_data && (state_of(target).roster.in_step & bit_of(there)) != 0;
    }
    const bool is_out = is_left_out(target);
    if (said.roster != 0 ? !(is_out && backs_same(there.peer))
                         : is_out || is_overtaken(target, said)) {
        return false;
    }
    switch (kinship_of(said, state_of(target))) {
    case kinship::newer:
        return true;
    case kinship::same:
        return !has_data || said.roster != 0 || said.position > state_of(target).position ||
               (state_of(there).cannot_vouch && target.state.disk == disk::outdated);
    case kinship::diverged:
        return !has_data || victim_of(there) == victim::self;
    default:
        return false;
    }
}

void choose_source(volume& target) {
    peer_volume* best = nullptr;
    const peer* const leader = node_of(*target.owner).leader;
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        if (can_be_source(there) && (best == nullptr || is_ahead(said, *state_of(*best).heard) ||
                                     (&there.peer == leader && said.roster != 0))) {
            best = &there;
        }
    });
    // A resync between the two disks that a verify has compared clears the record of both.
    each_neighbour(target, [&](peer_volume& there, const report& said) {
        if (best != nullptr &&
            ((there.has_differences && !state_of(*best).is_chosen_source) ||
             state_of(there).is_chosen_source) &&
            can_be_source(there) && !is_ahead(*state_of(*best).heard, said)) {
            best = &there;
        }
    });
    if (peer_volume* const indirect = due_indirect_source(target);
        best == nullptr && indirect != nullptr) {
        best = indirect;
        state_of(*best).indirect.is_running = true;
    }
    if (best != nullptr) {
        state_of(*best).run = random_id(*target.owner);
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

void give_up_data(peer_volume& there) {
    volume& target = there.own;
    const report& said = *state_of(there).heard;
    if (target.has_disk(disk::outdated) &&
        kinship_of(said, state_of(target)) == kinship::diverged && !yields_without_changes(there)) {
        note_split_brain_solved(there, victim::self);
    }
    if (state_of(there).indirect.is_running) {
        drop_unused_generations(there);
    }
    bool keeps_writes = is_reconciliation(there);
    if (needs_full_sync(state_of(target), *target.owner->node_id, said)) {
        target.owner->log(log_level::notice, there, "Writing the whole bitmap, full sync required");
        target.disk->mark_for_all(0, target.size_sectors);
        keeps_writes = false;
    }
    keeps_writes &= !mark_known_differences(there);
    set_disk(target, disk::inconsistent);
    if (keeps_writes) {
        state_of(target).reconciles_to = {said.lineage[0], said.position};
    }
    state_of(target).told_is_current = false;
    target.disk->store_bitmap(resuming(
        there, [](peer_volume& found, bool) { state_of(found).step = step::invalidated; }));
}

void prepare_target(peer_volume& there) {
    volume& target = there.own;
    const report& said = *state_of(there).heard;
    const bool is_indirect = state_of(there).indirect.is_running;
    if (!is_indirect && !can_be_source(there)) {
        end_run(there);
    } else if (state_of(there).step == step::begun &&
               is_ready_in(there, connection::starting_sync_s)) {
        ask_handler(there, "before-resync-target", step::allowed);
    } else if (state_of(there).step == step::allowed && target.move == nullptr) {
        give_up_data(there);
    } else if (state_of(there).step == step::invalidated && state_of(target).told_is_current &&
               has_size(target, said.size_sectors)) {
        // An indirect target keeps its generation, unless that would start another full sync.
        if (is_indirect ? needs_full_sync(state_of(target), *target.owner->node_id, said)
                        : !follows(target)) {
            adopt_lineage(target, said);
        }
        // Only this source knows what an indirect resync has copied.
        state_of(there).is_chosen_source |= is_indirect;
        take_block_of_data(target, said.block_bytes);
        set_replication(there, connection::wf_bitmap_t);
    }
}

void finish_target(peer_volume& there) {
    volume& target = there.own;
    const report& said = *state_of(there).heard;
    if (!is_ready_in(there, connection::sync_source) || said.roster != state_of(target).roster.id ||
        has_stale_handler(*target.owner)) {
        return;
    }
    if (!follows(target)) {
        adopt_lineage(target, said);
        state_of(target).position = said.position;
    } else if (state_of(target).position < said.to_you.end_position) {
        node_of(*target.owner).polls = true;
        return;
    }
    there.peer.resync.log_end(there);
    for (peer_volume* each : target.at) {
        each->has_differences = false; // a third disk keeps its own record of them
    }
    state_of(there).is_chosen_source = false;
    set_disk(target, disk::up_to_date);
    end_run(there);
    call_after_resync(there);
}

void finish_indirect_target(peer_volume& there) {
    if (!is_ready_in(there, connection::sync_source)) {
        return;
    }
    there.peer.resync.log_end(there);
    const bool is_consistent = finish_indirect_pass(there);
    end_run(there);
    if (is_consistent) {
        call_after_resync(there);
    }
}

void drive_target(peer_volume& there) {
    const connection now = there.state.connection;
    const bool is_indirect = state_of(there).indirect.is_running;
    if ((is_in_same_run(there) && replication_at(there) == connection::connected) ||
        !has_disk(*state_of(there).heard) || (is_indirect && !can_be_indirect_source(there))) {
        end_run(there);
    } else if (now == connection::starting_sync_t) {
        prepare_target(there);
    } else if (now == connection::wf_sync_uuid && state_of(there).step == step::begun) {
        start_fetching(there);
    } else if (is_sync_target(now) && there.run.finishing) {
        state_of(there).step = step::ready;
        is_indirect ? finish_indirect_target(there) : finish_target(there);
    }
}

bool gets_all_writes(const peer_volume& there) {
    const wire::roster& roster = state_of(there.own).roster;
    if (!follows(there.own)) {
        return state_of(there).heard->roster == 0;
    }
    if (state_of(there).heard->roster != roster.id || (roster.in_step & own_bit(there.own)) == 0) {
        return false;
    }
    node_of(there.peer.all).polls = true;
    return !lacks_open_write(there);
}

void drive_source(peer_volume& there) {
    volume& target = there.own;
    const bool is_indirect = state_of(there).indirect.is_running;
    if (!is_in_same_run(there) || replication_at(there) == connection::connected ||
        !target.has_disk(disk::up_to_date) || (is_indirect && !is_written_by_third(there))) {
        if (is_sync_source(there.state.connection) && is_complete(*state_of(there).heard)) {
            there.peer.resync.log_end(there);
            there.has_differences = false;
        }
        end_run(there);
    } else if (there.state.connection == connection::starting_sync_s) {
        if (replication_at(there) == connection::wf_bitmap_t && state_of(target).told_is_current &&
            (is_indirect || gets_all_writes(there))) {
            set_replication(there, connection::wf_bitmap_s);
            there.peer.exchange.start_sending(there);
        }
    } else if (is_ready_in(there, connection::sync_target) && state_of(there).step != step::ready) {
        state_of(there).step = step::ready;
        state_of(there).end_position =
            is_indirect ? end_of_indirect_pass(there) : state_of(target).position;
    }
}

void consider_request(peer_volume& there) {
    const volume& target = there.own;
    const bool is_free =
        target.has_disk(disk::up_to_date) && !target.resizing &&
        std::ranges::none_of(target.at, [](const peer_volume* each) { return is_target(*each); });
    if (is_free && replication_at(there) == connection::starting_sync_t && !is_in_same_run(there) &&
        target.disk->keeps_bitmap(there.peer.id)) {
        state_of(there).run = state_of(there).heard->to_you.run;
        state_of(there).indirect.is_running = state_of(there).heard->to_you.is_indirect;
        set_replication(there, connection::starting_sync_s);
        ask_handler(there, "before-resync-source", step::ready);
    }
}

} // namespace

bool is_target(const peer_volume& there) {
    return is_syncing(there.state.connection) && !is_source(there);
}

bool is_ready_for_writes(const peer_volume& there) {
    return is_target(there) && there.state.connection != connection::starting_sync_t &&
           !state_of(there).indirect.is_running;
}

void drive_resyncs(volume& target) {
    each_neighbour(target, [](peer_volume& there, const report&) {
        if (is_target(there)) {
            drive_target(there);
        } else if (is_source(there)) {
            drive_source(there);
        } else if (there.state.connection == connection::connected) {
            consider_request(there);
        }
    });
    const bool is_busy = any_neighbour(target, [](const peer_volume& there, const report&) {
        return there.state.connection > connection::connected;
    });
    if (!is_busy && recover_from_reconciliation(target) && state_of(target).told_is_current &&
        !defers_resync(target)) {
        choose_source(target);
    }
}

void end_run(peer_volume& there) {
    if (there.state.connection <= connection::connected) {
        return;
    }
    state_of(there).indirect.is_running = false;
    const bool has_copied = is_resync_running(there.state.connection);
    set_replication(there, connection::connected);
    there.peer.resync.abandon(there);
    there.peer.verify.link_lost(there);
    if (has_copied && there.own.has_disk()) {
        there.own.disk->store_bitmap([](bool) {});
    }
}

void end_runs(volume& target) {
    for (peer_volume* each : target.at) {
        end_run(*each);
    }
}

void end_runs_beside_roster(volume& target) {
    const wire::roster& roster = state_of(target).roster;
    for (peer_volume* each : target.at) {
        const node_mask partners = is_source(*each) ? roster.recipients : roster.in_step;
        if (each->state.connection != connection::starting_sync_s &&
            (partners & bit_of(*each)) == 0) {
            end_run(*each);
        }
    }
}

// The PING first: no answer of an earlier run is on its way after it.
void ask_handler(peer_volume& there, const char* name, step next) {
    there.peer.keepalive.ping(resuming(there, [name, next](peer_volume& pinged, bool) {
        pinged.peer.all.helpers.call_for_peer(
            name, pinged, resuming(pinged, [name, next](peer_volume& found, int code) {
                if (handler_allows_resync(code, is_source(found))) {
                    state_of(found).step = next;
                } else {
                    part(found.peer, fmt::format("{} handler returned {}", name, code),
                         parting::refused);
                }
            }));
    }));
}

void start_fetching(peer_volume& there) {
    there.own.disk->share_marks(there.peer.id);
    there.own.disk->store_bitmap(resuming(there, [](peer_volume& found, bool) {
        set_replication(found, connection::sync_target);
        found.peer.resync.started(found);
        found.peer.resync.tick(found);
    }));
}

// It may remove a snapshot, which is needed until the disk says that it is good.
void call_after_resync(peer_volume& there) {
    node_of(there.peer.all).commands.emplace_back([&other = there.peer, number = there.number] {
        peer_volume* const found = other.find(number);
        if (found != nullptr && !state_of(found->own).told_is_current) {
            return false;
        }
        if (found != nullptr && found->own.has_disk(disk::outdated)) {
            other.all.helpers.call_for_peer("after-resync-target", *found, {});
        }
        return true;
    });
}

} // namespace lockstep::replica::mesh

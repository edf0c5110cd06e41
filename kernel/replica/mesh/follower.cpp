#include "kernel/replica/mesh/follower.hpp"

#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

bool is_newer(const state::lineage& line, const wire::roster& than) {
    return state::kinship_of({line, {}}, {than.lineage, {}}) == kinship::newer;
}

static bool fits(const volume& target, const wire::roster& offered) {
    const node_mask self = own_bit(target);
    if ((offered.members() & self) == 0 || is_newer(state_of(target).lineage, offered)) {
        return false;
    }
    if ((offered.witnesses & self) != 0) {
        return state_of(target).is_witness;
    }
    if (follows(target)) {
        return true;
    }
    if (!target.has_disk() || is_written_to(target)) {
        return false;
    }
    if ((offered.in_step & self) != 0) {
        return target.has_disk(disk::outdated) && have_same_content(state_of(target), offered);
    }
    return std::ranges::any_of(target.at,
                               [](const peer_volume* each) { return is_ready_for_writes(*each); });
}

void take_roster(volume& target, const wire::roster& offered) {
    look_again(*target.owner);
    if (!fits(target, offered)) {
        leave_roster(target);
        return;
    }
    state_of(target).roster = offered;
    state_of(target).lineage = offered.lineage;
    state_of(target).voters = offered.voters;
    state_of(target).position = offered.position;
    for (peer_volume* each : target.at) {
        state_of(*each).is_ahead = false;
        // If only the link to the Primary fails, a consistent copy is worth more than a partial
        // one.
        state_of(*each).indirect.keeps_data = true;
    }
    doubt_recipients(target);

    if ((offered.in_step & own_bit(target)) != 0) {
        state_of(target).was_in_step = true;
        set_disk(target, disk::up_to_date);
    }
    end_runs_beside_roster(target);
}

void roster_received(peer_volume& from, const wire::roster& offered) {
    state_of(from).roster_seen = offered.id;
    if (node_of(from.peer.all).leader == &from.peer) {
        const node_mask self = own_bit(from.own);
        const bool was_dropped =
            (state_of(from.own).roster.in_step & ~offered.recipients & self) != 0;
        state_of(from).is_ahead |=
            was_dropped && from.peer.net.on_congestion == options::on_congestion::pull_ahead;
        take_roster(from.own, offered);
    }
    look_again(from.peer.all);
}

// The activity log stops counting for a disk that leaves. Peers may still miss what it has written.
static void mark_own_open_writes(volume& target) {
    const auto& stream = node_of(*target.owner).stream;
    for (app_request* each = stream.front(); each != nullptr && target.has_disk();
         each = stream.after(*each)) {
        if (each->target == &target && each->local != local_part::none) {
            target.disk->mark_for_all(each->sector, each->sectors());
        }
    }
}

void leave_roster(volume& target) {
    if (!follows(target)) {
        return;
    }
    give_up_open_writes(target);
    mark_own_open_writes(target);
    state_of(target).roster = {};
    state_of(target).told_is_current = false;
    end_runs(target);
    look_again(*target.owner);
}

void note_stream_broken(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (trails(*each)) {
            state_of(*each).position = state::as_trailing(state_of(*each).position);
        }
    }
}

void clear_marks_in_step(volume& target) {
    const node_mask in_step = state_of(target).roster.in_step;
    for (peer_volume* each : target.at) {
        if ((in_step & own_bit(target)) != 0 && (in_step & bit_of(*each)) != 0) {
            clear_marks(*each);
        }
    }
}

void in_step_received(peer_volume& from, const wire::in_step_notice& said) {
    if (said.roster == state_of(from.own).roster.id) {
        clear_marks_in_step(from.own);
    }
}

} // namespace lockstep::replica::mesh

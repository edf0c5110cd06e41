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
    if ((offered.members() & self) == 0 || is_newer(target.mesh->lineage, offered)) {
        return false;
    }
    if ((offered.witnesses & self) != 0) {
        return target.mesh->is_witness;
    }
    if (follows(target)) {
        return true;
    }
    if (!target.has_disk() || is_written_to(target)) {
        return false;
    }
    if ((offered.in_step & self) != 0) {
        return target.has_disk(disk::outdated) && have_same_content(*target.mesh, offered);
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
    target.mesh->roster = offered;
    target.mesh->lineage = offered.lineage;
    target.mesh->voters = offered.voters;
    target.mesh->position = offered.position;
    for (peer_volume* each : target.at) {
        each->mesh->is_ahead = false;
        // If only the link to the Primary fails, a consistent copy is worth more than a partial
        // one.
        each->mesh->indirect.keeps_data = true;
    }
    doubt_recipients(target);

    if ((offered.in_step & own_bit(target)) != 0) {
        target.mesh->was_in_step = true;
        set_disk(target, disk::up_to_date);
    }
    end_runs_beside_roster(target);
}

void roster_received(peer_volume& from, const wire::roster& offered) {
    from.mesh->roster_seen = offered.id;
    if (from.peer.all.mesh->leader == &from.peer) {
        const node_mask self = own_bit(from.own);
        const bool was_dropped = (from.own.mesh->roster.in_step & ~offered.recipients & self) != 0;
        from.mesh->is_ahead |=
            was_dropped && from.peer.net.on_congestion == options::on_congestion::pull_ahead;
        take_roster(from.own, offered);
    }
    look_again(from.peer.all);
}

// The activity log stops counting for a disk that leaves. Peers may still miss what it has written.
static void mark_own_open_writes(volume& target) {
    const auto& stream = target.owner->mesh->stream;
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
    target.mesh->roster = {};
    target.mesh->told_is_current = false;
    end_runs(target);
    look_again(*target.owner);
}

void note_stream_broken(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (trails(*each)) {
            each->mesh->position = state::as_trailing(each->mesh->position);
        }
    }
}

void clear_marks_in_step(volume& target) {
    const node_mask in_step = target.mesh->roster.in_step;
    for (peer_volume* each : target.at) {
        if ((in_step & own_bit(target)) != 0 && (in_step & bit_of(*each)) != 0) {
            clear_marks(*each);
        }
    }
}

void in_step_received(peer_volume& from, const wire::in_step_notice& said) {
    if (said.roster == from.own.mesh->roster.id) {
        clear_marks_in_step(from.own);
    }
}

} // namespace lockstep::replica::mesh

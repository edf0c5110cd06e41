#include "kernel/replica/mesh/mesh.hpp"

#include <fmt/format.h>

#include "kernel/replica/machinery/state_log.hpp"
#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarded_io.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/invariants.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/membership.hpp"
#include "kernel/replica/mesh/overdue_reports.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/reported_state.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/resize.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/second_primary.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/split_brain.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/verifies.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

node::node(machinery& resource)
    : control_plane({rules_for_writes(), rules_for_reads(), rules_for_secondary(),
                     rules_for_disks(), rules_for_links(), rules_for_states(), rules_for_syncs(),
                     rules_for_scrubs(), rules_for_commands()}),
      all(resource), alarm(all.clock, [this] { is_due = true; }),
      granted_until(all.peers.front()->lease.granted_until()),
      open_pool(2 * all.memory.application_requests_max, all.memory.filling) {}

static outcome as_refusal(const result<>& judged) {
    return judged ? outcome{} : refused(code_invalid, judged.error().what, judged.error().remedy);
}

outcome check_options(const options::net_options& net, options::topology in) {
    return as_refusal(options::check_topology(in, net));
}

outcome check_options(const options::disk_options& options, options::topology in) {
    if (options.fencing != options::fencing::dont_care) {
        return refused(code_invalid,
                       "fencing as an option of the disk is possible for a pair only, not with "
                       "more hosts or with quorum",
                       "give it to net-options");
    }
    return as_refusal(options::check_topology(in, options));
}

void drive_commands(machinery& all) {
    for (auto& waiting : std::exchange(node_of(all).commands, {})) {
        if (!waiting()) {
            node_of(all).commands.push_back(std::move(waiting));
        }
    }
}

static void look(machinery& all) {
    choose_leader(all);
    for (auto& [number, each] : all.volumes) {
        drop_overdue_peers(*each);
        judge_standing(*each);
        follow_size(*each);
        drive_resyncs(*each);
        drive_verifies(*each);
        admit_without_primary(*each);
        update_records(*each);
        update_own_report(*each);
        lead(*each);
        each_neighbour(*each, [](peer_volume& there, const report& said) {
            state::peer_part next = there.state;
            next.peer_disk = peer_disk_of(there, said);
            set_state(there, next);
        });
        judge_quorum(*each);
    }
    drive_fencing(all);
    drive_second_primary(all);
    // What was concluded is looked at again before anything is said, or done for the application.
    if (node_of(all).is_due) {
        return;
    }
    for (auto& [number, each] : all.volumes) {
        grow_to_configured_size(*each);
    }
    drive_candidacy(all);
    drive_commands(all);
    for (peer* each : all.peers) {
        drive_parting(*each);
    }
    for (peer* each : all.peers) {
        if (!node_of(all).is_due) {
            send_reports(*each);
        }
    }
    if (!node_of(all).is_due) {
        decide_service(all);
        for (auto& [number, each] : all.volumes) {
            send_grants(*each);
        }
    }
}

bool node::acts_as_primary() const {
    return is_primary(all) || forwarding.is_primary;
}

void node::describe(resource_status& status) const {
    mesh::describe(all, status);
}

const char* node::broken_invariant() const {
    return mesh::broken_invariant(all);
}

bool node::begin_round(bool is_first_round) {
    const bool looks = node_of(all).is_due || (node_of(all).polls && is_first_round);
    if (looks) {
        const bool has_changed = node_of(all).is_due;
        node_of(all).is_due = node_of(all).polls = false;
        is_mixed(all) ? mixed::look(all) : look(all);
        if (const char* const broken = broken_role_invariant(all)) {
            check_failed(broken, __FILE__, __LINE__);
        }
        if (all.reports_as_drbd_9 && has_changed) {
            all.world.changed(); // reported_state() depends on more than the states
        }
    }
    acknowledge_stream(all);
    retry_held_reads(all);
    return looks || node_of(all).is_due;
}

bool node::end_round() {
    if (!node_of(all).forwarding.is_idle()) {
        drive_forwarding(all);
    }
    if (!node_of(all).forwarded.empty()) {
        drive_forwarded(all);
    }
    return is_due;
}

static void note_disk_lost(volume& target) {
    take_back_records(target);
    drop_member(target, own_bit(target));
    leave_roster(target);
    end_runs(target);
    state_of(target).lineage = state::blank_lineage;
    state_of(target).bases = {};
    state_of(target).voters = {};
    state_of(target).left_outdated = 0;
    state_of(target).was_in_step = false;
    state_of(target).resync_not_before = state_of(target).resync_delay = 0;
}

void set_disk(volume& target, disk next) {
    machinery& all = *target.owner;
    state_of(target).reconciles_to.reset();
    const disk before = std::exchange(target.state.disk, next);
    if (before == next) {
        return;
    }
    all.log(log_level::info, target,
            fmt::format("disk( {} -> {} )", state::name(before), state::name(next)));
    for (peer_volume* each : target.at) {
        state_of(*each).is_ahead &= next == disk::consistent || next == disk::outdated;
    }
    if (next < disk::inconsistent) {
        note_disk_lost(target);
    } else if (before < disk::inconsistent && is_mixed(all)) {
        mixed::disk_attached(target);
    }
    all.defer([&all, number = target.number, next] {
        if (volume* const found = all.find(number); found != nullptr && next == disk::failed) {
            all.disks.disk_failed(*found);
        } else if (next == disk::diskless) {
            all.world.release_disk(number);
        }
        all.order.look();
    });
    look_again(all);
    all.world.changed();
}

void set_state(peer_volume& there, state::peer_part next) {
    machinery& all = there.peer.all;
    next.connection = state::with_pause(
        next.connection, next.sync_paused_after || next.sync_paused_peer || next.sync_paused_user);
    if (next == there.state) {
        return;
    }
    const state::volume_state before = there.whole_state();
    there.state = next;
    log_change(there, before, there.whole_state());
    there.peer.resync.at_change(there, before, there.whole_state());
    there.peer.verify.at_change(there, before, there.whole_state());
    all.defer([&all] { all.order.look(); });
    look_again(all);
    all.world.changed();
}

void set_replication(peer_volume& there, connection next) {
    state::peer_part wanted = there.state;
    wanted.connection = next;
    state_of(there).step = step::begun;
    set_state(there, wanted);
}

void set_common(machinery& all, const state::own_part& next) {
    const state::own_part before = std::exchange(all.common, next);
    if (before == next) {
        return;
    }
    for (auto& [number, each] : all.volumes) {
        const disk own = each->state.disk;
        each->state = next;
        each->state.disk = own;
    }
    if (before.role != next.role && !forwards(all)) {
        all.log(log_level::info,
                fmt::format("role( {} -> {} )", state::name(before.role), state::name(next.role)));
        all.world.role_changed(next.role);
    }
    all.writes.thawed();
    look_again(all);
    all.world.changed();
}

} // namespace lockstep::replica::mesh

#include "kernel/replica/mesh/mesh.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/membership.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/split_brain.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/verifies.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

resource_facts::resource_facts(machinery& all)
    : alarm(all.clock, [this] { is_due = true; }), granted_until(all.peer.lease.granted_until()),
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

static outcome may_begin(const volume& target) {
    const machinery& all = *target.owner;
    const bool is_changing = (target.disk != nullptr && !target.has_disk()) ||
                             target.move != nullptr || target.resizing || target.removing ||
                             target.leaving;
    if (is_changing || all.commands.waiting() || all.demoting() || all.promotions > 0) {
        return refused(code_invalid, "another command is under way", "try again when it has ended");
    }
    if (is_primary(all) && (all.common.suspended() || !target.has_disk(disk::up_to_date))) {
        return refused(code_invalid,
                       "the change needs a reconnect, and this Primary depends on its peer",
                       "demote it, or wait until it runs on a disk of its own that is UpToDate");
    }
    const bool peer_is_fenced =
        !all.peer.link.up && target.at_peer.state.peer_disk <= disk::outdated;
    if (is_primary(all) && target.options.fencing != options::fencing::dont_care &&
        !peer_is_fenced) {
        return refused(code_invalid,
                       "the change needs a reconnect, and this Primary would fence its peer",
                       "demote it first");
    }
    if (target.disk == nullptr) {
        return {};
    }
    if (target.disk->stored_form().is_v09() && all.peer.node_ids &&
        (nodes_with_bitmaps(target) & ~bit_of(target.at_peer)) != 0) {
        return refused(code_invalid, "the disk's bitmap belongs to a node with another node-id",
                       "take the resource down and up");
    }
    options::disk_options kept = target.options;
    kept.fencing = options::fencing::dont_care;
    return target.disk->stored_form().is_v09()
               ? check_options(kept)
               : refused(code_invalid, needs_v09().what, needs_v09().remedy);
}

outcome begin(machinery& all) {
    if (all.mesh) {
        return {};
    }
    if (!all.node_id) {
        return refused(code_invalid, "more than two hosts, and quorum, need node-ids",
                       "give each host a node-id, and take the resource down and up");
    }
    outcome verdict = all.peer.has_net ? check_options(all.peer.net) : outcome{};
    for (const auto& [number, each] : all.volumes) {
        verdict = verdict.ok ? may_begin(*each) : verdict;
    }
    if (!verdict.ok) {
        return verdict;
    }
    if (all.peer.link.up) {
        all.peer.drop_link(connection::network_failure, "the pair becomes a mesh");
        all.run_deferred();
    }
    all.mesh = std::make_unique<resource_facts>(all);
    all.world.keep_note({});
    if (is_primary(all)) {
        all.mesh->claim = all.mesh->backed = random_id(all);
    }
    for (auto& [number, each] : all.volumes) {
        each->at_peer.state.peer_disk = disk::unknown;
        each->options.fencing = options::fencing::dont_care; // the connections have it

        if (each->disk != nullptr) {
            take_over_from_pair(*each);
        }
    }
    return {};
}

void drive_commands(machinery& all) {
    for (auto& waiting : std::exchange(all.mesh->commands, {})) {
        if (!waiting()) {
            all.mesh->commands.push_back(std::move(waiting));
        }
    }
}

static void look(machinery& all) {
    choose_leader(all);
    for (auto& [number, each] : all.volumes) {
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
    // What was concluded is looked at again before anything is said, or done for the application.
    if (all.mesh->is_due) {
        return;
    }
    drive_candidacy(all);
    drive_commands(all);
    for (peer* each : all.peers) {
        drive_parting(*each);
    }
    for (peer* each : all.peers) {
        if (!all.mesh->is_due) {
            send_reports(*each);
        }
    }
    if (!all.mesh->is_due) {
        decide_service(all);
    }
}

bool settle(machinery& all, bool is_first_round) {
    const bool looks = all.mesh->is_due || (all.mesh->polls && is_first_round);
    if (looks) {
        all.mesh->is_due = all.mesh->polls = false;
        all.is_mixed() ? mixed::look(all) : look(all);
    }
    acknowledge_stream(all);
    retry_held_reads(all);
    return looks || all.mesh->is_due;
}

static void note_disk_lost(volume& target) {
    take_back_records(target);
    drop_member(target, own_bit(target));
    leave_roster(target);
    end_runs(target);
    target.mesh.lineage = state::blank_lineage;
    target.mesh.bases = {};
    target.mesh.voters = {};
    target.mesh.left_outdated = 0;
    target.mesh.was_in_step = false;
    target.mesh.resync_not_before = target.mesh.resync_delay = 0;
}

void set_disk(volume& target, disk next) {
    machinery& all = *target.owner;
    target.mesh.reconciles_to.reset();
    const disk before = std::exchange(target.state.disk, next);
    if (before == next) {
        return;
    }
    all.log(log_level::info, target,
            fmt::format("disk( {} -> {} )", state::name(before), state::name(next)));
    if (next < disk::inconsistent) {
        note_disk_lost(target);
    } else if (before < disk::inconsistent && all.is_mixed()) {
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
    all.states.log_change(there, before, there.whole_state());
    there.peer.resync.at_change(there, before, there.whole_state());
    there.peer.verify.at_change(there, before, there.whole_state());
    all.defer([&all] { all.order.look(); });
    look_again(all);
    all.world.changed();
}

void set_replication(peer_volume& there, connection next) {
    state::peer_part wanted = there.state;
    wanted.connection = next;
    there.mesh.step = step::begun;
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
    if (before.role != next.role) {
        all.log(log_level::info,
                fmt::format("role( {} -> {} )", state::name(before.role), state::name(next.role)));
        all.world.role_changed(next.role);
    }
    all.writes.thawed();
    look_again(all);
    all.world.changed();
}

} // namespace lockstep::replica::mesh

#include "kernel/replica/mesh/native/follower.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/resyncs.hpp"

namespace lockstep::replica::mesh::native {

static bool fits(const volume& device, const wire::roster& offered) {
    const node_mask self = own_bit(device);
    if ((offered.members() & self) == 0 || is_newer(state_of(device).lineage, offered)) {
        return false;
    }
    if ((offered.witnesses & self) != 0) {
        return state_of(device).is_tie_breaker;
    }
    if (is_member(device)) {
        return true;
    }
    if (!device.has_disk() || is_written_to(device)) {
        return false;
    }
    if ((offered.in_step & self) != 0) {
        return device.has_disk(disk::outdated) && have_same_content(state_of(device), offered);
    }
    return std::ranges::any_of(device.at,
                               [](const peer_volume* each) { return is_ready_for_writes(*each); });
}

static void join(volume& device, const wire::roster& offered, bool is_early) {
    schedule_of(device).changed();
    if (!fits(device, offered)) {
        leave_replica_set(device);
        return;
    }
    volume_state& own = state_of(device);
    if (is_early && own.position < offered.position) {
        own.overtaken = volume_state::overtaken_writes{own.lacks_earlier_generation() ||
                                                       own.lineage[0] != offered.lineage[0]};
    } else if (!is_early) {
        own.overtaken.reset();
        own.position = offered.position;
    }
    own.membership = offered;
    own.lineage = offered.lineage;
    own.voters = offered.voters;
    for (peer_volume* each : device.at) {
        state_of(*each).is_ahead = false;
        // If only the link to the leader fails, a consistent copy is worth more than a partial one.
        exchange_of(*each).indirect.keeps_data = true;
    }
    node_of(device).open_writes.doubt_recipients(device);
    if ((offered.in_step & own_bit(device)) != 0) {
        own.was_in_sync = true;
        set_disk(device, disk::up_to_date);
    }
    end_runs_beside_replica_set(device);
}

void join_replica_set(volume& device, const wire::roster& offered) {
    join(device, offered, false);
}

// The packet is obsolete if a later ROSTER has overtaken it on the data connection.
void early_set_received(peer_volume& sender, const wire::early_roster& offered) {
    if (exchange_of(sender).set_received != offered.follows) {
        return;
    }
    exchange_of(sender).set_received = offered.set.id;
    if (is_our_leader(sender.peer) && state_of(sender.own).membership.id == offered.follows) {
        join(sender.own, offered.set, true);
    }
}

void replica_set_received(peer_volume& sender, const wire::roster& offered) {
    exchange_of(sender).set_received = offered.id;
    if (is_our_leader(sender.peer)) {
        const bool was_dropped = (state_of(sender.own).membership.in_step & ~offered.recipients &
                                  own_bit(sender.own)) != 0;
        state_of(sender).is_ahead |=
            was_dropped && sender.peer.net.on_congestion == options::on_congestion::pull_ahead;
        join_replica_set(sender.own, offered);
    }
}

void note_stream_broken(machinery& resource) {
    for (auto& [number, each] : resource.volumes) {
        if (is_asynchronous(*each)) {
            state_of(*each).position = state::as_trailing(state_of(*each).position);
        }
    }
}

void in_sync_notice_received(peer_volume& sender, const wire::in_step_notice& notice) {
    if (notice.roster == state_of(sender.own).membership.id) {
        node_of(sender).open_writes.clear_marks_in_sync(sender.own);
    }
}

void native_protocol::write_received(peer_request& write) {
    const volume& device = write.target->own;
    if (open_write_list& open = node_of(device).open_writes; open.is_full()) {
        open.hold_link_until_ack(write.target->peer);
    }
    // A source other than the leader may have answered a request before it had this write.
    if (device.state.disk == disk::inconsistent && !is_target(*write.target)) {
        for (peer_request* each : device.peer_requests) {
            each->failed |= each->what != peer_request::kind::write && overlap(*each, write);
        }
    }
}

void native_protocol::peer_ack_received(const open_write& write, peer_volume& peer_device,
                                        bool has_write) {
    if (!has_write) {
        if (peer_device.state.connection != connection::starting_sync_s &&
            !state_of(peer_device).is_indirect) {
            end_run(peer_device);
        }
        node_of(peer_device).open_writes.mark(write, peer_device);
    } else if (is_resync_running(peer_device.state.connection) &&
               is_written_by_third(peer_device)) {
        peer_device.clear_marks(write.sector, write.sectors);
    }
}

const char* broken_member_invariant(const volume& device) {
    const volume_state& own = state_of(device);
    const node_mask self = own_bit(device);
    if (role_of(device).voted_id() == 0) {
        return "A member of a replica set votes for its leader.";
    }
    if ((own.membership.members() & self) == 0) {
        return "A node keeps a replica set only while it is a member.";
    }
    if (own.lineage[0] != own.membership.lineage[0]) {
        return "A member has the generation of its replica set.";
    }
    if ((own.membership.recipients & self) != 0 && !device.has_disk()) {
        return "A member that receives writes has a disk.";
    }
    if ((own.membership.in_step & self) != 0 && !device.has_disk(disk::up_to_date)) {
        return "The disk of a member that is in sync is UpToDate.";
    }
    return nullptr;
}

} // namespace lockstep::replica::mesh::native

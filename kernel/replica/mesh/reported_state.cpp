#include "kernel/replica/mesh/reported_state.hpp"

#include "kernel/replica/machinery/waiting_reasons.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/split_brain.hpp"

namespace lockstep::replica::mesh {

static kinship relation_after_repair(const peer_volume& there, const report& said) {
    const kinship own = kinship_of(state_of(there.own), said);
    const victim loser =
        own == kinship::diverged && state_of(there.peer).heard ? victim_of(there) : victim::nobody;
    if (loser == victim::nobody) {
        return own;
    }
    return loser == victim::self ? kinship::older : kinship::newer;
}

static connection due_resync(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    if (!target.has_disk() || !has_disk(said) || state_of(there).may_skip_sync ||
        said.to_you.skips_sync ||
        (state_of(there).indirect.passes > 0 && !backs_same(there.peer))) {
        return connection::connected;
    }
    // Members of a replica set store a generation one after the other.
    const kinship own = relation_after_repair(there, said);
    const bool own_is_behind =
        target.state.disk == disk::inconsistent || (!follows(target) && own == kinship::older);
    const bool peer_is_behind = !is_complete(said) || (said.roster == 0 && own == kinship::newer);
    const bool has_source =
        std::ranges::any_of(target.at, [](const peer_volume* each) { return is_target(*each); });
    if (own_is_behind && disk_of(said) >= disk::consistent) {

        const bool lacks_primary = said.roster != 0 && !backs_same(there.peer);
        return has_source || lacks_primary ? connection::paused_sync_t : connection::wf_bitmap_t;
    }
    if (peer_is_behind && target.has_disk(disk::consistent)) {
        const bool lacks_primary = follows(target) && !backs_same(there.peer);
        return (said.source & ~own_bit(target)) != 0 || lacks_primary ? connection::paused_sync_s
                                                                      : connection::wf_bitmap_s;
    }
    // In a chain of three generations, the oldest disk waits for the resync of the middle one.
    if (own == kinship::older && own_is_behind && (said.source & ~own_bit(target)) != 0) {
        return connection::paused_sync_t;
    }
    return own == kinship::newer && peer_is_behind && has_source ? connection::paused_sync_s
                                                                 : connection::connected;
}

static state::peer_part reported_state(const peer_volume& there) {
    const machinery& all = there.peer.all;
    state::peer_part shown = there.state;
    if (state_of(there).is_behind) {
        shown.connection = connection::ahead;
    } else if (state_of(there).is_ahead && shown.connection == connection::connected) {
        shown.connection = connection::behind;
    }
    if (!all.reports_as_drbd_9 || is_mixed(all)) {
        return shown;
    }
    if (!state_of(there).heard) {
        const bool is_outdated =
            (state_of(there.own).left_outdated & bit_of(there)) != 0 ||
            (state_of(there).is_fenced && (is_primary(all) || node_of(all).candidacy));
        shown.peer_disk = is_outdated ? disk::outdated : shown.peer_disk;
    } else if (shown.connection == connection::connected) {
        shown.connection = due_resync(there, *state_of(there).heard);
    } else if (is_sync_source(shown.connection)) {
        shown.peer_disk =
            std::min(shown.peer_disk, disk::inconsistent); // one event ends the resync
    }
    return shown;
}

static state::own_part reported_state(const volume& target) {
    state::own_part shown = target.state;
    shown.role = forwards(*target.owner) ? state::role::primary : shown.role;
    if (target.owner->reports_as_drbd_9 && shown.disk == disk::consistent &&
        has_distant_primary(*target.owner)) {
        shown.disk = disk::outdated;
    }
    return shown;
}

static state::role reported_role(const machinery& all) {
    return forwards(all) || (all.reports_as_drbd_9 && node_of(all).is_being_promoted)
               ? state::role::primary
               : all.common.role;
}

static bool reports_fencing(const machinery& all) {
    return all.reports_as_drbd_9 && is_primary(all) && is_frozen_by_fencing(all);
}

static bool lacks_quorum(const volume& target) {
    if (forwards(*target.owner)) {
        return node_of(*target.owner).forwarding.is_blocked &&
               target.owner->resource_options.quorum != options::node_count::off;
    }
    return target.state.role == state::role::primary && !state_of(target).has_quorum;
}

static std::string_view most_urgent_reason(const machinery& all, const volume& target) {
    if (node_of(all).is_superseded) {
        return superseded_reason;
    }
    if (forwards(all) && node_of(all).forwarding.has_lost_data) {
        return "the other Primary lacks writes of this node; stop the users of the device and "
               "demote this node";
    }
    if (forwards(all) && node_of(all).candidacy) {
        return "the other Primary is gone; waiting for its return, or for quorum and fencing";
    }
    if (lacks_quorum(target)) {
        return "no quorum: too few of the other nodes are connected";
    }
    if (target.state.suspended()) {
        return suspension_reason(target, node_of(all).fence.handler_runs);
    }
    if (state_of(target).office.roster.in_step != 0 &&
        state_of(target).office.service == service::waits) {
        return "waiting for the other nodes to store the new replica set";
    }
    if (!node_of(all).held_reads.empty()) {
        return read_lease_reason;
    }
    if (all.now() < state_of(target).resync_not_before && !target.has_disk(disk::up_to_date)) {
        return "the disk keeps failing, so its resync is delayed; replace it, or detach and attach "
               "it";
    }
    return {};
}

// Those of a resync or a connection that has ended are never answered.
static std::uint32_t requests_of(const peer_volume& there) {
    std::uint32_t count = 0;
    const auto& requests = there.own.peer_requests;
    for (peer_request* each = requests.front(); each != nullptr; each = requests.after(*each)) {
        const bool is_owed = each->target == &there && there.peer.requests.current(*each);
        count += is_owed && !peer_requests::is_asked(each->interval) ? 1 : 0;
    }
    return count;
}

void describe(const machinery& all, resource_status& status) {
    status.is_mesh = true;
    status.role = reported_role(all);
    status.knows_primary = knows_primary(all);
    status.suspended_fencing |= reports_fencing(all);
    status.fails_io |=
        node_of(all).is_superseded && all.resource_options.on_suspended_primary_outdated ==
                                          options::on_outdated_primary::force_secondary;
    for (volume_status& shown : status.volumes) {
        const volume& target = *all.find(shown.volume);
        shown.state = reported_state(target);
        shown.lacks_data = state_of(target).office.lacks_data ||
                           state_of(target).office.is_unreadable || node_of(all).is_superseded ||
                           node_of(all).forwarding.has_lost_data;
        shown.has_quorum = state_of(target).has_quorum && !lacks_quorum(target);
        if (const std::string_view why = most_urgent_reason(all, target); !why.empty()) {
            shown.waiting_for = why;
        }
        for (const peer_volume* each : target.at) {
            peer_volume_status& there = shown.at[each->peer.id];
            there.state = reported_state(*each);
            there.unacked = requests_of(*each);
            if (target.has_disk() && each->peer.node_ids) {
                there.bitmap_uuid = target.disk->stored_form()
                                        .records()
                                        .peers.at(each->peer.node_ids->peer)
                                        .bitmap_uuid;
            }
        }
        status.suspended_quorum |=
            lacks_quorum(target) && !status.fails_io &&
            all.resource_options.on_no_quorum == options::on_no_data::suspend_io;
    }
    status.suspended |= status.suspended_fencing || status.suspended_quorum;
}

} // namespace lockstep::replica::mesh

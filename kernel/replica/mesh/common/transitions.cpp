#include "kernel/replica/mesh/common/transitions.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/replica/machinery/state_log.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"

namespace lockstep::replica::mesh {

static void forget_disk(volume& device) {
    take_back_records(device);
    drop_own_disk(device);
    end_runs(device);
    volume_state& own = state_of(device);
    own.lineage = state::blank_lineage;
    own.bases = {};
    own.voters = {};
    own.left_outdated.set(0);
    own.was_in_sync = false;
    own.resync_not_before = own.resync_delay = 0;
}

static void announce_change(machinery& resource) {
    schedule_of(resource).changed();
    resource.world.changed();
}

void set_disk(volume& device, disk next) {
    machinery& resource = *device.owner;
    state_of(device).reconciles_to.reset();
    const disk before = std::exchange(device.state.disk, next);
    if (before == next) {
        return;
    }
    resource.log(log_level::info, device,
                 fmt::format("disk( {} -> {} )", state::name(before), state::name(next)));
    for (peer_volume* each : device.at) {
        state_of(*each).is_ahead &= next == disk::consistent || next == disk::outdated;
    }
    if (next < disk::inconsistent) {
        forget_disk(device);
    } else if (before < disk::inconsistent) {
        protocol_of(device).disk_attached(device);
    }
    resource.defer([&resource, number = device.number, next] {
        if (volume* const found = resource.find(number); found != nullptr && next == disk::failed) {
            resource.disks.disk_failed(*found);
        } else if (next == disk::diskless) {
            resource.world.release_disk(number);
        }
        resource.order.look();
    });
    announce_change(resource);
}

void set_state(peer_volume& peer_device, state::peer_part next) {
    machinery& resource = peer_device.peer.all;
    next.connection = state::with_pause(
        next.connection, next.sync_paused_after || next.sync_paused_peer || next.sync_paused_user);
    if (next == peer_device.state) {
        return;
    }
    const state::volume_state before = peer_device.whole_state();
    peer_device.state = next;
    log_change(peer_device, before, peer_device.whole_state());
    peer_device.peer.resync.at_change(peer_device, before, peer_device.whole_state());
    peer_device.peer.verify.at_change(peer_device, before, peer_device.whole_state());
    resource.defer([&resource] { resource.order.look(); });
    announce_change(resource);
}

void set_replication(peer_volume& peer_device, connection next) {
    state::peer_part wanted = peer_device.state;
    wanted.connection = next;
    state_of(peer_device).step = step::begun;
    set_state(peer_device, wanted);
}

static void set_common(machinery& resource, const state::own_part& next, bool hides_role) {
    const state::own_part before = std::exchange(resource.common, next);
    if (before == next) {
        return;
    }
    for (auto& [number, each] : resource.volumes) {
        const disk own = each->state.disk;
        each->state = next;
        each->state.disk = own;
    }
    if (before.role != next.role && !hides_role) {
        resource.log(log_level::info, fmt::format("role( {} -> {} )", state::name(before.role),
                                                  state::name(next.role)));
        resource.world.role_changed(next.role);
    }
    resource.writes.thawed();
    announce_change(resource);
}

void set_suspension(machinery& resource, state::own_part next) {
    next.role = resource.common.role;
    set_common(resource, next, false);
}

void publish_role(machinery& resource, bool is_hidden) {
    state::own_part next = resource.common;
    next.role = is_primary(resource) ? role::primary : role::secondary;
    next.suspended_no_data = next.suspended_fencing = false;
    set_common(resource, next, is_hidden);
}

void drop_member(volume& device, node_mask nodes) {
    if (leader_volume* const led = led_volume(device)) {
        led->set.drop(nodes);
    }
}

void leave_replica_set(volume& device) {
    if (!is_member(device)) {
        return;
    }
    node& self = node_of(device);
    self.open_writes.give_up(device);
    // The activity log stops counting for this disk, and peers may still miss what it has written.
    self.stream.each_write(device, [&device](const app_request& write) {
        if (device.has_disk() && write.local != local_part::none) {
            device.disk->mark_for_all(write.sector, write.sectors());
        }
    });
    state_of(device).membership = {};
    const bool is_outdated = state_of(device).lacks_earlier_generation();
    state_of(device).overtaken.reset();
    if (is_outdated && device.has_disk(disk::consistent)) {
        set_disk(device, disk::outdated);
    }
    state_of(device).stored.invalidate();
    end_runs(device);
    self.schedule.changed();
}

void drop_own_disk(volume& device) {
    drop_member(device, own_bit(device));
    leave_replica_set(device);
}

void set_position(volume& device, std::uint64_t position) {
    state_of(device).position = position;
    state_of(device).stored.invalidate();
    schedule_of(device).changed();
}

void mark_whole_disk(peer_volume& peer_device) {
    peer_device.bits().set_all();
    schedule_of(peer_device).changed();
}

void declare_up_to_date(volume& device) {
    leave_replica_set(device);
    end_runs(device);
    volume_state& own = state_of(device);
    own.lineage = state::continued(own.lineage, device.owner->world.random_number());
    own.position = state::position_origin;
    own.voters = {};
    set_disk(device, disk::up_to_date);
    schedule_of(device).changed();
}

void adopt_lineage(volume& device, const report& source) {
    volume_state& own = state_of(device);
    own.lineage = source.lineage;
    own.bases = source.bases;
    own.voters = source.voters;
    schedule_of(device).changed();
}

void accept_skipped_sync(peer_volume& peer_device) {
    volume& device = peer_device.own;
    const report& received = *state_of(peer_device).received;
    if (!device.has_disk() || !is_blank(state_of(device).lineage) || received.roster != 0 ||
        received.size_sectors != device.size_sectors || device.move != nullptr) {
        return;
    }
    device.owner->log(log_level::info, peer_device,
                      "Accepted new current UUID, preparing to skip initial sync");
    end_runs(device);
    adopt_lineage(device, received);
    state_of(device).position = received.position;
    node_of(device).open_writes.clear_marks(peer_device);
    set_disk(device, disk::up_to_date);
}

void store_state(volume& device) {
    update_records(device);
    if (device.has_disk() && (device.disk->superblock_dirty() || device.move != nullptr ||
                              (!is_member(device) && is_written_to(device)))) {
        state_of(device).stored.await_store();
    } else {
        state_of(device).stored.confirm(protocol_of(device).own_report(device));
    }
}

void finish_when_stored(machinery& resource, on_outcome done) {
    node_of(resource).pending.add([&resource, done = std::move(done)] {
        if (schedule_of(resource).is_due() || !is_stored(resource)) {
            return false;
        }
        resource.defer([done] { done({}); });
        return true;
    });
}

bool can_send(machinery& resource) {
    const bool has_room = resource.memory.peer.available(buffer_pool::smallest);
    if (!has_room) {
        schedule_of(resource).poll();
    }
    return has_room;
}

} // namespace lockstep::replica::mesh

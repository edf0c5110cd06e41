#include "kernel/replica/mesh/common/disk_commands.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

outcome may_detach(const volume& device) {
    const wire::roster& set = state_of(device).membership;
    const node_mask others = ~own_bit(device);
    const bool is_only_source =
        is_primary(device) && std::ranges::none_of(device.at, [&set](const peer_volume* each) {
            return each->serves_reads && (set.in_step & bit_of(*each)) != 0;
        });
    if (set.in_step == own_bit(device) ||
        (is_only_source && (set.in_step & own_bit(device)) != 0)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    const state::votes left = count_votes(device, set.members() & others, set.in_step & others);
    const bool loses_quorum = is_primary(device) && is_member(device) &&
                              state_of(device).has_quorum &&
                              !state::has_quorum(left, device.owner->resource_options.quorum, true);
    return loses_quorum ? outcome_of(verdict::no_quorum) : outcome{};
}

void outdate(volume& device, const on_outcome& done) {
    const bool is_confirmed_by_peer =
        is_member(device) ||
        any_neighbour(device, [](const peer_volume& each, const report& received) {
            return protocol_of(each).is_equal(each) && disk_of(received) >= disk::consistent;
        });
    if (!device.has_disk(disk::outdated)) {
        done(outcome_of(device.has_disk() ? verdict::lower_than_outdated : verdict::is_diskless));
    } else if (is_confirmed_by_peer) {
        done(outcome_of(verdict::connected_outdates));
    } else {
        set_disk(device, disk::outdated);
        finish_when_stored(*device.owner, done);
    }
}

void invalidate(volume& device, bool reset_bitmap, const on_outcome& done) {
    const bool is_needed = (is_primary(device) || any_report(device, reports_disk)) &&
                           !any_report(device, reports_up_to_date);
    const outcome at_primary = protocol_of(device).permits(operation::invalidate_at_primary);
    if (!device.has_disk()) {
        done(no_disk());
    } else if (is_needed || state_of(device).membership.in_step == own_bit(device)) {
        done(outcome_of(verdict::no_up_to_date_disk));
    } else if (is_primary(device) && !at_primary.ok) {
        done(at_primary);
    } else if (device.move != nullptr) {
        done(outcome_of(verdict::in_transient_state));
    } else {
        drop_own_disk(device);
        end_runs(device);
        set_disk(device, disk::inconsistent);
        if (reset_bitmap) {
            device.disk->mark_for_all(0, device.size_sectors);
        }
        device.disk->store_bitmap(
            [&resource = *device.owner, done](bool) { finish_when_stored(resource, done); });
    }
}

outcome can_ask_to_invalidate(const peer_volume& peer_device, bool reset_bitmap) {
    if (!peer_device.connected()) {
        return outcome_of(verdict::need_connection);
    }
    if (peer_device.peer.link.rules.mesh_version < (reset_bitmap ? 2U : 3U)) {
        return refused(code_invalid, "this peer does not support invalidate-remote in a mesh",
                       "on the node that is to be overwritten: drbdadm invalidate");
    }
    return {};
}

outcome force_resync_refusal() {
    return refused(code_invalid,
                   "--force-resync needs a mesh of Lockstep nodes whose disks are all Inconsistent",
                   "use drbdadm primary --force, or drbdadm invalidate on the target");
}

void force_resync(volume& device, const on_outcome& done) {
    if (!protocol_of(device).permits(operation::force_resync).ok ||
        device.state.disk != disk::inconsistent || any_report(device, is_complete)) {
        done(force_resync_refusal());
    } else if (device.move != nullptr) {
        done(outcome_of(verdict::in_transient_state));
    } else {
        declare_up_to_date(device);
        finish_when_stored(*device.owner, done);
    }
}

static outcome may_start_generation_as_secondary(const volume& device, bool clear_bitmap) {
    constexpr int code_not_connected = 151;
    if (outcome judged = protocol_of(device).permits(operation::new_generation); !judged.ok) {
        return judged;
    }
    if (role_of(device).voted_id() != 0 || is_primary(device)) {
        return clear_bitmap
                   ? refused(code_not_connected,
                             "--clear-bitmap on a used disk is not possible with a Primary",
                             "demote it first")
                   : refused(code_not_connected,
                             "only a Primary that serves I/O can start a generation now",
                             "run the command there, or demote it first");
    }
    // A crashed or asynchronous disk may lack writes of its generation, and must not pass for
    // newer.
    if (!device.has_disk(disk::up_to_date) || state_of(device).position < state::position_origin) {
        return refused(code_not_connected, "this disk may not have the newest data",
                       "give --clear-bitmap while all disks are just created, or promote and "
                       "demote this node first");
    }
    if (clear_bitmap && any_report(device, reports_disk)) {
        return refused(
            code_not_connected,
            "--clear-bitmap on a used disk is not possible while another disk is connected",
            "disconnect first; only copies of this disk will then avoid a full sync");
    }
    return device.move == nullptr ? outcome{} : outcome_of(verdict::in_transient_state);
}

// The bitmaps now start at the new generation, so a disk without it needs a full sync. They are
// cleared only after the superblock has stored that.
static void clear_bitmaps_when_stored(volume& device, const on_outcome& done) {
    machinery& resource = *device.owner;
    const std::uint64_t generation = state_of(device).lineage[0];
    state_of(device).bases.fill(generation);
    finish_when_stored(resource, [&resource, number = device.number, generation,
                                  done](const outcome&) {
        volume* const found = resource.find(number);
        if (found == nullptr || state_of(*found).lineage[0] != generation ||
            !may_start_generation_as_secondary(*found, true).ok) {
            done(outcome_of(verdict::in_transient_state));
            return;
        }
        for (peer_volume* each : found->at) {
            each->has_differences = false;
            each->bits().clear_all();
        }
        found->disk->store_bitmap([&resource, done](bool) { finish_when_stored(resource, done); });
    });
}

static bool all_are_blank(const volume& device) {
    return is_blank(state_of(device).lineage) && !any_report(device, [](const report& received) {
               return has_disk(received) && !is_blank(received.lineage);
           });
}

static void skip_initial_sync(volume& device, const on_outcome& done) {
    if (device.move != nullptr || any_report(device, [&device](const report& received) {
            return has_disk(received) && received.size_sectors != device.size_sectors;
        })) {
        done(outcome_of(verdict::in_transient_state));
        return;
    }
    declare_up_to_date(device);
    each_neighbour(device, [](peer_volume& each, const report& received) {
        state_of(each).skips_sync = has_disk(received);
        if (has_disk(received)) {
            protocol_of(each).skip_initial_sync(each);
            node_of(each).open_writes.clear_marks(each);
        }
    });
    finish_when_stored(*device.owner, done);
}

void new_current_uuid(volume& device, bool clear_bitmap, const on_outcome& done) {
    // Only the leader makes generations that a quorum stores.
    if (!clear_bitmap && service_of(device) == service::runs &&
        protocol_of(device).permits(operation::new_generation).ok) {
        led_volume(device)->set.require_generation();
        finish_when_stored(*device.owner, done);
    } else if (clear_bitmap && all_are_blank(device)) {
        skip_initial_sync(device, done);
    } else if (const outcome judged = may_start_generation_as_secondary(device, clear_bitmap);
               !judged.ok) {
        done(judged);
    } else {
        declare_up_to_date(device);
        clear_bitmap ? clear_bitmaps_when_stored(device, done)
                     : finish_when_stored(*device.owner, done);
    }
}

} // namespace lockstep::replica::mesh

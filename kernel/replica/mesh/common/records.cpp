#include "kernel/replica/mesh/common/records.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

namespace md_flag = format::md_flag;
namespace peer_flag = format::peer_flag;

static format::superblock_v09& records_of(const volume& device) {
    return device.disk->stored_form().records();
}

error needs_v09() {
    return {"more than two hosts, and quorum, need metadata of v09",
            {},
            "drbdadm set-max-peers converts them: see replicas.md in the manual",
            format::attach_error::md_invalid};
}

result<> assign_bitmap(peer_volume& peer_device) {
    const volume& device = peer_device.own;
    const peer& remote = peer_device.peer;
    if (!remote.is_configured || peer_device.is_client || device.disk->keeps_bitmap(remote.id)) {
        return {};
    }
    format::superblock_v09& stored = records_of(device);
    format::peer_record& record = stored.peers.at(remote.node_ids->peer);
    if (record.bitmap_index < 0) {
        std::int32_t index = 0;
        while (std::ranges::count(stored.peers, index, &format::peer_record::bitmap_index) != 0) {
            ++index;
        }
        if (std::cmp_greater_equal(index, stored.bitmaps)) {
            return fail(fmt::format("Not enough free bitmap slots: the metadata of volume {} have "
                                    "room for {} peer(s), and none for {}",
                                    device.number, stored.bitmaps, remote.label()),
                        {},
                        "drbdadm forget-peer frees the slot of a removed node, and drbdadm "
                        "set-max-peers adds slots: see replicas.md in the manual",
                        code_invalid);
        }
        record.bitmap_index = index;
        record.flags = peer_flag::node_exists | peer_flag::full_sync;
        // A new host has no data from which an Outdated disk could catch up.
        volume_state& own = state_of(device);
        if (own.left_outdated != 0 && own.voters.current != 0) {
            own.left_outdated.set(own.left_outdated | bit_of(remote));
        }
        device.disk->mark_superblock();
    }
    return device.disk->keep_bitmap(remote.id, static_cast<std::uint32_t>(record.bitmap_index));
}

void release_bitmap(volume& device, std::uint32_t node_id) {
    for (const peer_volume* each : device.at) {
        if (bit_of(*each) == mask_of(node_id)) {
            device.disk->drop_bitmap(each->peer.id);
        }
    }
    if (records_of(device).peers.at(node_id).bitmap_index >= 0) {
        records_of(device).peers.at(node_id) = {};
        state_of(device).voters_were_removed = true;
        device.disk->mark_superblock();
    }
    state_of(device).bases.at(node_id) = state::uuid_just_created;
    schedule_of(device).changed();
}

node_mask nodes_with_bitmaps(const volume& device) {
    node_mask nodes = 0;
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        nodes |= records_of(device).peers.at(id).bitmap_index >= 0 ? mask_of(id) : 0;
    }
    return nodes;
}

result<> open_records(volume& device) {
    if (!device.disk->stored_form().is_v09()) {
        return tl::unexpected(needs_v09());
    }
    if (const outcome judged = protocol_of(device).permits(operation::attach_at_primary);
        !judged.ok && is_primary(device)) {
        return fail(judged.text, {}, judged.remedy, code_invalid);
    }
    device.disk->drop_bitmap(only_peer); // a new local_disk has one, as a pair needs it
    for (peer_volume* each : device.at) {
        if (each->peer.is_configured && each->is_client) {
            release_bitmap(device, each->peer.node_ids->peer);
        }
    }
    for (peer_volume* each : device.at) {
        if (auto assigned = assign_bitmap(*each); !assigned) {
            return assigned;
        }
    }
    return {};
}

static void load_bases(volume& device) {
    const format::superblock_v09& stored = records_of(device);
    volume_state& own = state_of(device);
    const bool flags_are_ours =
        stored.position != state::position_unset && stored.position != state::position_mixed;
    node_mask left_outdated = 0;
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        const format::peer_record& record = stored.peers.at(id);
        own.bases.at(id) =
            record.bitmap_uuid != 0 ? state::identity(record.bitmap_uuid) : own.lineage[0];
        left_outdated |=
            flags_are_ours && (record.flags & peer_flag::outdated) != 0 ? mask_of(id) : 0;
    }
    own.left_outdated.load(left_outdated);
}

static state::pair_traces load_peer_records(volume& device) {
    const format::superblock_v09& stored = records_of(device);
    state::pair_traces traces{.may_differ = device.crashed_primary,
                              .has_crashed = device.crashed_primary};
    for (peer_volume* each : device.at) {
        if (!device.disk->keeps_bitmap(each->peer.id)) {
            continue;
        }
        const format::peer_record& record = stored.peers.at(each->peer.node_ids->peer);
        if ((record.flags & peer_flag::full_sync) != 0) {
            each->bits().set_all();
        }
        each->has_differences =
            (record.flags & peer_flag::has_differences) != 0 && each->bits().weight() != 0;
        if ((record.flags & peer_flag::device_seen) != 0) {
            traces.went_on |= record.bitmap_uuid != 0;
            traces.may_differ |= each->bits().weight() != 0;
            // A pair, and DRBD, put this UUID into the history only after the resync. A third disk
            // may have it for longer than that peer.
            if (stored.position == state::position_unset) {
                state_of(device).lineage =
                    state::with_parent(state_of(device).lineage, record.bitmap_uuid);
            }
        }
    }
    return traces;
}

void load_records(volume& device) {
    leave_replica_set(device); // of a tie-breaker
    const format::superblock_v09& stored = records_of(device);
    const format::superblock& super = device.disk->super;
    volume_state& own = state_of(device);
    own.lineage = state::stored_lineage(super.uuids.current, stored.past);
    const bool is_drbd_9 = stored.position == state::position_mixed;
    own.unconfirmed_generation =
        is_drbd_9 && super.has(format::md_flag_v09::unconfirmed) ? own.lineage[0] : 0;
    own.voters = {static_cast<std::uint32_t>(stored.voters >> 32U),
                  static_cast<std::uint32_t>(stored.voters)};
    device.is_client = false;
    own.is_tie_breaker.load(false);
    own.capacity_sectors = device.disk->layout.data_sectors_max;
    load_bases(device);
    const state::pair_traces traces = load_peer_records(device);
    const bool is_resized =
        super.la_size_sectors != 0 && super.la_size_sectors != device.disk->bits.device_sectors();
    const bool was_asynchronous =
        stored.position >= state::position_trailing && state::is_trailing(stored.position);
    const std::uint64_t unknown =
        was_asynchronous ? state::position_trailing : state::position_in_motion;
    // Such a disk has counted no writes, so in the native protocol it must be equal to no other.
    const bool is_uncounted = is_drbd_9 && !node_of(device).switch_to_drbd_9().ok;
    own.position = state::position_at_attach(is_resized || is_uncounted ? unknown : stored.position,
                                             traces, device.owner->world.random_number());
}

void take_over_from_pair(volume& device) {
    const auto& ids = device.at.front()->peer.node_ids;
    device.disk->stored_form().open_to_several(
        device.disk->super, {device.owner->node_id, ids ? std::optional(ids->peer) : std::nullopt});
    if (!ids) {
        device.disk->drop_bitmap(only_peer);
    }
    device.log_suspended = false;
    load_records(device);
    // The Primary of a pair needed no votes. The other hosts get theirs when they are in sync.
    if (is_primary(device)) {
        const auto self = static_cast<std::uint32_t>(own_bit(device));
        state_of(device).voters = {self, self};
        state_of(device).stored.assume_voters({self, self});
    }
}

bool is_written_to(const volume& device) {
    return device.peer_requests.any(std::mem_fn(&peer_request::is_write)) ||
           device.application_requests.any(is_written_locally);
}

static void update_peer_records(const volume& device, format::superblock_v09& stored) {
    const volume_state& own = state_of(device);
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        format::peer_record& record = stored.peers.at(id);
        const bool has_base = id != device.owner->node_id && own.bases.at(id) != own.lineage[0];
        record.bitmap_uuid = has_base ? own.bases.at(id) : 0;
        record.flags &= ~(peer_flag::outdated | peer_flag::fencing | peer_flag::connected);
        record.flags |= (own.left_outdated & mask_of(id)) != 0 ? peer_flag::outdated : 0;
    }
    for (const peer_volume* each : device.at) {
        if (device.disk->keeps_bitmap(each->peer.id)) {
            // On disk an unassigned bitmap is full, and an attach stores the bits that it sets.
            std::uint32_t& flags = stored.peers.at(each->peer.node_ids->peer).flags;
            const auto& received = state_of(*each).received;
            flags &= ~(peer_flag::full_sync | peer_flag::has_differences);
            flags |= each->has_differences ? peer_flag::has_differences : 0;
            flags |= received && has_disk(*received) ? peer_flag::device_seen : 0;
        }
    }
}

static std::uint64_t position_while_written(const volume& device) {
    return is_asynchronous(device) || state::is_trailing(state_of(device).position)
               ? state::position_trailing
               : state::position_in_motion;
}

void take_back_records(volume& device) {
    const auto history = std::exchange(state_of(device).stored_as_asynchronous, std::nullopt);
    if (!history || device.disk == nullptr || !device.disk->superblock_dirty()) {
        return;
    }
    device.disk->super.uuids = {(*history)[0], 0, {(*history)[1], (*history)[2]}};
    std::copy(history->begin() + 1, history->end(), records_of(device).past.begin());
    records_of(device).position = state::position_trailing;
    device.disk->mark_superblock();
}

static std::uint32_t flags_to_store(const volume& device, bool is_in_motion) {
    const volume_state& own = state_of(device);
    std::uint32_t flags = device.disk->super.flags & md_flag::al_disabled;
    flags |= is_in_motion ? md_flag::primary_ind : 0;
    flags |= device.crashed_primary ? md_flag::crashed_primary : 0;
    flags |= device.has_disk(disk::outdated) ? md_flag::consistent : 0;
    flags |= device.has_disk(disk::consistent) && !leaves_outdated(*device.owner) &&
                     !own.lacks_earlier_generation()
                 ? md_flag::was_up_to_date
                 : 0;
    return flags |
           (own.unconfirmed_generation == own.lineage[0] ? format::md_flag_v09::unconfirmed : 0);
}

void update_records(volume& device) {
    if (!device.has_disk()) {
        return;
    }
    local_disk& local = *device.disk;
    volume_state& own = state_of(device);
    if (!local.superblock_dirty()) {
        const format::superblock_v09& stored = records_of(device);
        own.stored_as_asynchronous =
            stored.position == state::position_trailing
                ? std::optional(state::stored_lineage(local.super.uuids.current, stored.past))
                : std::nullopt;
    }
    const bool is_in_motion = is_member(device) || is_written_to(device);
    device.crashed_primary = own.position < state::position_origin;
    const std::uint32_t flags = flags_to_store(device, is_in_motion);
    const bool is_new_generation = local.super.uuids.current != own.lineage[0];
    if (is_new_generation) {
        local.super.uuids = {own.lineage[0], 0, {own.lineage[1], own.lineage[2]}};
        if (!own.lacks_earlier_generation()) {
            local.store_after_peer_writes();
        }
        local.mark_superblock();
        if (is_primary(device)) {
            device.owner->world.changed(); // the next engine needs the generation
        }
    }
    local.set_flags(flags);
    // A majority prevents a split brain anyway.
    if (is_new_generation &&
        device.owner->resource_options.quorum != options::node_count::majority) {
        local.empty_log_if_unchanged();
    }
    format::superblock_v09 stored = records_of(device);
    std::copy(own.lineage.begin() + 1, own.lineage.end(), stored.past.begin());
    stored.position = is_in_motion ? position_while_written(device) : own.position;
    stored.voters = std::uint64_t{own.voters.current} << 32U | own.voters.next;
    protocol_of(device).amend_records(stored);
    if (records_of(device).position == state::position_trailing &&
        stored.position != state::position_trailing) {
        local.store_after_peer_writes();
    }
    update_peer_records(device, stored);
    if (stored != records_of(device)) {
        records_of(device) = stored;
        local.mark_superblock();
    }
}

} // namespace lockstep::replica::mesh

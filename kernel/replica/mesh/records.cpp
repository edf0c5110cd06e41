#include "kernel/replica/mesh/records.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace md_flag = format::md_flag;
namespace peer_flag = format::peer_flag;

static format::superblock_v09& records_of(const volume& target) {
    return target.disk->stored_form().records();
}

error needs_v09() {
    return {"more than two hosts, and quorum, need metadata of v09",
            {},
            "drbdadm set-max-peers converts them: see replicas.md in the manual",
            format::attach_error::md_invalid};
}

result<> assign_bitmap(peer_volume& there) {
    if (!there.peer.is_configured || there.is_client ||
        there.own.disk->keeps_bitmap(there.peer.id)) {
        return {};
    }
    format::superblock_v09& stored = records_of(there.own);
    format::peer_record& record = stored.peers.at(there.peer.node_ids->peer);
    if (record.bitmap_index < 0) {
        std::int32_t index = 0;
        while (std::ranges::count(stored.peers, index, &format::peer_record::bitmap_index) != 0) {
            ++index;
        }
        if (std::cmp_greater_equal(index, stored.bitmaps)) {
            return fail(fmt::format("Not enough free bitmap slots: the metadata of volume {} have "
                                    "room for {} peer(s), and none for {}",
                                    there.number, stored.bitmaps, there.peer.label()),
                        {},
                        "drbdadm forget-peer frees the slot of a removed node, and drbdadm "
                        "set-max-peers adds slots: see replicas.md in the manual",
                        code_invalid);
        }
        record.bitmap_index = index;
        record.flags = peer_flag::node_exists | peer_flag::full_sync;
        // A new host has no data from which an Outdated disk could catch up.
        volume_facts& own = state_of(there.own);
        own.left_outdated |= own.left_outdated != 0 && own.voters.current != 0 ? bit_of(there) : 0;
        there.own.disk->mark_superblock();
    }
    return there.own.disk->keep_bitmap(there.peer.id,
                                       static_cast<std::uint32_t>(record.bitmap_index));
}

void release_bitmap(volume& target, std::uint32_t node_id) {
    for (const peer_volume* each : target.at) {
        if (bit_of(*each) == mask_of(node_id)) {
            target.disk->drop_bitmap(each->peer.id);
        }
    }
    if (records_of(target).peers.at(node_id).bitmap_index >= 0) {
        records_of(target).peers.at(node_id) = {};
        state_of(target).voters_were_removed = true;
        target.disk->mark_superblock();
    }
    state_of(target).bases.at(node_id) = state::uuid_just_created;
    look_again(*target.owner);
}

node_mask nodes_with_bitmaps(const volume& target) {
    node_mask nodes = 0;
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        nodes |= records_of(target).peers.at(id).bitmap_index >= 0 ? mask_of(id) : 0;
    }
    return nodes;
}

result<> open_records(volume& target) {
    if (!target.disk->stored_form().is_v09()) {
        return tl::unexpected(needs_v09());
    }
    if (is_mixed(*target.owner) && is_primary(*target.owner)) {
        const outcome refusal =
            mixed::not_with_drbd_9("an attach at the Primary", "demote it first");
        return fail(refusal.text, {}, refusal.remedy, code_invalid);
    }
    target.disk->drop_bitmap(only_peer);
    for (peer_volume* each : target.at) {
        if (each->peer.is_configured && each->is_client) {
            release_bitmap(target, each->peer.node_ids->peer);
        }
    }
    for (peer_volume* each : target.at) {
        if (auto assigned = assign_bitmap(*each); !assigned) {
            return assigned;
        }
    }
    return {};
}

void load_records(volume& target) {
    leave_roster(target); // as a witness

    const format::superblock_v09& stored = records_of(target);
    volume_facts& own = state_of(target);
    own.lineage = state::stored_lineage(target.disk->super.uuids.current, stored.past);
    own.left_outdated = 0;
    const bool is_unconfirmed = stored.position == state::position_mixed &&
                                target.disk->super.has(format::md_flag_v09::unconfirmed);
    own.mixed.unconfirmed = is_unconfirmed ? own.lineage[0] : 0;
    own.voters = {static_cast<std::uint32_t>(stored.voters >> 32U),
                  static_cast<std::uint32_t>(stored.voters)};
    target.is_client = own.is_witness = false;
    own.capacity_sectors = target.disk->layout.data_sectors_max;
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        const format::peer_record& record = stored.peers.at(id);
        own.bases.at(id) =
            record.bitmap_uuid != 0 ? state::identity(record.bitmap_uuid) : own.lineage[0];
        const bool has_left = stored.position != state::position_unset &&
                              stored.position != state::position_mixed &&
                              (record.flags & peer_flag::outdated) != 0;
        own.left_outdated |= has_left ? mask_of(id) : 0;
    }
    state::pair_traces traces{.may_differ = target.crashed_primary,
                              .has_crashed = target.crashed_primary};
    for (peer_volume* each : target.at) {
        if (!target.disk->keeps_bitmap(each->peer.id)) {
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
            // A pair, and DRBD, put it into the history only after the resync. A third disk may
            // have it for longer than that peer.
            if (stored.position == state::position_unset) {
                own.lineage = state::with_parent(own.lineage, record.bitmap_uuid);
            }
        }
    }
    const bool is_resized =
        target.disk->super.la_size_sectors != 0 &&
        target.disk->super.la_size_sectors != target.disk->bits.device_sectors();
    const bool has_trailed =
        stored.position >= state::position_trailing && state::is_trailing(stored.position);
    const std::uint64_t unknown =
        has_trailed ? state::position_trailing : state::position_in_motion;
    // Such a disk has counted no writes, so by the plain rules it must be equal to no other.
    const bool is_uncounted =
        stored.position == state::position_mixed && !mixed::begin(*target.owner).ok;
    own.position = state::position_at_attach(is_resized || is_uncounted ? unknown : stored.position,
                                             traces, target.owner->world.random_number());
}

void take_over_from_pair(volume& target) {
    const auto& ids = target.at.front()->peer.node_ids;
    target.disk->stored_form().open_to_several(
        target.disk->super, {target.owner->node_id, ids ? std::optional(ids->peer) : std::nullopt});
    if (!ids) {
        target.disk->drop_bitmap(only_peer);
    }
    target.log_suspended = false;
    load_records(target);
    // The Primary of a pair needed no votes. The other hosts get theirs when they are in sync.
    if (is_primary(*target.owner)) {
        const auto self = static_cast<std::uint32_t>(own_bit(target));
        state_of(target).voters = state_of(target).told.voters = {self, self};
    }
}

bool is_written_to(const volume& target) {
    for (peer_request* each = target.peer_requests.front(); each != nullptr;
         each = target.peer_requests.after(*each)) {
        if (each->what == peer_request::kind::write) {
            return true;
        }
    }
    for (app_request* each = target.application_requests.front(); each != nullptr;
         each = target.application_requests.after(*each)) {
        if (each->is_write() && each->local == local_part::pending) {
            return true;
        }
    }
    return false;
}

static void update_peer_records(const volume& target, format::superblock_v09& stored) {
    const volume_facts& own = state_of(target);
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        format::peer_record& record = stored.peers.at(id);
        const bool has_base = id != target.owner->node_id && own.bases.at(id) != own.lineage[0];
        record.bitmap_uuid = has_base ? own.bases.at(id) : 0;
        record.flags &= ~(peer_flag::outdated | peer_flag::fencing | peer_flag::connected);
        record.flags |= (own.left_outdated & mask_of(id)) != 0 ? peer_flag::outdated : 0;
    }
    for (const peer_volume* each : target.at) {
        if (target.disk->keeps_bitmap(each->peer.id)) {
            // On disk a bitmap that is nobody's is full, and an attach stores what it sets.
            std::uint32_t& flags = stored.peers.at(each->peer.node_ids->peer).flags;
            flags &= ~(peer_flag::full_sync | peer_flag::has_differences);
            flags |= each->has_differences ? peer_flag::has_differences : 0;
            flags |= state_of(*each).heard && has_disk(*state_of(*each).heard)
                         ? peer_flag::device_seen
                         : 0;
        }
    }
}

static std::uint64_t position_while_written(const volume& target) {
    return trails(target) || state::is_trailing(state_of(target).position)
               ? state::position_trailing
               : state::position_in_motion;
}

void take_back_records(volume& target) {
    const auto line = std::exchange(state_of(target).stored_as_trailing, std::nullopt);
    if (!line || target.disk == nullptr || !target.disk->superblock_dirty()) {
        return;
    }
    target.disk->super.uuids = {(*line)[0], 0, {(*line)[1], (*line)[2]}};
    std::copy(line->begin() + 1, line->end(), records_of(target).past.begin());
    records_of(target).position = state::position_trailing;
    target.disk->mark_superblock();
}

void update_records(volume& target) {
    if (!target.has_disk()) {
        return;
    }
    local_disk& device = *target.disk;
    const volume_facts& own = state_of(target);
    if (!device.superblock_dirty()) {
        const format::superblock_v09& stored = records_of(target);
        state_of(target).stored_as_trailing =
            stored.position == state::position_trailing
                ? std::optional(state::stored_lineage(device.super.uuids.current, stored.past))
                : std::nullopt;
    }
    const bool is_in_motion = follows(target) || is_written_to(target);
    target.crashed_primary = own.position < state::position_origin;

    std::uint32_t flags = device.super.flags & md_flag::al_disabled;
    flags |= is_in_motion ? md_flag::primary_ind : 0;
    flags |= target.crashed_primary ? md_flag::crashed_primary : 0;
    flags |= target.has_disk(disk::outdated) ? md_flag::consistent : 0;
    flags |= target.has_disk(disk::consistent) && !leaves_outdated(*target.owner)
                 ? md_flag::was_up_to_date
                 : 0;
    flags |= own.mixed.unconfirmed == own.lineage[0] ? format::md_flag_v09::unconfirmed : 0;
    const bool is_new_generation = device.super.uuids.current != own.lineage[0];
    if (is_new_generation) {
        device.super.uuids = {own.lineage[0], 0, {own.lineage[1], own.lineage[2]}};
        device.store_after_peer_writes();
        device.mark_superblock();
        if (is_primary(*target.owner)) {
            target.owner->world.changed(); // the next engine needs the generation
        }
    }
    device.set_flags(flags);
    // A majority prevents a split brain anyway.
    if (is_new_generation &&
        target.owner->resource_options.quorum != options::node_count::majority) {
        device.empty_log_if_unchanged();
    }

    format::superblock_v09 stored = records_of(target);
    std::copy(own.lineage.begin() + 1, own.lineage.end(), stored.past.begin());
    stored.position = is_in_motion ? position_while_written(target) : own.position;
    stored.voters = std::uint64_t{own.voters.current} << 32U | own.voters.next;
    if (const auto& beside = node_of(*target.owner).mixed) {
        stored.voters = 0;
        stored.position = beside->is_dispensable ? state::position_unset : state::position_mixed;
    }
    if (records_of(target).position == state::position_trailing &&
        stored.position != state::position_trailing) {
        device.store_after_peer_writes();
    }
    update_peer_records(target, stored);
    if (stored != records_of(target)) {
        records_of(target) = stored;
        device.mark_superblock();
    }
}

} // namespace lockstep::replica::mesh

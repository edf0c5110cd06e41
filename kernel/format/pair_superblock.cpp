#include "kernel/format/pair_superblock.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::format {

namespace {

constexpr std::uint32_t flags_of_node =
    md_flag_v09::unconfirmed | md_flag::consistent | md_flag::primary_ind |
    md_flag::was_up_to_date | md_flag::crashed_primary | md_flag::al_clean | md_flag::al_disabled;

// In v08, and in a record.
constexpr std::array<std::pair<std::uint32_t, std::uint32_t>, 4> flags_of_peer = {{
    {md_flag::has_differences, peer_flag::has_differences},
    {md_flag::connected_ind, peer_flag::connected},
    {md_flag::peer_out_dated, peer_flag::outdated},
    {md_flag::full_sync, peer_flag::full_sync},
}};

bool was_never_seen(const superblock_v09& value, std::uint32_t id) {
    const peer_record& record = value.peers.at(id);
    return static_cast<std::int32_t>(id) != value.node_id && record.bitmap_index < 0 &&
           (record.flags & peer_flag::node_exists) == 0;
}

result<> check_whose(const superblock_v09& value, node_ids configured) {
    if (configured.own && value.node_id >= 0 &&
        std::cmp_not_equal(value.node_id, *configured.own)) {
        return fail(fmt::format("this is the disk of node {}, and this node has node-id {}",
                                value.node_id, *configured.own),
                    "superblock", "check node-id in the configuration, and the disk's name",
                    attach_error::md_invalid);
    }
    std::vector<std::uint32_t> peers;
    for (std::uint32_t id = 0; id < value.peers.size(); ++id) {
        if (value.peers.at(id).bitmap_index >= 0 || id == configured.peer) {
            peers.push_back(id);
        }
    }
    if (peers.size() > 1 && !configured.has_several) {
        return fail(fmt::format("this disk tracks the nodes {} as peers, but a pair has only one",
                                fmt::join(peers, ", ")),
                    "superblock",
                    "configure them all, or remove the former peers: drbdmeta MINOR v09 DISK INDEX "
                    "forget-peer --node-id NUMBER",
                    attach_error::md_invalid);
    }
    return {};
}

void take_ids(superblock_v09& value, node_ids configured) {
    if (configured.own) {
        value.node_id = static_cast<std::int32_t>(*configured.own);
    }
    if (configured.has_several || !configured.peer ||
        value.peers.at(*configured.peer).bitmap_index >= 0) {
        return;
    }
    value.peers.at(*configured.peer).bitmap_index = 0;
    for (std::uint32_t id = 0; id < value.peers.size(); ++id) {
        if (was_never_seen(value, id)) {
            value.peers.at(id).flags &= ~(peer_flag::connected | peer_flag::outdated);
        }
    }
}

superblock as_v08(const superblock_v09& value) {
    const peer_record& peer = value.peers.at(record_of_peer(value));
    superblock seen = static_cast<const superblock&>(value);
    seen.uuids = {value.uuids.current, peer.bitmap_uuid, {value.past[0], value.past[1]}};
    seen.flags &= flags_of_node;
    if (!value.has(md_flag::crashed_primary)) {
        seen.flags &= ~md_flag::primary_ind;
    }
    // Its last writes may be on this disk only.
    if (value.has(md_flag_v09::primary_lost_quorum)) {
        seen.flags |= md_flag::crashed_primary;
    }
    for (const auto& [in_v08, in_record] : flags_of_peer) {
        seen.flags |= (peer.flags & in_record) != 0 ? in_v08 : 0;
    }
    seen.magic = seen.has(md_flag::al_clean) ? magic_v08 : magic_v84_unclean;
    return seen;
}

// These count for DRBD 9's quorum: not for a number that may be nobody's.
void note_seen(peer_record& record, const superblock& value) {
    if (record.bitmap_index >= 0 && value.has(md_flag::connected_ind)) {
        record.flags |= peer_flag::device_seen | peer_flag::node_exists;
    }
}

void put_peer(peer_record& record, const superblock& value, bool with_fencing) {
    record.bitmap_uuid = value.uuids.bitmap;
    for (const auto& [in_v08, in_record] : flags_of_peer) {
        record.flags = value.has(in_v08) ? record.flags | in_record : record.flags & ~in_record;
    }
    record.flags =
        with_fencing ? record.flags | peer_flag::fencing : record.flags & ~peer_flag::fencing;
    note_seen(record, value);
}

void put_past(superblock_v09& into, const std::array<std::uint64_t, 2>& youngest) {
    const auto older = std::exchange(into.past, {youngest[0], youngest[1]});
    std::size_t used = youngest.size();
    for (const std::uint64_t uuid : older) {
        if (used < into.past.size() && std::ranges::count(into.past, uuid) == 0) {
            into.past.at(used++) = uuid;
        }
    }
}

} // namespace

std::uint32_t record_of_peer(const superblock_v09& value) {
    std::optional<std::uint32_t> first_unseen;
    for (std::uint32_t id = 0; id < value.peers.size(); ++id) {
        if (value.peers.at(id).bitmap_index >= 0) {
            return id;
        }
        if (!first_unseen && was_never_seen(value, id)) {
            first_unseen = id;
        }
    }
    return first_unseen.value_or(0);
}

static void put_node(superblock_v09& stored, const superblock& value) {
    static_cast<superblock&>(stored) = value;
    stored.magic = magic_v09;
    stored.uuids = {.current = value.uuids.current};
    // Without "has quorum": what was so before we had the disk must not give it back.
    stored.flags &= flags_of_node;
    if (value.has(md_flag::primary_ind)) {
        stored.flags |= md_flag::crashed_primary;
    }
}

void put_pair(superblock_v09& stored, const superblock& value, bool with_fencing) {
    put_node(stored, value);
    stored.position = 0;
    stored.voters = 0;
    put_past(stored, value.uuids.history);
    const std::uint32_t peer = record_of_peer(stored);
    const bool has_number = stored.peers.at(peer).bitmap_index >= 0;
    for (std::uint32_t id = 0; id < stored.peers.size(); ++id) {
        if (id == peer || (!has_number && was_never_seen(stored, id))) {
            put_peer(stored.peers.at(id), value, with_fencing);
        }
    }
}

result<pair_superblock> pair_superblock::decode(const_byte_span block, node_ids configured) {
    pair_superblock made;
    made.found_ = decode_superblock(block);
    if (made.found_.magic != magic_v09) {
        made.timed_bitmaps_ = made.bitmaps_with_uuid(made.found_);
        return made;
    }
    superblock_v09& value = made.v09_.emplace(decode_superblock_v09(block));
    return check_peers(value).and_then([&] { return check_whose(value, configured); }).map([&] {
        take_ids(value, configured);
        made.found_ = as_v08(value);
        made.has_several_ = configured.has_several;
        made.timed_bitmaps_ = made.bitmaps_with_uuid(made.found_);
        for (const peer_record& each : value.peers) {
            const bool lacks_all =
                each.bitmap_index >= 0 && (each.flags & peer_flag::full_sync) != 0;
            made.found_.flags |= lacks_all ? md_flag::full_sync : 0;
        }
        made.remembers_fencing_ =
            configured.own && !configured.peer &&
            (value.peers.at(record_of_peer(value)).flags & peer_flag::fencing) != 0;
        return made;
    });
}

void pair_superblock::open_to_several(const superblock& value, node_ids configured) {
    take_ids(*v09_, configured);
    put_pair(*v09_, value, false);
    has_several_ = true;
}

std::uint32_t pair_superblock::bitmap_index() const {
    const std::int32_t index = v09_ ? v09_->peers.at(record_of_peer(*v09_)).bitmap_index : 0;
    return static_cast<std::uint32_t>(std::max(index, 0));
}

void pair_superblock::remember(const std::array<std::uint64_t, 2>& youngest) {
    if (v09_) {
        put_past(*v09_, youngest);
    }
}

void pair_superblock::remember_peer(const superblock& value) {
    if (v09_ && !has_several_) {
        note_seen(v09_->peers.at(record_of_peer(*v09_)), value);
    }
}

std::span<const std::uint64_t> pair_superblock::past() const {
    return v09_ ? v09_->past : std::span<const std::uint64_t>{};
}

std::uint32_t pair_superblock::bitmaps_with_uuid(const superblock& value) const {
    if (!has_several_) {
        return value.uuids.bitmap != 0 ? 1U << bitmap_index() : 0;
    }
    std::uint32_t mask = 0;
    for (const peer_record& each : v09_->peers) {
        if (each.bitmap_index >= 0 && each.bitmap_uuid != 0) {
            mask |= 1U << static_cast<unsigned>(each.bitmap_index);
        }
    }
    return mask;
}

void pair_superblock::update_bitmap_times(const superblock& value, std::uint64_t unix_time,
                                          checkpoint_block& into) {
    const std::uint32_t before = std::exchange(timed_bitmaps_, bitmaps_with_uuid(value));
    for (std::uint32_t index = 0; index < into.bitmap_times.size(); ++index) {
        if ((timed_bitmaps_ >> index & 1U) == 0) {
            into.bitmap_times.at(index) = 0;
        } else if ((before >> index & 1U) == 0) {
            into.bitmap_times.at(index) = unix_time;
        }
    }
}

void pair_superblock::encode(const superblock& value, bool with_fencing, byte_span block) const {
    if (!v09_) {
        format::encode(value, block);
        return;
    }
    superblock_v09 stored = *v09_;
    if (has_several_) {
        put_node(stored, value);
        for (peer_record& each : stored.peers) {
            each.flags |=
                each.bitmap_index >= 0 && value.has(md_flag::full_sync) ? peer_flag::full_sync : 0;
        }
    } else {
        put_pair(stored, value, with_fencing || remembers_fencing_);
    }
    format::encode(stored, block);
}

std::uint32_t pair_superblock::part_before(std::uint32_t end,
                                           std::uint32_t logical_block_bytes) const {
    if (!v09_ || end == logical_block_bytes) {
        return 0;
    }
    const std::uint32_t history = v09_history_at / logical_block_bytes * logical_block_bytes;
    const std::uint32_t record = v09_record_at(record_of_peer(*v09_));
    const bool lies_between = record >= logical_block_bytes && record < history;
    return lies_between && end > history ? history : logical_block_bytes;
}

} // namespace lockstep::format

#include "metadata_tools.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "kernel/format/activity_log.hpp"
#include "kernel/format/al_replay.hpp"
#include "kernel/format/bitmap.hpp"
#include "kernel/format/pair_superblock.hpp"
#include "kernel/format/roll_back.hpp"
#include "kernel/state/lineage.hpp"

namespace lockstep::simulation {

format::geometry layout_of(const metadata_place& at) {
    const bool internal = at.where.kind == format::placement_kind::internal;
    const std::uint64_t sectors = internal ? at.data_sectors : at.device->sectors();
    const auto made = format::lay_out(at.where, sectors * 512, at.data_sectors * 512, {},
                                      std::max(at.v09_bitmaps, 1U));
    LOCKSTEP_CHECK(made.has_value());
    return *made;
}

namespace {

void write_empty_log(const metadata_place& at, const format::checkpoint_block& kept = {}) {
    const auto layout = layout_of(at);
    std::array<std::byte, format::block_bytes> block{};
    format::encode_al_initialized(block);
    for (std::uint64_t done = 0; done < layout.activity_log_bytes; done += block.size()) {
        if (done + block.size() == layout.activity_log_bytes) {
            format::encode(kept, block);
        }
        at.device->write_now(layout.activity_log_offset + done, block);
    }
}

void mark(const metadata_place& at, const format::superblock& value,
          const std::vector<std::uint32_t>& extents) {
    const auto layout = layout_of(at);
    const std::uint64_t bits = format::bitmap_bits(value.la_size_sectors);
    std::vector<std::byte> area(format::bitmap_bytes_on_disk(value.la_size_sectors, layout.peers));
    at.device->read_now(layout.bitmap_offset, area);
    for (const std::uint32_t extent : extents) {
        const std::uint64_t first = extent * format::bits_per_al_extent;
        const std::uint64_t end = std::min(first + format::bits_per_al_extent, bits);
        for (std::uint64_t bit = first; bit < end; bit += 32) {
            for (std::uint64_t peer = 0; peer < layout.peers; ++peer) {
                format::set_bits(area, 0, bit * layout.peers + peer * 32,
                                 std::min<std::uint64_t>(32, end - bit));
            }
        }
    }
    at.device->write_now(layout.bitmap_offset, area);
}

format::pair_superblock read_stored(const metadata_place& at) {
    std::array<std::byte, format::block_bytes> block{};
    at.device->read_now(layout_of(at).superblock_offset, block);
    const auto found = format::pair_superblock::decode(block, {{}, {}, at.is_in_mesh});
    LOCKSTEP_CHECK(found.has_value());
    return *found;
}

void write_as(const format::pair_superblock& form, const metadata_place& at,
              const format::superblock& value) {
    std::array<std::byte, format::block_bytes> block{};
    form.encode(value, false, block);
    at.device->write_now(layout_of(at).superblock_offset,
                         byte_span(block).first(form.is_v09() ? block.size() : 512));
}

} // namespace

static std::uint64_t checkpoint_block_offset(const metadata_place& at) {
    const auto layout = layout_of(at);
    return layout.activity_log_offset +
           format::checkpoint_block_index(layout.striping) * format::block_bytes;
}

format::checkpoint_block read_checkpoints(const metadata_place& at) {
    std::array<std::byte, format::block_bytes> block{};
    at.device->read_now(checkpoint_block_offset(at), block);
    return format::decode_checkpoint_block(block);
}

void write_checkpoints(const metadata_place& at, const format::checkpoint_block& value) {
    std::array<std::byte, format::block_bytes> block{};
    format::encode(value, block);
    at.device->write_now(checkpoint_block_offset(at), block);
}

void write_superblock(const metadata_place& at, const format::superblock& value) {
    write_as(read_stored(at), at, value);
}

format::superblock read_superblock(const metadata_place& at) {
    return read_stored(at).found();
}

void create_metadata(const metadata_place& at) {
    const auto layout = layout_of(at);
    write_empty_log(at);
    if (at.v09_bitmaps == 0) {
        write_as({}, at, format::new_superblock(layout));
        return;
    }
    std::array<std::byte, format::block_bytes> block{};
    format::encode(format::new_superblock_v09(layout), block);
    at.device->write_now(layout.superblock_offset, block);
}

void create_metadata_in_sync(const metadata_place& at, std::uint64_t current_uuid,
                             std::uint64_t size_sectors) {
    const auto layout = layout_of(at);
    create_metadata(at);
    auto value = format::new_superblock(layout);
    value.la_size_sectors = size_sectors != 0 ? size_sectors : layout.data_sectors_max;
    value.uuids.current = current_uuid;
    value.flags |= format::md_flag::consistent | format::md_flag::was_up_to_date;
    std::array<std::byte, format::block_bytes> zeroes{};
    const std::uint64_t bytes = format::bitmap_bytes_on_disk(value.la_size_sectors, layout.peers);
    for (std::uint64_t done = 0; done < bytes; done += zeroes.size()) {
        at.device->write_now(layout.bitmap_offset + done, zeroes);
    }
    write_superblock(at, value);
}

void apply_activity_log(const metadata_place& at) {
    auto value = read_superblock(at);
    if (value.magic == format::magic_v08 && value.has(format::md_flag::al_clean)) {
        return;
    }
    const auto layout = layout_of(at);
    std::vector<std::byte> area(layout.activity_log_bytes);
    at.device->read_now(layout.activity_log_offset, area);
    const auto replay = format::replay_activity_log(value, area);
    LOCKSTEP_CHECK(replay.outcome != format::al_outcome::no_valid_block &&
                   replay.outcome != format::al_outcome::no_update);
    if (replay.outcome == format::al_outcome::active_set) {
        if (value.has(format::md_flag::primary_ind)) {
            mark(at, value, replay.extents);
        }
        write_empty_log(at, read_checkpoints(at));
    }
    value.flags |= format::md_flag::al_clean;
    value.magic = format::magic_v08;
    write_superblock(at, value);
}

bool has_metadata(const metadata_place& at) {
    const auto magic = read_superblock(at).magic;
    return magic == format::magic_v08 || magic == format::magic_v84_unclean;
}

void follow_growth(const metadata_place& at, std::uint64_t sectors) {
    apply_activity_log(at);
    const auto stored = read_stored(at);
    auto value = stored.found();
    LOCKSTEP_CHECK(value.magic == format::magic_v08);
    std::vector<std::byte> bits(
        format::bitmap_bytes_on_disk(value.la_size_sectors, layout_of(at).peers));
    at.device->read_now(layout_of(at).bitmap_offset, bits);
    const metadata_place end{at.device, at.where, sectors, at.v09_bitmaps, at.is_in_mesh};
    const auto layout = layout_of(end);
    write_empty_log(end, read_checkpoints(at));
    at.device->write_now(layout.bitmap_offset, bits);
    value.md_size_sectors = layout.md_size_sectors;
    value.al_offset_sectors = layout.al_offset_sectors;
    value.bm_offset_sectors = layout.bm_offset_sectors;
    write_as(stored, end, value);
}

void roll_back(const metadata_place& at, disk& data, const disk::image& saved, bool is_cut_off) {
    std::array<std::byte, format::block_bytes> bytes{};
    at.device->read_now(layout_of(at).superblock_offset, bytes);
    format::superblock_v09 block;
    format::superblock& common = block;
    if (at.v09_bitmaps != 0) {
        block = format::decode_superblock_v09(bytes);
        for (format::peer_record& peer : block.peers) {
            peer.flags |= format::peer_flag::full_sync;
        }
    } else {
        common = read_superblock(at);
        block.flags |= format::md_flag::full_sync;
    }
    format::checkpoint_block point = read_checkpoints(at).checked_against(block.uuids.current);
    LOCKSTEP_CHECK(point.rollback_id != 0);
    format::begin_roll_back(block, point);
    for (const auto& [index, content] : saved) {
        data.write_now(index * format::block_bytes, content);
        if (is_cut_off) {
            break;
        }
    }
    if (!is_cut_off) {
        format::finish_roll_back(block, point);
    }
    write_checkpoints(at, point);
    if (at.v09_bitmaps == 0) {
        write_superblock(at, common);
        return;
    }
    format::encode(block, bytes);
    at.device->write_now(layout_of(at).superblock_offset, bytes);
}

void await_discard(const metadata_place& at, std::uint32_t nodes) {
    const std::uint64_t uuid = read_superblock(at).uuids.current;
    format::checkpoint_block block = read_checkpoints(at).checked_against(uuid);
    block.valid_for = {uuid, uuid};
    block.awaited_discards = nodes;
    write_checkpoints(at, block);
}

void mark_as_mixed(const metadata_place& at) {
    std::array<std::byte, format::block_bytes> block{};
    at.device->read_now(layout_of(at).superblock_offset, block);
    format::superblock_v09 stored = format::decode_superblock_v09(block);
    if (std::exchange(stored.position, state::position_mixed) != state::position_mixed) {
        format::encode(stored, block);
        at.device->write_now(layout_of(at).superblock_offset, block);
    }
}

} // namespace lockstep::simulation

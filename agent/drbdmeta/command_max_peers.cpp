// set-max-peers: room for more peers, in place. Generations, activity log and bitmaps stay; the new
// bitmaps are nobody's, and so are full. Metadata of v08 are converted on the way.
//
// While bits move the superblock has the old layout, and asks for a full sync: a crash costs time.
#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"

#include "kernel/format/peer_bitmaps.hpp"

namespace lockstep::drbdmeta {

namespace {

// Of one bitmap, at a time.
constexpr std::uint64_t widened_piece_bytes = 128U << 10U;

struct bitmap_area {
    std::uint64_t offset;
    std::uint64_t bytes;
    std::uint32_t peers;
};

bitmap_area area_of(const metadata& stored) {
    return {stored.at().bitmap, stored.bitmap_bytes(), stored.block.bitmaps};
}

// The last piece takes what is left over.
result<> widen_piece(md_device& device, const bitmap_area& from, const bitmap_area& to,
                     std::uint64_t begin, bool is_last) {
    const auto bytes_in = [&](const bitmap_area& area) {
        return is_last ? area.bytes - begin * area.peers : widened_piece_bytes * area.peers;
    };
    aligned_buffer before(bytes_in(from));
    aligned_buffer after(bytes_in(to));
    if (auto read = device.read(from.offset + begin * from.peers, before.all(), "bitmap"); !read) {
        return read;
    }
    std::ranges::fill(after.all(), std::byte{0});
    for (std::uint32_t index = 0; index < to.peers; ++index) {
        std::vector<std::byte> own(format::peer_bitmap_bytes(after.size(), to.peers, index),
                                   std::byte{0xff});
        if (index < from.peers) {
            own.resize(std::min<std::uint64_t>(
                own.size(), format::peer_bitmap_bytes(before.size(), from.peers, index)));
            format::take_peer_bitmap(before.all(), from.peers, index, own);
        }
        format::put_peer_bitmap(own, to.peers, index, after.all());
    }
    return device.write(to.offset + begin * to.peers, after.all(), "bitmap");
}

// The two areas overlap, and nothing may be overwritten that is still to be read: downwards where
// both begin at the same place, upwards where the new one begins earlier.
result<> widen_bitmaps(md_device& device, const bitmap_area& from, const bitmap_area& to) {
    const std::uint64_t pieces =
        std::max<std::uint64_t>(from.bytes / from.peers / widened_piece_bytes, 1);
    for (std::uint64_t turn = 0; turn < pieces; ++turn) {
        const std::uint64_t piece = to.offset == from.offset ? pieces - 1 - turn : turn;
        if (auto moved =
                widen_piece(device, from, to, piece * widened_piece_bytes, piece + 1 == pieces);
            !moved) {
            return moved;
        }
    }
    return {};
}

result<> check_room_for(metadata& target, std::uint32_t peers) {
    const format::superblock_v09 old = target.block;
    if (old.la_size_sectors == 0) { // then nothing says where the data end
        return stop(20, "These meta data were never used: replace them with create-md.\n");
    }
    if (peers < old.bitmaps) {
        return stop(20, fmt::format("{} has room for {} peers, and that can only grow.\n",
                                    target.device().name(), old.bitmaps));
    }
    target.block.bitmaps = peers;
    const bool fits =
        target.relocate().has_value() && target.max_usable_sectors() >= old.la_size_sectors;
    const std::uint64_t bitmaps_mib = target.bitmap_bytes() >> 20U;
    target.block = old;
    if (!fits) {
        return stop(
            20,
            fmt::format("{} has no room for the bitmaps of {} peers; nothing was changed.\nEnlarge "
                        "it by {} MiB, and try again. Do not run drbdadm resize in between.\n",
                        target.device().name(), peers, bitmaps_mib + bitmaps_mib / 512 + 2));
    }
    return {};
}

result<> widen(metadata& target, std::uint32_t peers) {
    const format::superblock_v09 old = target.block;
    const bitmap_area from = area_of(target);
    target.ask_for_full_sync();
    return target.write_superblock()
        .and_then([&] {
            target.block = old;
            target.block.bitmaps = peers;
            return target.relocate();
        })
        .and_then([&] { return widen_bitmaps(target.device(), from, area_of(target)); })
        .and_then([&] { return target.write_superblock(); });
}

} // namespace

outcome set_max_peers(const session& with) {
    if (with.call.version != md_version::v09) {
        return stop(20, fmt::format("{} is for v09: name that format, also for metadata of v08\n",
                                    with.call.command->name));
    }
    with.expect_arguments(1);
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    metadata& target = *opened;
    if (target.found() == md_found::nowhere) {
        if (auto looked = target.look_for(md_version::v08); !looked) {
            return tl::unexpected(looked.error());
        }
    }
    if (target.found() == md_found::nowhere) {
        return stop(1, "No valid meta data found: on a new disk create-md makes them\n");
    }
    const std::uint32_t peers = with.call.max_peers;
    if (!with.call.command->modifies) {
        return check_room_for(target, peers).map([&] {
            with.out.print(fmt::format("{} has room for the bitmaps of {} peers.\n",
                                       target.device().name(), peers));
            return 0;
        });
    }
    return check_room_for(target, peers)

        .and_then([&] {
            return target.found() == md_found::here ? result<>() : move_after_resize(target);
        })
        .and_then(
            [&] { return target.version() == md_version::v09 ? result<>() : convert(target); })
        .and_then([&] { return target.block.bitmaps == peers ? result<>() : widen(target, peers); })
        .map([&] {
            target.record_device();
            with.out.print(fmt::format("The meta data have room for {} peers.\n", peers));
            return 0;
        });
}

} // namespace lockstep::drbdmeta

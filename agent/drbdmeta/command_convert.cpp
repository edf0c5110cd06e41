// Metadata of the other version become those of this one: create-md offers it.
//
// v09 to v08. Of several peers' bitmaps one is made, and of their generations one is kept:
//
//   peers with a bitmap     generations they were lost in      v08 gets
//   none seen yet           that of the first sync, or none    what all unseen nodes lack
//   one                     any                                its bitmap and its generation
//   several                 at most one                        the bits of all: more is synced than
//                                                              need be, nothing is left out
//   several                 two or more                        refused: forget-peer first
//
// The activity log stays as it is and is applied as that of v08. While bits move, the superblock
// still says v09 and asks for a full sync: a crash costs time, and the conversion begins again.
//
// v08 to v09. A v09 disk learns at its first attach who its peer is, so nothing can be said of the
// peer before: converted is what owes it nothing.
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"
#include "kernel/base/check.hpp"
#include "kernel/format/bitmap.hpp"
#include "kernel/format/peer_bitmaps.hpp"

namespace lockstep::drbdmeta {

namespace {

namespace flag = format::md_flag;
namespace peer_flag = format::peer_flag;

// Of the bitmap of v08 that is made at a time.
constexpr std::uint64_t converted_piece_bytes = 256U << 10U;

// Whom the one peer of v08 stands for.
struct partner {
    std::vector<std::uint32_t> ids;
    std::vector<std::uint32_t> bitmaps;
    std::uint64_t lost_in = 0; // generation; 0: it is not behind
    std::uint32_t flags = 0;
};

std::vector<std::uint32_t> peers_with(const format::superblock_v09& block, std::uint32_t flags) {
    std::vector<std::uint32_t> ids;
    for (std::uint32_t id = 0; id < block.peers.size(); ++id) {
        const auto& peer = block.peers.at(id);
        const bool own = static_cast<std::int32_t>(id) == block.node_id;
        if (!own && peer.bitmap_index >= 0 && (peer.flags & flags) == flags) {
            ids.push_back(id);
        }
    }
    return ids;
}

partner partner_in(const format::superblock_v09& block) {
    partner found;
    found.ids = peers_with(block, peer_flag::device_seen);
    if (found.ids.empty()) {
        found.ids = peers_with(block, 0);
    }
    if (!found.ids.empty()) {
        for (const std::uint32_t id : found.ids) {
            found.bitmaps.push_back(static_cast<std::uint32_t>(block.peers.at(id).bitmap_index));
        }
        return found;
    }
    // Nobody's bitmaps are all alike.
    found.bitmaps.push_back(0);
    for (std::uint32_t id = 0; id < block.peers.size(); ++id) {
        if (static_cast<std::int32_t>(id) != block.node_id) {
            found.ids.push_back(id);
        }
    }
    return found;
}

result<partner> choose_partner(const metadata& stored) {
    const auto& block = stored.block;
    partner chosen = partner_in(block);
    std::set<std::uint64_t> generations;
    std::string list;
    bool all_outdated = true;
    for (const std::uint32_t id : chosen.ids) {
        const auto& peer = block.peers.at(id);
        if (peer.bitmap_uuid != 0) {
            generations.insert(peer.bitmap_uuid);
            list +=
                fmt::format("  node {}, missing since generation {:016X}\n", id, peer.bitmap_uuid);
        }
        chosen.flags |= peer.flags;
        all_outdated = all_outdated && (peer.flags & peer_flag::outdated) != 0;
    }
    if (!all_outdated) {
        chosen.flags &= ~peer_flag::outdated;
    }
    if (generations.size() > 1) {
        return stop(20, fmt::format("{} tracks several peers with different out-of-sync data, and "
                                    "v08 has room for one:\n"
                                    "{}Remove the other peers first: drbdmeta MINOR v09 {} INDEX "
                                    "forget-peer --node-id NUMBER\n",
                                    stored.device().name(), list, stored.device().name()));
    }
    if (!generations.empty()) {
        chosen.lost_in = *generations.begin();
    }
    return chosen;
}

// The area of v09 that is read and the one of v08 that is written overlap. With the pieces in the
// right order nothing is overwritten that is still to be read: upwards where both begin at the
// same place, as on external metadata, downwards where both end there.
class bitmap_move {
public:
    bitmap_move(metadata& target, const partner& chosen, const format::geometry& made)
        : target_(target), chosen_(chosen), made_(made), from_(target.at().bitmap),
          peers_(target.block.bitmaps), source_bytes_(target.bitmap_bytes()),
          bytes_(format::bitmap_bytes_on_disk(target.block.la_size_sectors)),
          area_(2 * converted_piece_bytes * peers_), own_(2 * converted_piece_bytes) {}

    result<> run() {
        const std::uint64_t pieces = std::max<std::uint64_t>(bytes_ / converted_piece_bytes, 1);
        const bool down = made_.where.kind == format::placement_kind::internal;
        console::progress progress(target_.out());
        for (std::uint64_t i = 0; i < pieces && bytes_ != 0; ++i) {
            // The last one takes what is left over.
            const std::uint64_t piece = down ? pieces - 1 - i : i;
            const std::uint64_t begin = piece * converted_piece_bytes;
            const std::uint64_t end = piece + 1 == pieces ? bytes_ : begin + converted_piece_bytes;
            if (auto moved = move(begin, end, down); !moved) {
                return moved;
            }
            progress.show(i + 1, pieces);
        }
        return clear_rest();
    }

private:
    result<> move(std::uint64_t begin, std::uint64_t end, bool down) {
        const std::uint64_t first = begin * peers_;
        const auto area = area_.first(std::min(end * peers_, source_bytes_) - first);
        const auto own = own_.first(end - begin);
        if (auto read = target_.device().read(from_ + first, area, "bitmap of v09"); !read) {
            return read;
        }
        std::fill(own.begin(), own.end(), std::byte{0});
        for (const std::uint32_t index : chosen_.bitmaps) {
            const auto bytes = format::peer_bitmap_bytes(area.size(), peers_, index);
            format::add_peer_bitmap(area, peers_, index,
                                    own.first(std::min<std::uint64_t>(own.size(), bytes)));
        }
        format::clear_tail(own, begin * 8, format::bitmap_bits(target_.block.la_size_sectors));
        const std::uint64_t to = made_.bitmap_offset + begin;
        LOCKSTEP_CHECK(down ? begin == 0 || to >= from_ + first
                            : to + own.size() <= from_ + first + area.size());
        return target_.device().write(to, own, "bitmap of v08");
    }

    // What is left of the old bitmaps in the new one's room.
    result<> clear_rest() {
        const std::uint64_t room = std::min(made_.bitmap_bytes_max, source_bytes_);
        return room <= bytes_ ? result<>()
                              : target_.device().zero(made_.bitmap_offset + bytes_, room - bytes_,
                                                      bitmap_mode::automatic);
    }

    metadata& target_;
    const partner& chosen_;
    const format::geometry& made_;
    std::uint64_t from_;
    std::uint32_t peers_;
    std::uint64_t source_bytes_;
    std::uint64_t bytes_; // of the new bitmap
    aligned_buffer area_;
    aligned_buffer own_;
};

// As v08 has them: those of the node in the same places, and those of its peer.
std::uint32_t converted_flags(const format::superblock_v09& old, const partner& chosen) {
    std::uint32_t flags = old.flags & (flag::consistent | flag::primary_ind | flag::was_up_to_date |
                                       flag::crashed_primary | flag::al_clean | flag::al_disabled);
    const auto take = [&](std::uint32_t theirs, std::uint32_t ours) {
        flags |= (chosen.flags & theirs) != 0 ? ours : 0;
    };
    take(peer_flag::connected, flag::connected_ind);
    take(peer_flag::outdated, flag::peer_out_dated);
    take(peer_flag::full_sync, flag::full_sync);
    // Its last writes may be on this disk only, as those of a Primary that has crashed.
    if (old.has(format::md_flag_v09::primary_lost_quorum)) {
        flags |= flag::crashed_primary;
    }
    return flags;
}

// Everything that both versions have, but the layout, and how large the peer's requests may be: the
// peer changes, too.
void take_common(format::superblock& into, const format::superblock& from) {
    into.la_size_sectors = from.la_size_sectors;
    into.uuids.current = from.uuids.current;
    into.device_uuid = from.device_uuid;
    into.al_nr_extents = from.al_nr_extents;
}

result<> to_v08(metadata& target) {
    if (target.block.blocks_per_bit() != 1) {
        return stop(20,
                    fmt::format("A bit of the bitmap of {} covers {} bytes, and v08 has no room "
                                "for one of 4096. Keep v09.\n",
                                target.device().name(), target.block.bytes_per_bit));
    }
    const auto chosen = choose_partner(target);
    if (!chosen) {
        return tl::unexpected(chosen.error());
    }
    if (chosen->bitmaps.size() > 1) {
        target.out().remark(
            fmt::format("{} peers have had a disk: their bitmaps are merged for the new peer.\n",
                        chosen->bitmaps.size()));
    }
    const format::superblock_v09 old = target.block;
    const auto made =
        format::lay_out(target.call().where, target.device().size(), 0, old.striping());
    if (!made) {
        return stop(10, fmt::format("{}: {}\n", target.device().name(), made.error().text()));
    }
    if (old.bitmaps != 1) {
        target.ask_for_full_sync();
        auto moved = target.write_superblock().and_then(
            [&] { return bitmap_move(target, *chosen, *made).run(); });
        if (!moved) {
            return moved;
        }
    }
    return target.renew(md_version::v08, old.striping()).and_then([&] {
        take_common(target.block, old);
        target.block.peer_max_bio_size = target.call().peer_max_bio_size;
        target.block.uuids = {old.uuids.current, chosen->lost_in, {old.past[0], old.past[1]}};
        target.block.flags = converted_flags(old, *chosen);
        target.block.magic =
            old.has(flag::al_clean) ? format::magic_v08 : format::magic_v84_unclean;
        return target.write_superblock();
    });
}

result<std::uint64_t> count_set_bits(metadata& stored) {
    aligned_buffer buffer(converted_piece_bytes);
    std::uint64_t count = 0;
    for (std::uint64_t done = 0; done < stored.bitmap_bytes();) {
        const auto piece =
            buffer.first(std::min(converted_piece_bytes, stored.bitmap_bytes() - done));
        if (auto read = stored.device().read(stored.at().bitmap + done, piece, "bitmap"); !read) {
            return tl::unexpected(read.error());
        }
        count += format::count_bits(piece);
        done += piece.size();
    }
    return count;
}

result<> to_v09(metadata& target) {
    const format::superblock_v09 old = target.block;
    const auto bits = count_set_bits(target);
    if (!bits) {
        return tl::unexpected(bits.error());
    }
    // The log of a Primary that was not applied holds bits that are still to be set.
    const bool log_counts = !target.al_clean() && old.has(flag::primary_ind);
    if (*bits != 0 || old.uuids.bitmap != 0 || old.has(flag::full_sync) || log_counts) {
        return stop(20, fmt::format("The peer of {} may be out of sync, and v09 cannot record that "
                                    "before the first connection.\n"
                                    "Connect both nodes, wait until they are in sync, take the "
                                    "resource down, and convert then.\n",
                                    target.device().name()));
    }
    return target.renew(md_version::v09, old.striping()).and_then([&] {
        take_common(target.block, old);
        target.block.peer_max_bio_size = target.call().peer_max_bio_size;
        target.block.past[0] = old.uuids.history[0];
        target.block.past[1] = old.uuids.history[1];
        constexpr std::uint32_t of_peer = flag::connected_ind | flag::peer_out_dated;
        target.block.flags = old.flags & ~of_peer;
        if (!target.al_clean()) {
            target.block.flags &= ~flag::al_clean;
        }
        // Which number the peer has is not known: the original takes the first.
        target.block.peers[0].flags = (old.has(flag::connected_ind) ? peer_flag::connected : 0) |
                                      (old.has(flag::peer_out_dated) ? peer_flag::outdated : 0);
        return target.write_superblock();
    });
}

} // namespace

result<> convert(metadata& target) {
    LOCKSTEP_CHECK(target.found() == md_found::here);
    return target.version() == md_version::v09 ? to_v08(target) : to_v09(target);
}

} // namespace lockstep::drbdmeta

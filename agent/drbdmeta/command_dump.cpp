// dump-md: everything in the metadata as text.
#include <limits.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>

#include <fmt/format.h>

#include "agent/drbdmeta/al_listing.hpp"
#include "agent/drbdmeta/commands.hpp"
#include "agent/drbdmeta/dump_lexer.hpp"
#include "agent/drbdmeta/dump_writer.hpp"
#include "kernel/format/peer_bitmaps.hpp"

namespace lockstep::drbdmeta {

namespace {

std::string head(const invocation& call) {
    std::array<char, HOST_NAME_MAX + 1> host = {};
    ::gethostname(host.data(), host.size() - 1);
    std::array<char, 64> date = {};
    const std::time_t now = std::time(nullptr);
    std::tm local = {};
    localtime_r(&now, &local);
    std::strftime(date.data(), date.size(), "%F %T %z", &local);
    std::string text =
        fmt::format("# DRBD meta data dump\n# {} [{}]\n# {}>", date.data(), now, host.data());
    for (const auto& word : call.words) {
        text += " " + word;
    }
    return text + "\n#\n\n";
}

std::string unclean_mark() {
    // Not a comment on purpose: restore-md must stumble over it.
    return "This_is_an_unclean_meta_data_dump._Don't_trust_the_bitmap.\n"
           "# You should \"apply-al\" first, if you plan to restore this.\n\n";
}

// Where the areas were found, which is not where they should be if the device has grown.
md_offsets found_at(const metadata& source, std::string& text) {
    if (source.found() == md_found::here) {
        return source.at();
    }
    const last_known known = source.known().value();
    const md_offsets expected = source.at();
    const std::uint64_t old =
        format::superblock_offset(source.call().where, known.size).value_or(0);
    text += fmt::format("#\n### Device seems to have been resized!\n"
                        "### dumping meta data from the last known position\n"
                        "### current size of {}: {} byte\n"
                        "### expected position of meta data:\n"
                        "## md_offset {}\n## al_offset {}\n## bm_offset {}\n"
                        "### last known size of {}: {} byte\n"
                        "### adjusted position of meta data:\n",
                        source.call().device, source.device_size(), expected.superblock,
                        expected.activity_log, expected.bitmap,
                        known.name.empty() ? "-?-" : known.name, known.size);
    return offsets_of(source.block, old);
}

std::string generations(const format::superblock& block) {
    // drbd-utils 9.22 prints the flags of a peer, of which v08 has none: always zero. A dump is
    // compared with theirs, so it says the same here; get-gi shows the real ones.
    return fmt::format("uuid {{\n    0x{:016X}; 0x{:016X}; 0x{:016X}; 0x{:016X};\n"
                       "    flags 0x00000000;\n}}\n",
                       block.uuids.current, block.uuids.bitmap, block.uuids.history[0],
                       block.uuids.history[1]);
}

std::string flags_of(const format::peer_record& peer) {
    constexpr std::array names = {
        std::pair{format::peer_flag::connected, "connected"},
        std::pair{format::peer_flag::outdated, "<=outdated"},
        std::pair{format::peer_flag::fencing, "fencing"},
        std::pair{format::peer_flag::full_sync, "full-sync"},
        std::pair{format::peer_flag::device_seen, "seen"},
        std::pair{format::peer_flag::node_exists, "exists"},
    };
    std::string meaning;
    for (const auto& [bit, name] : names) {
        if ((peer.flags & bit) != 0) {
            meaning += fmt::format("{}{}", meaning.empty() ? " # " : " | ", name);
        }
    }
    return fmt::format("flags 0x{:08X};{}", peer.flags, meaning);
}

// Without `members`, which drbd-utils before 9.27 refuse to read.
std::string nodes(const format::superblock_v09& block) {
    std::string text = fmt::format("node-id {};\ncurrent-uuid 0x{:016X};\nflags 0x{:08X};\n",
                                   block.node_id, block.uuids.current, block.flags);
    for (std::size_t id = 0; id < block.peers.size(); ++id) {
        const auto& peer = block.peers.at(id);
        text += fmt::format("peer[{}] {{\n    bitmap-index {};\n    bitmap-uuid 0x{:016X};\n"
                            "    bitmap-dagtag 0x{:016X};\n    {}\n}}\n",
                            id, peer.bitmap_index, peer.bitmap_uuid, peer.bitmap_dagtag,
                            flags_of(peer));
    }
    text += "history-uuids {";
    for (std::size_t i = 0; i < block.past.size(); ++i) {
        text += fmt::format("{}0x{:016X};", i % 4 == 0 ? "\n        " : " ", block.past.at(i));
    }
    return text + "\n}\n";
}

std::string fields(const format::superblock& block, std::uint64_t bitmap_bytes) {
    return fmt::format("# al-extents {};\nla-size-sect {};\nbm-byte-per-bit {};\n"
                       "device-uuid 0x{:016X};\nla-peer-max-bio-size {};\nal-stripes {};\n"
                       "al-stripe-size-4k {};\n# bm-bytes {};\n",
                       block.al_nr_extents, block.la_size_sectors, block.bytes_per_bit,
                       block.device_uuid, block.peer_max_bio_size, block.al_stripes,
                       block.al_stripe_size_blocks, bitmap_bytes);
}

// A dump by drbd-utils lacks these. They decide resyncs, quorum and the block size.
std::string own_fields(const format::superblock_v09& block,
                       const format::checkpoint_table& counters, bool is_v09) {
    const auto line = [](std::string_view name, std::uint64_t value) {
        return value != 0 ? fmt::format("{}{} 0x{:016X};\n", own_field_prefix, name, value) : "";
    };
    std::string checkpoints;
    for (std::uint64_t index = 0; index < counters.size(); ++index) {
        const format::checkpoint& each = counters.at(index);
        if (each != format::checkpoint{}) {
            checkpoints += line("checkpoint-index", index) + line("checkpoint-own", each.own) +
                           line("checkpoint-seen", each.seen);
        }
    }
    return (is_v09 ? line("position", block.position) + line("voters", block.voters)
                   : line("v08-flags", block.flags & ~format::md_flag::al_clean)) +
           line("unbroken-sync", block.unbroken_sync) + line("device-block", block.device_block) +
           checkpoints;
}

// Prints one of the bitmaps that share the area; returns how many bits are set in it.
result<std::uint64_t> dump_bitmap(metadata& source, std::uint64_t offset, std::uint32_t index) {
    const std::uint64_t bytes = source.bitmap_bytes();
    const std::uint32_t peers = source.block.bitmaps;
    const console& out = source.out();
    bitmap_writer writer(
        format::peer_bitmap_bytes(bytes, peers, index),
        [&out](std::string_view text) { out.print(text); }, peers);
    if (bytes != 0) {
        // Each piece begins with the first word of all bitmaps.
        const std::uint64_t rows = std::uint64_t{format::block_bytes} * peers;
        aligned_buffer buffer(std::min(bytes, bitmap_writer::piece_bytes / rows * rows));
        std::vector<std::byte> own;
        for (std::uint64_t done = 0; done < bytes;) {
            const auto piece = buffer.first(std::min<std::uint64_t>(buffer.size(), bytes - done));
            if (auto read = source.device().read(offset + done, piece, "bitmap"); !read) {
                return tl::unexpected(read.error());
            }
            done += piece.size();
            if (peers == 1) {
                writer.feed(piece);
                continue;
            }
            own.resize(format::peer_bitmap_bytes(piece.size(), peers, index));
            format::take_peer_bitmap(piece, peers, index, own);
            writer.feed(own);
        }
    }
    writer.finish();
    return writer.bits_set();
}

result<> dump_bitmaps(metadata& source, std::uint64_t offset) {
    std::uint64_t bits_set = 0;
    for (std::uint32_t index = 0; index < source.block.bitmaps; ++index) {
        source.out().print(source.version() == md_version::v08 ? "bm "
                                                               : fmt::format("bitmap[{}] ", index));
        const auto dumped = dump_bitmap(source, offset, index);
        if (!dumped) {
            return tl::unexpected(dumped.error());
        }
        bits_set = *dumped;
    }
    // Of v09 that is the number of the last one: the original has it so.
    source.out().print(fmt::format("# bits-set {};\n", bits_set));
    return {};
}

} // namespace

outcome dump_md(const session& with) {
    constexpr int verbosity_of_log = 10;
    with.expect_arguments(0);
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    if (opened->found() == md_found::nowhere) {
        return stop_without_metadata(*opened);
    }
    const bool clean = opened->al_clean();
    if (!clean) {
        with.out.remark("Found meta data is \"unclean\", please apply-al first\n");
        if (!with.call.force) {
            return 1;
        }
    }
    const bool v09 = opened->version() == md_version::v09;
    std::string text = fmt::format("{}version \"{}\";\n\n{}{}# md_size_sect {}\n", head(with.call),
                                   name_of(opened->version()), clean ? "" : unclean_mark(),
                                   v09 ? fmt::format("max-peers {};\n", opened->block.bitmaps) : "",
                                   opened->block.md_size_sectors);
    const md_offsets at = found_at(*opened, text);
    text += fmt::format("# md_offset {}\n# al_offset {}\n# bm_offset {}\n\n", at.superblock,
                        at.activity_log, at.bitmap);
    with.out.print(text + (v09 ? nodes(opened->block) : generations(opened->block)) +
                   fields(opened->block, opened->bitmap_bytes()) +
                   own_fields(opened->block, opened->checkpoints.counters, v09));
    if (auto dumped = dump_bitmaps(*opened, at.bitmap); !dumped) {
        return tl::unexpected(dumped.error());
    }
    if (with.out.verbosity() >= verbosity_of_log && opened->found() == md_found::here) {
        const auto area = opened->read_activity_log();
        if (!area) {
            return tl::unexpected(area.error());
        }
        with.out.print(al_listing(opened->block, *area));
    }
    return 0;
}

} // namespace lockstep::drbdmeta

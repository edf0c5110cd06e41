// dump-superblock and hexdump-superblock: what lies in its place, also if that makes no sense.
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include "agent/drbdmeta/commands.hpp"

namespace lockstep::drbdmeta {

// As hexdump -C.
static std::string as_hexadecimal(std::string_view bytes, std::uint64_t offset) {
    constexpr std::size_t width = 16;
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += width) {
        const std::string_view row = bytes.substr(at, width);
        if (at != 0 && row == bytes.substr(at - width, width)) {
            text += text.ends_with("*\n") ? "" : "*\n";
            continue;
        }
        text += fmt::format("{:08x}", offset + at);
        std::string letters;
        for (const char each : row) {
            text += fmt::format("{} {:02x}", letters.size() % 8 == 0 ? " " : "",
                                static_cast<unsigned char>(each));
            letters += each >= ' ' && each <= '~' ? each : '.';
        }
        text += fmt::format("  |{}|\n", letters);
    }
    return text + fmt::format("{:08x}\n", offset + bytes.size());
}

static std::string as_json(const format::superblock_v09& block, md_version version) {
    const auto hex = [](std::uint64_t value) { return fmt::format("0x{:016X}", value); };
    nlohmann::ordered_json all{{"effective_size", block.la_size_sectors},
                               {"current_uuid", hex(block.uuids.current)},
                               {"device_uuid", hex(block.device_uuid)},
                               {"flags", hex(block.flags)}};
    if (version == md_version::v08) {
        all["bitmap_uuid"] = hex(block.uuids.bitmap);
        all["history_uuids"] = {hex(block.uuids.history[0]), hex(block.uuids.history[1])};
        return all.dump(2) + "\n";
    }
    all["node_id"] = block.node_id;
    all["bm_max_peers"] = block.bitmaps;
    for (const format::peer_record& each : block.peers) {
        all["peers"].push_back({{"bitmap_uuid", hex(each.bitmap_uuid)},
                                {"flags", hex(each.flags)},
                                {"bitmap_index", each.bitmap_index}});
    }
    for (const std::uint64_t each : block.past) {
        all["history_uuids"].push_back(hex(each));
    }
    return all.dump(2) + "\n";
}

outcome dump_superblock(const session& with) {
    with.expect_arguments(0);
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    if (opened->found() == md_found::at_last_known_place) {
        return stop(
            2, "The device has grown, and the superblock is not in its place: run check-resize\n");
    }
    const std::string& wanted = with.call.output_format;
    if (wanted == "json") {
        if (opened->found() != md_found::here) {
            return stop(3, "No valid meta data found: see the bytes with hexdump-superblock\n");
        }
        with.out.print(as_json(opened->block, opened->version()));
        return 0;
    }
    aligned_buffer buffer(format::block_bytes);
    const auto block = buffer.first(format::block_bytes);
    return opened->device().read(opened->superblock_offset(), block, "superblock").map([&] {
        const std::string_view bytes(reinterpret_cast<const char*>(block.data()), block.size());
        const bool is_for_people =
            std::string_view(with.call.command->name) == "hexdump-superblock" || wanted == "hex" ||
            (wanted.empty() && ::isatty(STDOUT_FILENO) != 0);
        with.out.print(is_for_people ? as_hexadecimal(bytes, opened->superblock_offset())
                                     : std::string(bytes));
        return opened->found() == md_found::here ? 0 : 3;
    });
}

} // namespace lockstep::drbdmeta

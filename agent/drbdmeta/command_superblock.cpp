// dump-superblock and hexdump-superblock: what lies in its place, also if that makes no sense.
#include <string>

#include <fmt/format.h>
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
    aligned_buffer buffer(format::block_bytes);
    const auto block = buffer.first(format::block_bytes);
    return opened->device().read(opened->superblock_offset(), block, "superblock").map([&] {
        const std::string_view bytes(reinterpret_cast<const char*>(block.data()), block.size());
        const bool is_for_people =
            std::string_view(with.call.command->name) == "hexdump-superblock" ||
            ::isatty(STDOUT_FILENO) != 0;
        with.out.print(is_for_people ? as_hexadecimal(bytes, opened->superblock_offset())
                                     : std::string(bytes));
        return opened->found() == md_found::here ? 0 : 3;
    });
}

} // namespace lockstep::drbdmeta

// Any v09 superblock on any device: either an error, or a layout inside the device, with a bitmap
// for each peer that has one.
#include <cstring>

#include "kernel/base/check.hpp"
#include "kernel/format/bitmap.hpp"
#include "kernel/format/pair_superblock.hpp"
#include "kernel/format/superblock_v09.hpp"

using namespace lockstep;
using namespace lockstep::format;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    constexpr std::size_t head = 10;
    if (size < head + superblock_used_bytes) {
        return 0;
    }
    const auto* bytes = reinterpret_cast<const std::byte*>(data);
    std::array<std::byte, block_bytes> block = {};
    // Records that the input has no bytes for are those of create-md.
    encode(superblock_v09(), block);
    std::memcpy(block.data(), bytes + head, std::min(size - head, superblock_v09_used_bytes));
    store_big(block.data() + 60, magic_v09);
    const placement where{static_cast<placement_kind>(data[0] % 3), data[1]};
    // Up to 1 PiB.
    const std::uint64_t device = load_big<std::uint64_t>(bytes + 2) >> 14U;
    const superblock_v09 value = decode_superblock_v09(block);
    std::array<std::byte, block_bytes> again = {};
    encode(value, again);
    LOCKSTEP_CHECK(decode_superblock_v09(again) == value);
    // As an engine takes it, and stores it again.
    const node_ids ids =
        data[1] % 2 == 0 ? node_ids{} : node_ids{data[0] % 16U, 16U + data[1] % 16U};
    if (const auto pair = pair_superblock::decode(block, ids)) {
        LOCKSTEP_CHECK(pair->bitmap_index() < pair->bitmaps());
        pair->encode(pair->found(), false, again);
        LOCKSTEP_CHECK(pair_superblock::decode(again, ids).value().found() == pair->found());
    }
    const auto layout = check_layout(value, where, device, device);
    if (layout) {
        LOCKSTEP_CHECK(layout->superblock_offset + block_bytes <= device);
        LOCKSTEP_CHECK(layout->activity_log_offset + layout->activity_log_bytes <= device);
        LOCKSTEP_CHECK(layout->bitmap_offset + layout->bitmap_bytes_max <= device);
        LOCKSTEP_CHECK(bitmap_bytes_on_disk(value.la_size_sectors, value.bitmaps) <=
                       layout->bitmap_bytes_max);
        for (const auto& peer : value.peers) {
            LOCKSTEP_CHECK(peer.bitmap_index < static_cast<std::int32_t>(value.bitmaps));
        }
    }
    return 0;
}

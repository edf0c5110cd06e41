#include "kernel/format/checkpoint_block.hpp"

#include <algorithm>

#include "kernel/base/check.hpp"
#include "kernel/base/crc32c.hpp"
#include "kernel/format/activity_log.hpp"
#include "kernel/format/superblock.hpp"

namespace lockstep::format {

namespace {

constexpr std::uint64_t sector_signature = 0x4c4f434b53544550; // "LOCKSTEP"
constexpr std::uint32_t sector_version = 1;
constexpr std::size_t sector_values_at = 12;
constexpr std::size_t sector_crc_at = sector_bytes - 4;
static_assert(sector_values_at + sizeof(checkpoint_table) == sector_crc_at);

// Byte offsets of both tables, and how many entries they have.
struct table_places {
    std::size_t counters;
    std::size_t times;
    std::size_t entries;
};

constexpr std::size_t counters_sector_at = sector_bytes;
constexpr std::size_t times_sector_at = std::size_t{2} * sector_bytes;
constexpr table_places in_log_block{counters_sector_at + sector_values_at,
                                    times_sector_at + sector_values_at, peers_max};

table_places in_padding_of(const_byte_span superblock_bytes) {
    LOCKSTEP_CHECK(superblock_bytes.size() == block_bytes);
    return decode_superblock(superblock_bytes).magic == magic_v09
               ? table_places{2048, 2560, peers_max}
               : table_places{104, 120, 1};
}

void put_tables(const checkpoint_block& value, table_places at, byte_span block) {
    byte_writer counters(block.subspan(at.counters));
    byte_writer times(block.subspan(at.times));
    for (std::size_t index = 0; index < at.entries; ++index) {
        counters.put(value.counters.at(index).own);
        counters.put(value.counters.at(index).seen);
        times.put(value.bitmap_times.at(index));
    }
}

checkpoint_block take_tables(table_places at, const_byte_span block) {
    checkpoint_block value;
    byte_reader counters(block.subspan(at.counters));
    byte_reader times(block.subspan(at.times));
    for (std::size_t index = 0; index < at.entries; ++index) {
        value.counters.at(index) = {counters.take<std::uint64_t>(), counters.take<std::uint64_t>()};
        value.bitmap_times.at(index) = times.take<std::uint64_t>();
    }
    return value;
}

void seal_sector(byte_span sector) {
    byte_writer head(sector);
    head.put(sector_signature);
    head.put(sector_version);
    const std::uint32_t crc = crc32c_update(0, sector.first(sector_crc_at));
    for (unsigned index = 0; index < 4; ++index) {
        sector[sector_crc_at + index] = static_cast<std::byte>(crc >> (8 * index));
    }
}

bool is_sealed(const_byte_span sector) {
    byte_reader head(sector);
    return head.take<std::uint64_t>() == sector_signature &&
           head.take<std::uint32_t>() == sector_version && crc32c_update(0, sector) == 0;
}

} // namespace

void encode(const checkpoint_block& value, byte_span block) {
    encode_al_initialized(block);
    if (value == checkpoint_block{}) {
        return;
    }
    put_tables(value, in_log_block, block);
    seal_sector(block.subspan(counters_sector_at, sector_bytes));
    seal_sector(block.subspan(times_sector_at, sector_bytes));
    LOCKSTEP_CHECK(decode_checkpoint_block(block) == value);
}

checkpoint_block decode_checkpoint_block(const_byte_span block) {
    LOCKSTEP_CHECK(block.size() == block_bytes);
    checkpoint_block value = take_tables(in_log_block, block);
    if (!is_sealed(block.subspan(counters_sector_at, sector_bytes))) {
        value.counters = {};
    }
    if (!is_sealed(block.subspan(times_sector_at, sector_bytes))) {
        value.bitmap_times = {};
    }
    return value;
}

checkpoint_block checkpoints_in_padding(const_byte_span superblock_bytes) {
    return take_tables(in_padding_of(superblock_bytes), superblock_bytes);
}

void put_checkpoints_in_padding(const checkpoint_block& value, byte_span superblock_bytes) {
    put_tables(value, in_padding_of(superblock_bytes), superblock_bytes);
}

checkpoint_block stored_checkpoints(const_byte_span superblock_bytes, const_byte_span block) {
    const checkpoint_block in_padding = checkpoints_in_padding(superblock_bytes);
    return in_padding != checkpoint_block{} ? in_padding : decode_checkpoint_block(block);
}

} // namespace lockstep::format

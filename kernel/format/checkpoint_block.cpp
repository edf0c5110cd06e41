#include "kernel/format/checkpoint_block.hpp"

#include <algorithm>
#include <numeric>

#include "kernel/base/check.hpp"
#include "kernel/base/crc32c.hpp"
#include "kernel/format/activity_log.hpp"
#include "kernel/format/superblock.hpp"

namespace lockstep::format {

namespace {

constexpr std::uint16_t block_signature = 0x4c31; // "L1", in the upper half of the number
constexpr std::size_t signature_at = 4;
constexpr std::size_t block_crc_at = 8;
constexpr std::size_t counters_at = 16;
static_assert(counters_at + sizeof(checkpoint_table) == sector_bytes);

// Byte offsets of both tables, and how many entries they have.
struct table_places {
    std::size_t counters;
    std::size_t times;
    std::size_t entries;
};

constexpr table_places in_log_block{counters_at, sector_bytes, peers_max};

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

constexpr std::size_t scalars_at = sector_bytes + peers_max * sizeof(std::uint64_t);

void each_scalar(auto& value, auto use) {
    use(value.valid_for[0]);
    use(value.valid_for[1]);
    use(value.remote_log_id);
    use(value.remote_log_peers);
    use(value.complete_until);
    use(value.rollback_id);
    use(value.rollback_uuid);
    use(value.is_rolled_back);
    use(value.unusable_reason);
    use(value.unusable_since);
    use(value.awaited_discards);
}

// The raw CRC of such a sector is zero, as that of an empty one.
void append_own_crc(byte_span sector) {
    const std::uint32_t crc = crc32c_update(0, sector.first(sector_bytes - 4));
    for (unsigned index = 0; index < 4; ++index) {
        sector[sector_bytes - 4 + index] = static_cast<std::byte>(crc >> (8 * index));
    }
}

} // namespace

void encode(const checkpoint_block& value, byte_span block) {
    encode_al_initialized(block);
    if (value == checkpoint_block{}) {
        return;
    }
    put_tables(value, in_log_block, block);
    std::uint64_t sum =
        std::accumulate(value.bitmap_times.begin(), value.bitmap_times.end(), std::uint64_t{0});
    byte_writer scalars(block.subspan(scalars_at));
    each_scalar(value, [&](auto field) {
        scalars.put(field);
        sum += field;
    });
    append_own_crc(block.subspan(sector_bytes, sector_bytes));
    byte_writer head(block.subspan(signature_at));
    head.put(block_signature);
    head.put(static_cast<std::uint16_t>(sum));
    head.put(std::uint32_t{0});
    store_big(block.data() + block_crc_at, crc32c_update(0, block));
    LOCKSTEP_CHECK(decode_checkpoint_block(block) == value);
}

checkpoint_block decode_checkpoint_block(const_byte_span block) {
    const al_block found = decode_al_block(block);
    const bool is_ours =
        found.valid && found.type == al_type_initialized && found.number >> 16U == block_signature;
    if (!is_ours) {
        return {};
    }
    checkpoint_block value = take_tables(in_log_block, block);
    byte_reader scalars(block.subspan(scalars_at));
    each_scalar(value, [&]<class Field>(Field& field) { field = scalars.take<Field>(); });
    return value;
}

checkpoint_block checkpoint_block::checked_against(std::uint64_t current_uuid) const {
    // Bit 0 tells the role.
    const bool holds = std::ranges::any_of(
        valid_for, [current_uuid](std::uint64_t each) { return each >> 1U == current_uuid >> 1U; });
    return holds ? *this : checkpoint_block{counters, bitmap_times};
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

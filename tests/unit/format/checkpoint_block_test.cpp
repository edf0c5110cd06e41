#include "kernel/format/checkpoint_block.hpp"

#include <algorithm>
#include <vector>

#include "kernel/base/crc32c.hpp"
#include "kernel/format/activity_log.hpp"
#include "kernel/format/al_replay.hpp"
#include "kernel/format/superblock_v09.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::format;
using block = std::array<std::byte, block_bytes>;

checkpoint_block filled_from(std::uint64_t first) {
    checkpoint_block value;
    for (std::size_t index = 0; index < peers_max; ++index) {
        value.counters.at(index) = {first + index, ~(first + index)};
        value.bitmap_times.at(index) = first * 3 + index;
    }
    return value;
}

block encoded(const checkpoint_block& value) {
    block bytes = {};
    encode(value, bytes);
    return bytes;
}

void a_torn_write_leaves_a_valid_log_and_the_old_or_new_counters(void**) {
    for (const checkpoint_block& before : {checkpoint_block{}, filled_from(7)}) {
        const checkpoint_block after = filled_from(0x1234567800000400);
        const block written = encoded(after);
        for (unsigned sectors = 0; sectors < 1U << block_sectors; ++sectors) {
            std::vector<std::byte> log(std::size_t{al_blocks_min} * block_bytes);
            for (std::size_t at = 0; at < log.size(); at += block_bytes) {
                encode_al_initialized(byte_span(log).subspan(at, block_bytes));
            }
            const byte_span last = byte_span(log).last(block_bytes);
            encode(before, last);
            for (std::size_t at = 0; at < block_bytes; ++at) {
                last[at] = (sectors >> at / sector_bytes & 1U) != 0 ? written.at(at) : last[at];
            }
            const al_replay replay = replay_al84(log, {}, 0);
            assert_int_equal(replay.valid_blocks, al_blocks_min);
            assert_true(replay.outcome == al_outcome::nothing_to_do);
            assert_true(decode_checkpoint_block(last).counters ==
                        ((sectors & 1U) != 0 ? after : before).counters);
        }
    }
}

void a_transaction_or_a_damaged_sector_gives_unknown_values(void**) {
    block bytes = {};
    const std::vector<std::uint32_t> extents(al_context_max, 5);
    encode_al_update({7, 1237, 0, {}, extents}, bytes);
    assert_true(decode_checkpoint_block(bytes) == checkpoint_block{});
    bytes = encoded(filled_from(7));
    bytes[600] ^= std::byte{1};
    assert_true(decode_checkpoint_block(bytes).counters == checkpoint_table{});
}

// After a growth they lie among the data, which csums-alg may compare by that CRC.
void different_blocks_have_different_crcs(void**) {
    const checkpoint_block one = filled_from(7);
    checkpoint_block other = one;
    ++other.counters[3].seen;
    assert_int_not_equal(crc32c(encoded(one)), crc32c(encoded(other)));
    other = one;
    ++other.bitmap_times[3];
    assert_int_not_equal(crc32c(encoded(one)), crc32c(encoded(other)));
}

void the_padding_of_a_superblock_stays_zero(void**) {
    superblock_v09 value;
    value.unbroken_sync = ~0ULL;
    value.device_block = 4096;
    value.position = value.voters = ~0ULL;
    block bytes = {};
    encode(value, bytes);
    assert_true(all_zero(const_byte_span(bytes).subspan(1392)));
    encode(static_cast<const superblock&>(value), bytes);
    assert_true(all_zero(const_byte_span(bytes).subspan(104)));
}

void the_padding_of_an_earlier_version_is_read_and_is_newer(void**) {
    const block in_log = encoded(filled_from(7));
    block bytes = {};
    encode(superblock{}, bytes);
    assert_true(stored_checkpoints(bytes, in_log) == filled_from(7));
    store_big(&bytes[104], std::uint64_t{11});
    store_big(&bytes[112], std::uint64_t{12});
    store_big(&bytes[120], std::uint64_t{13});
    assert_true(stored_checkpoints(bytes, in_log) == (checkpoint_block{{{{11, 12}}}, {13}}));

    superblock_v09 value;
    value.magic = magic_v09;
    encode(value, bytes);
    store_big(&bytes[2048 + 16], std::uint64_t{21});
    store_big(&bytes[2048 + 24], std::uint64_t{22});
    store_big(&bytes[2560 + 8], std::uint64_t{23});
    store_big(&bytes[4080], std::uint64_t{24});
    store_big(&bytes[4088], std::uint64_t{512});
    assert_true(stored_checkpoints(bytes, in_log) == (checkpoint_block{{{{}, {21, 22}}}, {0, 23}}));
    assert_int_equal(decode_superblock_v09(bytes).unbroken_sync, 24);
    assert_int_equal(decode_superblock_v09(bytes).device_block, 512);
}

void the_fields_that_depend_on_a_uuid_count_only_for_it(void**) {
    checkpoint_block value = filled_from(7);
    value.valid_for = {0x100, 0x200};
    value.remote_log_id = 11;
    value.remote_log_peers = 5;
    value.complete_until = 12;
    value.rollback_id = 13;
    value.rollback_uuid = 14;
    value.is_rolled_back = 1;
    value.unusable_reason = 8;
    value.unusable_since = 15;
    value.awaited_discards = 3;
    const checkpoint_block read = decode_checkpoint_block(encoded(value));
    assert_true(read == value);
    assert_int_equal(read.checked_against(0x100).rollback_id, 13);
    assert_int_equal(read.checked_against(0x200).remote_log_peers, 5);
    assert_false(read.checked_against(0x300).depends_on_uuid());
    assert_true(read.checked_against(0x300).counters == value.counters);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_torn_write_leaves_a_valid_log_and_the_old_or_new_counters),
        cmocka_unit_test(a_transaction_or_a_damaged_sector_gives_unknown_values),
        cmocka_unit_test(the_fields_that_depend_on_a_uuid_count_only_for_it),
        cmocka_unit_test(different_blocks_have_different_crcs),
        cmocka_unit_test(the_padding_of_a_superblock_stays_zero),
        cmocka_unit_test(the_padding_of_an_earlier_version_is_read_and_is_newer),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

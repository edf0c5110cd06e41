#include "kernel/format/peer_bitmaps.hpp"

#include <rapidcheck.h>
#include <vector>

#include "kernel/format/bitmap.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::format;

std::vector<std::byte> bytes_of(std::initializer_list<int> values) {
    std::vector<std::byte> bytes;
    for (const int value : values) {
        bytes.push_back(static_cast<std::byte>(value));
    }
    return bytes;
}

void words_of_32_bits_take_turns(void**) {
    const auto area = bytes_of({1, 2, 3, 4, 11, 12, 13, 14, 5, 6, 7, 8, 15, 16, 17, 18});
    std::vector<std::byte> own(8);
    take_peer_bitmap(area, 2, 0, own);
    assert_true(own == bytes_of({1, 2, 3, 4, 5, 6, 7, 8}));
    take_peer_bitmap(area, 2, 1, own);
    assert_true(own == bytes_of({11, 12, 13, 14, 15, 16, 17, 18}));
}

void a_coarse_bit_stands_for_all_its_blocks_in_one_bitmap(void**) {
    for (std::size_t ratio = 2; ratio <= 256; ratio *= 2) {
        constexpr std::uint32_t peers = 3;
        constexpr std::uint64_t block = 20'001;
        std::vector<std::byte> fine(std::size_t{4096} * peers);
        std::vector<std::byte> coarse(fine.size() / ratio);
        std::vector<std::byte> expected(coarse.size());
        set_bits(fine, 0, area_bit(block, peers, 1), 1);
        set_bits(expected, 0, area_bit(block / ratio, peers, 1), 1);
        coarsen_bitmaps(fine, peers, coarse);
        assert_true(coarse == expected);

        std::vector<std::byte> own(4096);
        expected.assign(4096, std::byte{0});
        set_bits(expected, 0, block / ratio * ratio, ratio);
        refine_bitmaps(coarse, peers, fine);
        take_peer_bitmap(fine, peers, 1, own);
        assert_true(own == expected);
        assert_int_equal(count_bits(fine), ratio);
    }
}

void the_last_row_may_lack_words(void**) {
    // 4096 bytes are 1024 words: 146 for each of seven, and two more.
    assert_int_equal(peer_bitmap_bytes(4096, 7, 0), 147 * 4);
    assert_int_equal(peer_bitmap_bytes(4096, 7, 1), 147 * 4);
    assert_int_equal(peer_bitmap_bytes(4096, 7, 2), 146 * 4);
    assert_int_equal(peer_bitmap_bytes(4096, 7, 6), 146 * 4);
    assert_int_equal(peer_bitmap_bytes(4096, 1, 0), 4096);
    assert_int_equal(peer_bitmap_bytes(0, 31, 30), 0);
    assert_int_equal(peer_bitmap_bytes(8, 3, 2), 0);
}

void several_become_one_with_the_bits_of_each(void**) {
    const auto area = bytes_of({1, 0, 0, 0, 2, 0, 0, 0x80, 4, 0, 0, 0});
    std::vector<std::byte> sum(4);
    add_peer_bitmap(area, 3, 0, sum);
    add_peer_bitmap(area, 3, 1, sum);
    assert_true(sum == bytes_of({3, 0, 0, 0x80}));
}

void what_is_put_is_taken_back_and_the_others_stay(void**) {
    const bool holds = rc::check("round trip", [] {
        const auto peers = *rc::gen::inRange<std::uint32_t>(1, 32);
        const auto index = *rc::gen::inRange<std::uint32_t>(0, peers);
        const auto words = *rc::gen::inRange<std::size_t>(0, 300);
        auto area = *rc::gen::container<std::vector<std::byte>>(
            words * peer_word_bytes, rc::gen::map(rc::gen::inRange(0, 256),
                                                  [](int v) { return static_cast<std::byte>(v); }));
        const auto before = area;
        const std::vector<std::byte> own(peer_bitmap_bytes(area.size(), peers, index),
                                         std::byte{0xa5});
        put_peer_bitmap(own, peers, index, area);
        std::vector<std::byte> back(own.size());
        take_peer_bitmap(area, peers, index, back);
        RC_ASSERT(back == own);
        for (std::size_t at = 0; at < area.size(); ++at) {
            RC_ASSERT(at / peer_word_bytes % peers == index || area[at] == before[at]);
        }
    });
    assert_true(holds);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(words_of_32_bits_take_turns),
        cmocka_unit_test(a_coarse_bit_stands_for_all_its_blocks_in_one_bitmap),
        cmocka_unit_test(the_last_row_may_lack_words),
        cmocka_unit_test(several_become_one_with_the_bits_of_each),
        cmocka_unit_test(what_is_put_is_taken_back_and_the_others_stay),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

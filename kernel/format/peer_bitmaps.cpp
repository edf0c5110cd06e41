#include "kernel/format/peer_bitmaps.hpp"

#include <algorithm>

#include "kernel/base/check.hpp"

namespace lockstep::format {

namespace {

void check_sizes(std::size_t one, std::size_t area, std::uint32_t peers, std::uint32_t index) {
    LOCKSTEP_CHECK(index < peers);
    LOCKSTEP_CHECK(one % peer_word_bytes == 0 && one <= peer_bitmap_bytes(area, peers, index));
}

// Where a word of one bitmap stands among those of all.
std::size_t place(std::size_t at, std::uint32_t peers, std::uint32_t index) {
    return at * peers + index * peer_word_bytes;
}

// Of a bitmap with so many bits, all of them set.
std::uint32_t full_word(std::size_t at, std::uint64_t bits) {
    const std::uint64_t left = bits - std::min<std::uint64_t>(bits, at * 8);
    return left >= 32 ? ~0U : (1U << left) - 1;
}

} // namespace

void coarsen_bitmaps(const_byte_span fine, std::uint32_t peers, byte_span coarse) {
    const std::size_t ratio = fine.size() / coarse.size();
    std::ranges::fill(coarse, std::byte{0});
    for (std::size_t at = 0; at < fine.size() / peer_word_bytes; ++at) {
        auto word = load_little<std::uint32_t>(fine.data() + at * peer_word_bytes);
        for (std::size_t bit = 0; word != 0; bit += ratio) {
            if ((word & full_word(0, ratio)) != 0) {
                const std::uint64_t to = area_bit((at / peers * 32 + bit) / ratio, peers,
                                                  static_cast<std::uint32_t>(at % peers));
                coarse[to / 8] |= std::byte{1} << (to % 8);
            }
            word = ratio < 32 ? word >> ratio : 0;
        }
    }
}

void refine_bitmaps(const_byte_span coarse, std::uint32_t peers, byte_span fine) {
    const std::size_t ratio = fine.size() / coarse.size();
    for (std::size_t at = 0; at < fine.size() / peer_word_bytes; ++at) {
        std::uint32_t word = 0;
        for (std::size_t bit = 0; bit < 32; bit += ratio) {
            const std::uint64_t from = area_bit((at / peers * 32 + bit) / ratio, peers,
                                                static_cast<std::uint32_t>(at % peers));
            if ((coarse[from / 8] >> (from % 8) & std::byte{1}) != std::byte{0}) {
                word |= full_word(0, ratio) << bit;
            }
        }
        store_little(fine.data() + at * peer_word_bytes, word);
    }
}

void take_peer_bitmap(const_byte_span area, std::uint32_t peers, std::uint32_t index,
                      byte_span into) {
    check_sizes(into.size(), area.size(), peers, index);
    for (std::size_t at = 0; at < into.size(); at += peer_word_bytes) {
        std::memcpy(into.data() + at, area.data() + place(at, peers, index), peer_word_bytes);
    }
}

void add_peer_bitmap(const_byte_span area, std::uint32_t peers, std::uint32_t index,
                     byte_span into) {
    check_sizes(into.size(), area.size(), peers, index);
    for (std::size_t at = 0; at < into.size(); at += peer_word_bytes) {
        const auto word = load_little<std::uint32_t>(area.data() + place(at, peers, index));
        store_little(into.data() + at, load_little<std::uint32_t>(into.data() + at) | word);
    }
}

void put_peer_bitmap(const_byte_span from, std::uint32_t peers, std::uint32_t index,
                     byte_span area) {
    check_sizes(from.size(), area.size(), peers, index);
    for (std::size_t at = 0; at < from.size(); at += peer_word_bytes) {
        std::memcpy(area.data() + place(at, peers, index), from.data() + at, peer_word_bytes);
    }
}

void spread_peer_bitmap(byte_span piece, std::uint32_t peers, std::uint32_t index,
                        std::uint64_t bits) {
    LOCKSTEP_CHECK(index < peers && piece.size() % (peers * peer_word_bytes) == 0);
    for (std::size_t at = piece.size() / peers; at > 0 && peers > 1;) {
        at -= peer_word_bytes;
        const auto own = load_little<std::uint32_t>(piece.data() + at);
        for (std::uint32_t each = 0; each < peers; ++each) {
            store_little(piece.data() + place(at, peers, each),
                         each == index ? own : full_word(at, bits));
        }
    }
}

bool gather_peer_bitmap(byte_span piece, std::uint32_t peers, std::uint32_t index,
                        std::uint64_t bits) {
    LOCKSTEP_CHECK(index < peers && piece.size() % (peers * peer_word_bytes) == 0);
    std::uint32_t clear_in_others = 0;
    for (std::size_t at = 0; at < piece.size() / peers && peers > 1; at += peer_word_bytes) {
        const auto word_of = [&](std::uint32_t each) {
            return load_little<std::uint32_t>(piece.data() + place(at, peers, each));
        };
        for (std::uint32_t each = 0; each < peers; ++each) {
            clear_in_others |= each == index ? 0 : full_word(at, bits) & ~word_of(each);
        }
        store_little(piece.data() + at, word_of(index));
    }
    return clear_in_others == 0;
}

} // namespace lockstep::format

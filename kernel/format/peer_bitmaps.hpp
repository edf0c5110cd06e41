// How the bitmaps of several peers lie in the one area of v09: word by word in turn, each of 32
// bits, little-endian.
//
//   word      0    1    2    3    4    5    6 ...        with three bitmaps, A, B and C
//             A0   B0   C0   A1   B1   C1   A2 ...
//
// So what one block of data has in all bitmaps lies together, and one bitmap is as v08's.
#pragma once

#include <cstdint>

#include "kernel/base/bytes.hpp"

namespace lockstep::format {

inline constexpr std::size_t peer_word_bytes = 4;

// Bytes of one bitmap in so many bytes of the area that begin with word 0 of bitmap 0, or with any
// row: at the end of the area the last row may lack words.
constexpr std::uint64_t peer_bitmap_bytes(std::uint64_t area_bytes, std::uint32_t peers,
                                          std::uint32_t index) {
    const std::uint64_t words = area_bytes / peer_word_bytes;
    return words > index ? (words - index + peers - 1) / peers * peer_word_bytes : 0;
}

// Copies one bitmap out of a piece of the area, which begins with a row. `into` has
// peer_bitmap_bytes() of the piece, or less.
void take_peer_bitmap(const_byte_span area, std::uint32_t peers, std::uint32_t index,
                      byte_span into);

// Sets in `into` what is set there: several bitmaps become one that has the bits of each.
void add_peer_bitmap(const_byte_span area, std::uint32_t peers, std::uint32_t index,
                     byte_span into);

// Copies one bitmap into a piece of the area; the words of the others stay.
void put_peer_bitmap(const_byte_span from, std::uint32_t peers, std::uint32_t index,
                     byte_span area);

// Between a piece of an area with a bit for each block, and the same of one whose bits cover more.
// Both have whole rows, and the ratio of their sizes is the number of blocks for a coarse bit. Such
// a bit is set if any of its blocks is marked.
void coarsen_bitmaps(const_byte_span fine, std::uint32_t peers, byte_span coarse);
void refine_bitmaps(const_byte_span coarse, std::uint32_t peers, byte_span fine);

// The position in the area of a bit of one bitmap.
constexpr std::uint64_t area_bit(std::uint64_t bit, std::uint32_t peers, std::uint32_t index) {
    return (bit / 32 * peers + index) * 32 + bit % 32;
}

// For a disk with one peer. Nobody counts what other nodes lack, so they lack all: their bitmaps
// are full. Both work in place, on a piece of whole rows whose first `bits` stand for data.
//
// From the peer's bitmap at the beginning of the piece to all of them.
void spread_peer_bitmap(byte_span piece, std::uint32_t peers, std::uint32_t index,
                        std::uint64_t bits);
// And back. Returns whether the others were full.
bool gather_peer_bitmap(byte_span piece, std::uint32_t peers, std::uint32_t index,
                        std::uint64_t bits);

} // namespace lockstep::format

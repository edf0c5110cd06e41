// The v09 superblock, of DRBD 9: that of v08 with a record for each node of the cluster, by its
// id, and a longer history. One block of 4096 bytes, big-endian, without a checksum.
//
//    0  la_size_sectors u64    60  magic            u32     92  node_id             s32
//    8  current         u64    64  md_size_sectors  u32     96  al_stripes          u32
//   16  members         u64    68  al_offset        s32    100  al_stripe_size      u32
//   24  zero            u64    72  al_nr_extents    u32    104  unbroken_sync       u64
//   32  voters          u64
//   40  position        u64
//   48  device_uuid     u64    76  bm_offset        s32    112  32 records of 32 bytes
//   56  flags           u32    80  bytes_per_bit    u32   1136  history        32 x u64
//                              84  peer_max_bio     u32   1392  zero to the end
//                              88  bitmaps          u32
//
//   record:  0 bitmap_uuid u64 | 8 dagtag u64 | 16 flags u32 | 20 bitmap_index s32 | 24 zero
//   In the first record, device_block stands in place of that zero.
//
// All this is more than one sector of 512 bytes: a write that tears is noticed by nobody.
// Source: drbd 9.3.3 (struct meta_data_on_disk_9), drbd-utils 9.22 drbdmeta. There
// voters, position, unbroken_sync and device_block are reserved: written as zero, and never read.
// libblkid 2.40 and later recognize the block only if all bytes from 1392 on are zero.
#pragma once

#include "kernel/format/superblock.hpp"

namespace lockstep::format {

// What md_flag has not: of v08's flags connected, full_sync and peer_out_dated are with the peer
// here.
namespace md_flag_v09 {
inline constexpr std::uint32_t primary_lost_quorum = 1U << 9U;
inline constexpr std::uint32_t have_quorum = 1U << 10U;
// Ours, in a mesh with DRBD 9: no write has completed in the current generation.
inline constexpr std::uint32_t unconfirmed = 1U << 29U;
} // namespace md_flag_v09

namespace peer_flag {
inline constexpr std::uint32_t connected = 1U << 0U;
inline constexpr std::uint32_t outdated = 1U << 1U; // or inconsistent
inline constexpr std::uint32_t fencing = 1U << 2U;
inline constexpr std::uint32_t full_sync = 1U << 3U;   // treat every bit of its bitmap as set
inline constexpr std::uint32_t device_seen = 1U << 4U; // it had a disk once
inline constexpr std::uint32_t node_exists = 1U << 16U;
inline constexpr std::uint32_t has_differences = md_flag::has_differences;
} // namespace peer_flag

struct peer_record {
    std::uint64_t bitmap_uuid = 0;
    std::uint64_t bitmap_dagtag = 0; // place in the stream of writes when that was set
    std::uint32_t flags = 0;
    // -1: none. The lowest bitmap that is nobody's stands for all nodes that were never seen; the
    // generation that it counts from is in the records of these.
    std::int32_t bitmap_index = -1;

    bool operator==(const peer_record&) const = default;
};

// Of the inherited `uuids` only `current` is on disk.
struct superblock_v09 : superblock {
    std::uint64_t members = 0;  // mask of the nodes that were in the cluster last
    std::uint64_t position = 0; // ours, in a mesh: see kernel/state/lineage.hpp
    std::uint64_t voters = 0;   // ours, in a mesh: see doc/mesh-formats.md
    std::uint32_t bitmaps = 1;  // 1..31: peers that may have a disk
    std::int32_t node_id = -1;  // of this node; -1 until the first attach
    std::array<peer_record, peers_max + 1> peers = {}; // by node id; this node has one, too
    std::array<std::uint64_t, 32> past = {};           // the youngest first

    bool operator==(const superblock_v09&) const = default;
};

inline constexpr std::size_t superblock_v09_used_bytes = 1392;
inline constexpr std::uint32_t v09_history_at = 1136;
constexpr std::uint32_t v09_record_at(std::uint32_t node_id) {
    return 112 + node_id * 32;
}
static_assert(v09_record_at(peers_max + 1) == v09_history_at);
static_assert(v09_history_at + 32 * 8 == superblock_v09_used_bytes);

// Fills a block of 4096 bytes; no allocation. The block reads back as the same value.
void encode(const superblock_v09& value, byte_span block);

// Takes whatever the bytes say, checking nothing but the size: at least 1392 bytes. In a whole
// block it also finds unbroken_sync and device_block at the end, where 0.2.0 and earlier kept them.
superblock_v09 decode_superblock_v09(const_byte_span block);

// What create-md writes; layout.peers is the number of bitmaps.
superblock_v09 new_superblock_v09(const geometry& layout);

// Whether the numbers of nodes and bitmaps make sense together. Errors: 119.
result<> check_peers(const superblock_v09& value);

// check_layout() of v08 for v09: refuses what DRBD 9 refuses, and a bit for other than 4 KiB, which
// it takes since 9.3. Codes as there.
result<geometry> check_layout(const superblock_v09& value, placement where,
                              std::uint64_t md_device_bytes, std::uint64_t data_device_bytes);

} // namespace lockstep::format

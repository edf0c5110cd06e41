// Where Lockstep stores its checkpoints: in the last block of the activity log, which the engine
// leaves out of the ring of transactions. The superblock has no room for them, because libblkid
// recognizes it only while its padding is zero.
//
//   sector 0   the header of an initialized log block, which has no content for DRBD
//   sector 1   "LOCKSTEP" | version u32 | 31 x (own u64, seen u64)    | CRC
//   sector 2   "LOCKSTEP" | version u32 | 31 x bitmap time u64, zeros | CRC
//
// Each of these sectors ends with its raw CRC-32C, little-endian. Such a sector adds nothing to the
// checksum of the block, so the block stays a valid log block even if a write of it is torn.
// A program that does not know the block overwrites it, and all values are then unknown.
#pragma once

#include <array>
#include <cstdint>

#include "kernel/base/bytes.hpp"
#include "kernel/format/geometry.hpp"

namespace lockstep::format {

// The counters by which two disks notice that one was restored (kernel/state/checkpoint.hpp).
struct checkpoint {
    std::uint64_t own = 0;
    std::uint64_t seen = 0; // the peer's highest `own`

    bool operator==(const checkpoint&) const = default;
};
using checkpoint_table = std::array<checkpoint, peers_max>;

// Both tables go by the index of the peer's bitmap; 0 means unknown.
struct checkpoint_block {
    checkpoint_table counters = {};
    // When this disk went on without that peer, in seconds since 1970. Only reports use it.
    std::array<std::uint64_t, peers_max> bitmap_times = {};

    bool operator==(const checkpoint_block&) const = default;
};

// In blocks from the start of the activity log.
inline std::uint64_t checkpoint_block_index(al_striping ring) {
    return ring.total_blocks() - 1;
}

// Fills a block of 4096 bytes; no allocation. Without any value it equals what create-md writes.
void encode(const checkpoint_block& value, byte_span block);

// Takes any 4096 bytes. A sector without the signature, version and CRC gives unknown values.
checkpoint_block decode_checkpoint_block(const_byte_span block);

// Version 0.2.0 kept these values in the padding of the superblock, and later versions clear it. If
// the padding has any value, it is therefore newer than the checkpoint block.
checkpoint_block checkpoints_in_padding(const_byte_span superblock_bytes);
// For a log of 0.2.0 that is not yet applied: its last block may hold a transaction.
void put_checkpoints_in_padding(const checkpoint_block& value, byte_span superblock_bytes);

// What a disk says, given its superblock and the last block of its log.
checkpoint_block stored_checkpoints(const_byte_span superblock_bytes, const_byte_span block);

} // namespace lockstep::format

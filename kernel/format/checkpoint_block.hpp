// Where Lockstep stores its checkpoints: in the last block of the activity log, which the engine
// leaves out of the ring of transactions. The superblock has no room for them, because libblkid
// recognizes it only while its padding is zero.
//
//   sector 0   log magic | "L1", sum of sector 1 u16 | CRC | "initialized" | 0 u16 | counters
//   sector 1   31 x bitmap time u64 | 2 UUIDs u64 | remote log: id u64, peers u32 |
//              complete until u64 | rollback: id u64, UUID u64, done u8 |
//              unusable: reason u8, since u64 | awaited discards u32 | zeros |
//              raw CRC-32C of this sector, little-endian
//
// DRBD ignores an initialized block. Sector 1 adds nothing to the CRC of the block, so the block
// stays valid even if a write of it is torn. The sum is never read: it makes blocks with different
// second sectors differ for a resync or a verify by CRC-32C, where old metadata have become data.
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

    // What follows holds only while the superblock has one of these as its current UUID, because
    // DRBD may use the disk and leave this block as it is. The block is stored before the
    // superblock, so it names the present UUID and the next one.
    std::array<std::uint64_t, 2> valid_for = {};
    // Each of these peers, by the index of its bitmap, has logged under that id where a crash would
    // leave this disk different from its own (kernel/replica/core/peer/remote_log.hpp).
    std::uint64_t remote_log_id = 0;
    std::uint32_t remote_log_peers = 0;
    // An asynchronous copy has all that was written before this time, in seconds since 1970. Only
    // reports use it.
    std::uint64_t complete_until = 0;

    // The undo file of this id has all blocks that were overwritten since the disk was consistent
    // with that current UUID (kernel/replica/core/disk/rollback_point.hpp).
    std::uint64_t rollback_id = 0;
    std::uint64_t rollback_uuid = 0;
    std::uint8_t is_rolled_back = 0; // the disk has returned to that state
    // A state::copy_state: the volumes have no common state and no rollback point since that time.
    std::uint8_t unusable_reason = 0;
    std::uint64_t unusable_since = 0;
    // A mask of node ids (kernel/replica/core/integrity/awaited_discards.hpp).
    std::uint32_t awaited_discards = 0;

    bool depends_on_uuid() const {
        return remote_log_peers != 0 || complete_until != 0 || rollback_id != 0 ||
               unusable_reason != 0 || awaited_discards != 0;
    }
    // Without the values that do not hold for a superblock with this current UUID.
    checkpoint_block checked_against(std::uint64_t current_uuid) const;

    bool operator==(const checkpoint_block&) const = default;
};

// In blocks from the start of the activity log.
inline std::uint64_t checkpoint_block_index(al_striping ring) {
    return ring.total_blocks() - 1;
}

// Fills a block of 4096 bytes; no allocation. Without any value it equals what create-md writes.
void encode(const checkpoint_block& value, byte_span block);

// Takes any 4096 bytes. Without the signature and a valid CRC, all values are unknown.
checkpoint_block decode_checkpoint_block(const_byte_span block);

// Version 0.2.0 kept these values in the padding of the superblock, and later versions clear it. If
// the padding has any value, it is therefore newer than the checkpoint block.
checkpoint_block checkpoints_in_padding(const_byte_span superblock_bytes);
// For a log of 0.2.0 that is not yet applied: its last block may hold a transaction.
void put_checkpoints_in_padding(const checkpoint_block& value, byte_span superblock_bytes);

// What a disk says, given its superblock and the last block of its log.
checkpoint_block stored_checkpoints(const_byte_span superblock_bytes, const_byte_span block);

} // namespace lockstep::format

// The undo file holds blocks as they were before a split-brain repair, a resync or a snapshot.
// Integers are big-endian.
//
//   header:   0 "LSUNDO", version u16 | 8 id u64 | 16 device_bytes u64 | 24 unix_time u64
//   records:  0 block number u64 | 8 data, 4096 bytes | 4104 CRC-32C of the above u32
//
// Records are only appended, before their blocks are overwritten. They are durable by then, except
// those of a snapshot, which ends with its engine. The first record with a wrong checksum ends the
// file.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::format {

inline constexpr std::size_t undo_block_bytes = 4096;
inline constexpr std::size_t undo_header_bytes = 32;
inline constexpr std::size_t undo_data_at = 8;
inline constexpr std::size_t undo_record_bytes = undo_data_at + undo_block_bytes + 4;
inline constexpr std::uint32_t undo_blocks_per_mib = 256;
inline constexpr std::uint32_t undo_mib_max = 16384;

struct undo_header {
    std::uint64_t id = 0; // random
    std::uint64_t device_bytes = 0;
    std::uint64_t unix_time = 0;
};

using undo_record = std::array<std::byte, undo_record_bytes>;

std::array<std::byte, undo_header_bytes> encode(const undo_header& value);
result<undo_header> decode_undo_header(const_byte_span bytes);
undo_record encode_undo_record(std::uint64_t block, const_byte_span data);
// Returns the block number, unless the record is torn.
std::optional<std::uint64_t> decode_undo_record(const undo_record& record);

// The writer of a rollback point never has more than this unflushed, so more is damage.
inline bool may_be_torn_tail(std::uint64_t bytes) {
    return bytes <= std::uint64_t{8} << 20U;
}

// The file of a rollback point, beside the undo file of the volume.
std::string rollback_path(const std::string& undo_path, std::uint64_t id);

std::string snapshot_path(const std::string& undo_path, std::uint64_t id);
// The readers of a snapshot hold this claim. The id of each undo file is this id plus its volume.
std::string snapshot_claim(std::uint64_t id);

// The engine holds the claim of this name for as long as every overwritten block is in the file.
std::string undo_claim(std::uint64_t id);

} // namespace lockstep::format

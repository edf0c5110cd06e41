// Payloads by which Lockstep nodes check that their disks are equal (doc/mesh-formats.md).
#pragma once

#include "kernel/wire/payload.hpp"

namespace lockstep::wire {

// See kernel/state/checkpoint.hpp.
struct checkpoint {
    std::uint64_t own = 0;
    std::uint64_t seen = 0;
    bool wants_next = false; // the receiver is to advance its counter now
    // What the sender wrote without the receiver, for reports: blocks of 4 KiB, and since when.
    std::uint64_t changed_blocks = 0;
    std::uint64_t changed_since = 0;

    bool operator==(const checkpoint&) const = default;
};

inline constexpr std::uint32_t scrub_block_bytes = 4096;
inline constexpr std::uint32_t scrub_blocks_max = 64;
inline constexpr std::uint32_t scrub_bytes_max = scrub_blocks_max * scrub_block_bytes;

namespace scrub_op {
inline constexpr std::uint8_t hash = 0;
inline constexpr std::uint8_t hash_after_writes = 1; // after those that the sender sent earlier
inline constexpr std::uint8_t fetch = 2;             // answered by SCRUB_DATA
inline constexpr std::uint8_t record = 3;            // not answered
inline constexpr std::uint8_t overwrite_sender = 4;  // its marked blocks; not answered
} // namespace scrub_op

struct scrub_request {
    std::uint64_t id = 0;
    std::uint64_t sector = 0;
    std::uint32_t bytes = scrub_block_bytes;
    std::uint8_t op = scrub_op::hash;
    // For `record`: a bit for each block that differs from that node's. The other blocks are equal.
    std::uint8_t node_id = 0;
    std::uint64_t differing = 0;

    bool operator==(const scrub_request&) const = default;
};

struct scrub_reply {
    std::uint64_t id = 0;
    bool has_succeeded = false;
    bool has_marks = false; // the range holds a known difference
    std::array<std::uint64_t, scrub_blocks_max> hashes{};

    bool operator==(const scrub_reply&) const = default;
};

// The settings with which the sender would make its next connection.
struct security_notice {
    bool uses_tls = false;
    std::uint64_t salt = 0;
    std::uint64_t fingerprint = 0; // of cram-hmac-alg and shared-secret

    bool operator==(const security_notice&) const = default;
};

std::size_t encoded_bytes(const security_notice& value, const protocol& rules);
void encode(byte_writer& to, const security_notice& value, const protocol& rules);
template <>
result<security_notice> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const checkpoint& value, const protocol& rules);
void encode(byte_writer& to, const checkpoint& value, const protocol& rules);
template <>
result<checkpoint> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const scrub_request& value, const protocol& rules);
void encode(byte_writer& to, const scrub_request& value, const protocol& rules);
template <>
result<scrub_request> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const scrub_reply& value, const protocol& rules);
void encode(byte_writer& to, const scrub_reply& value, const protocol& rules);
template <>
result<scrub_reply> decode(command code, const_byte_span payload, const protocol& rules);

// How the sender uses its devices; see kernel/replica/machinery/access/use_exchange.hpp.
struct use_notice {
    std::uint64_t query = 0;    // a new number asks the receiver to check its openers
    std::uint64_t answered = 0; // the receiver's last query that the sender has done that for
    bool has_auto_promote = false;
    bool is_reading = false; // as Secondary, so it objects to a promotion
    bool is_promoting = false;

    bool operator==(const use_notice&) const = default;
};

std::size_t encoded_bytes(const use_notice& value, const protocol& rules);
void encode(byte_writer& to, const use_notice& value, const protocol& rules);
template <>
result<use_notice> decode(command code, const_byte_span payload, const protocol& rules);

// RS_COMPARE_REQUEST has the header of DATA, with the size of the range in bytes as its block id.
// Its data are a hash of this size for each 4 KiB block, and then zeroes up to a whole sector.
inline constexpr std::size_t block_hash_bytes = 16;

// The answer if only some blocks of the range differ. The target requests those again.
struct rs_equal_blocks {
    std::uint64_t sector = 0;
    std::uint32_t size_bytes = 4096;
    std::array<std::uint64_t, data_bytes_max / 4096 / 64> mask{};

    bool has(std::size_t block) const { return (mask.at(block / 64) >> (block % 64) & 1U) != 0; }
    void add(std::size_t block) { mask.at(block / 64) |= std::uint64_t{1} << (block % 64); }
    bool operator==(const rs_equal_blocks&) const = default;
};

std::size_t encoded_bytes(const rs_equal_blocks& value, const protocol& rules);
void encode(byte_writer& to, const rs_equal_blocks& value, const protocol& rules);
template <>
result<rs_equal_blocks> decode(command code, const_byte_span payload, const protocol& rules);

// See kernel/replica/core/peer/remote_log.hpp.
struct remote_log_order {
    std::uint64_t id = 0; // 0 ends the log
    // Not 0: a new log begins with so many recent extents, and the next write has `number` + 1.
    // Else the writes up to `number` are to be forgotten.
    std::uint32_t extents = 0;
    std::uint64_t number = 0;

    bool operator==(const remote_log_order&) const = default;
};
inline constexpr std::uint32_t remote_log_extents_max = 256;

std::size_t encoded_bytes(const remote_log_order& value, const protocol& rules);
void encode(byte_writer& to, const remote_log_order& value, const protocol& rules);
template <>
result<remote_log_order> decode(command code, const_byte_span payload, const protocol& rules);

// REMOTE_LOG_RANGES has the header of DATA, with the id of the log as its block id. Its data are
// u64 entries: the first 4 KiB block above these bits, and the number of blocks in them.
inline constexpr unsigned remote_log_count_bits = 12;

struct remote_log_receipt {
    std::uint64_t number = 0; // of the last write that is logged

    bool operator==(const remote_log_receipt&) const = default;
};

std::size_t encoded_bytes(const remote_log_receipt& value, const protocol& rules);
void encode(byte_writer& to, const remote_log_receipt& value, const protocol& rules);
template <>
result<remote_log_receipt> decode(command code, const_byte_span payload, const protocol& rules);

// What the receiver has not flushed of the Primary's writes, and the age of the oldest of them.
struct lag_notice {
    std::uint64_t bytes = 0;
    std::uint64_t milliseconds = 0;

    bool operator==(const lag_notice&) const = default;
};

std::size_t encoded_bytes(const lag_notice& value, const protocol& rules);
void encode(byte_writer& to, const lag_notice& value, const protocol& rules);
template <>
result<lag_notice> decode(command code, const_byte_span payload, const protocol& rules);

// What a takeover would find on the sender, as in state::copy_status, and the mask of the nodes
// that it does not resync before they discard their data.
struct copy_notice {
    std::uint32_t state = 0;
    std::uint64_t since = 0;
    std::uint32_t awaited_discards = 0;

    bool operator==(const copy_notice&) const = default;
};

std::size_t encoded_bytes(const copy_notice& value, const protocol& rules);
void encode(byte_writer& to, const copy_notice& value, const protocol& rules);
template <>
result<copy_notice> decode(command code, const_byte_span payload, const protocol& rules);

} // namespace lockstep::wire

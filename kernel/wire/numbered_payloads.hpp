// Payloads that only nodes with numbers exchange: versions 118 and later.
//
//   TWOPC_PREPARE, _PREP_RSZ, _COMMIT, _ABORT
//                   0 transaction u32   4 initiator u32   8 target u32   12 nodes to reach u64
//                   20 first u64   28 second u64; with feature::twopc_v2 in place of 4 and 8:
//                   4 flags u32   8 pad u16   10 initiator s8   11 target s8
//   TWOPC_YES, _NO, _RETRY
//                   0 transaction u32   4 initiator u32   8 reachable u64   16 Primaries   24 third
//   UUIDS110        0 current u64   8 bits set   16 flags   24 nodes   32 mask of records
//                   40 a bitmap identifier for each record, then the history
//   CURRENT_UUID    0 current u64   8 weak nodes u64
//   DAGTAG          0 position u64
//   PEER_DAGTAG     0 position u64   8 node id u32
//   PEER_ACK        0 nodes u64   8 position u64
//   PEERS_IN_SYNC   0 sector u64   8 nodes u64   16 size u32   20 pad u32
//   CONFIRM_STABLE  0 oldest block id u64   8 youngest u64   16 count u32   20 pad u32
//
// Source: drbd_protocol.h of drbd 9.3.3, and captures of it.
#pragma once

#include <array>
#include <cstdint>

#include "kernel/wire/payload.hpp"

namespace lockstep::wire {

// Bit n is the node with the id n.
using node_mask = std::uint64_t;
inline constexpr std::uint32_t nodes_max = 32;

constexpr node_mask mask_of(std::uint32_t node_id) {
    return node_mask{1} << node_id;
}

// In a header, in place of a volume.
inline constexpr std::uint16_t whole_resource = 0xffff;
inline constexpr std::int32_t all_nodes = -1;

namespace twopc_flag {
inline constexpr std::uint32_t always = 0x80000000;
inline constexpr std::uint32_t has_reachable = 0x40000000;
inline constexpr std::uint32_t primary_incapable = 0x20000000; // it outdates nobody
} // namespace twopc_flag

//                        first                    second
//   PREPARE              0                        mask u32, value u32, as words of STATE
//   its COMMIT           Primaries                reachable nodes
//   PREP_RSZ             the size that is asked   size_flag u16, pad
//   its COMMIT           Primaries with a disk    the new size
struct twopc_request {
    std::uint32_t transaction = 0;
    std::uint32_t flags = 0; // twopc_flag::*; 0 without feature::twopc_v2
    std::uint16_t pad = 0;
    std::uint32_t initiator = 0; // below nodes_max
    std::int32_t target = all_nodes;
    node_mask to_reach = 0; // all but the sender, and those whom it asks itself
    std::uint64_t first = 0;
    std::uint64_t second = 0;

    bool operator==(const twopc_request&) const = default;
};

struct twopc_reply {
    std::uint32_t transaction = 0;
    std::uint32_t initiator = 0;
    node_mask reachable = 0;
    node_mask primaries = 0; // for a resize only those with a disk
    std::uint64_t third = 0; // the weak nodes; for a resize the largest size that is possible

    bool operator==(const twopc_reply&) const = default;
};

// Besides the first four of UUIDS.
namespace uuid_flag {
inline constexpr std::uint64_t of_8_4 = 15;
inline constexpr std::uint64_t new_generation = 16; // for the receiver to take; `nodes` are weak
inline constexpr std::uint64_t stable = 32;         // no third node writes to the sender
inline constexpr std::uint64_t resync = 128;        // the receiver is to compare now
inline constexpr std::uint64_t reconnect = 256;
inline constexpr std::uint64_t lost_quorum = 1024;
inline constexpr std::uint64_t sync_target = 2048; // `current` is that of its source
} // namespace uuid_flag

struct uuids110 {
    std::uint64_t current = 0;
    std::uint64_t bits_set = 0; // in the sender's bitmap for the receiver
    std::uint64_t flags = 0;
    node_mask nodes = 0;
    node_mask records = 0;                          // which of `bitmaps` are said
    std::array<std::uint64_t, nodes_max> bitmaps{}; // by node id
    std::uint32_t history_count = 0;
    std::array<std::uint64_t, 32> history{}; // the youngest first

    bool operator==(const uuids110&) const = default;
};

struct current_uuid {
    std::uint64_t value = 0;
    node_mask weak = 0;

    bool operator==(const current_uuid&) const = default;
};

// A position in the stream of one node's writes: the sectors that it has written.
struct dagtag {
    std::uint64_t position = 0;

    bool operator==(const dagtag&) const = default;
};

// How far the sender has come in the stream of a Primary that it has lost.
struct peer_dagtag {
    std::uint64_t position = 0;
    std::uint32_t node_id = 0;

    bool operator==(const peer_dagtag&) const = default;
};

struct peer_ack {
    node_mask nodes = 0; // have the writes up to here
    std::uint64_t position = 0;

    bool operator==(const peer_ack&) const = default;
};

struct peers_in_sync {
    std::uint64_t sector = 0;
    node_mask nodes = 0;
    std::uint32_t size_bytes = 0;
    std::uint32_t pad = 0;

    bool operator==(const peers_in_sync&) const = default;
};

struct confirm_stable {
    std::uint64_t oldest_block_id = 0;
    std::uint64_t youngest_block_id = 0;
    std::uint32_t count = 0;
    std::uint32_t pad = 0;

    bool operator==(const confirm_stable&) const = default;
};

std::size_t encoded_bytes(const twopc_request& value, const protocol& rules);
std::size_t encoded_bytes(const twopc_reply& value, const protocol& rules);
std::size_t encoded_bytes(const uuids110& value, const protocol& rules);
std::size_t encoded_bytes(const current_uuid& value, const protocol& rules);
std::size_t encoded_bytes(const dagtag& value, const protocol& rules);
std::size_t encoded_bytes(const peer_dagtag& value, const protocol& rules);
std::size_t encoded_bytes(const peer_ack& value, const protocol& rules);
std::size_t encoded_bytes(const peers_in_sync& value, const protocol& rules);
std::size_t encoded_bytes(const confirm_stable& value, const protocol& rules);

void encode(byte_writer& to, const twopc_request& value, const protocol& rules);
void encode(byte_writer& to, const twopc_reply& value, const protocol& rules);
void encode(byte_writer& to, const uuids110& value, const protocol& rules);
void encode(byte_writer& to, const current_uuid& value, const protocol& rules);
void encode(byte_writer& to, const dagtag& value, const protocol& rules);
void encode(byte_writer& to, const peer_dagtag& value, const protocol& rules);
void encode(byte_writer& to, const peer_ack& value, const protocol& rules);
void encode(byte_writer& to, const peers_in_sync& value, const protocol& rules);
void encode(byte_writer& to, const confirm_stable& value, const protocol& rules);

template <>
result<twopc_request> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<twopc_reply> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<uuids110> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<current_uuid> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<dagtag> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<peer_dagtag> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<peer_ack> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<peers_in_sync> decode(command code, const_byte_span payload, const protocol& rules);
template <>
result<confirm_stable> decode(command code, const_byte_span payload, const protocol& rules);

} // namespace lockstep::wire

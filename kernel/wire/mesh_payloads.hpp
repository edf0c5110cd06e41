// Payloads that only the nodes of a mesh exchange (kernel/replica/mesh); DRBD has none of
// them. Their layout is released, and specified in doc/mesh-formats.md.
#pragma once

#include <array>
#include <cstdint>

#include "kernel/wire/numbered_payloads.hpp"

namespace lockstep::wire {

// The nodes whose votes count in a generation, as masks. During a change the two sets differ, and a
// Primary needs a quorum in both. Zero stands for all configured nodes. Version 2 added this.
struct voter_sets {
    std::uint32_t current = 0;
    std::uint32_t next = 0;

    bool operator==(const voter_sets&) const = default;
};

struct node_report {
    std::uint64_t claim = 0;  // random, of a Primary or a candidate; else 0
    std::uint64_t backed = 0; // the one claim that the sender stands behind
    bool is_primary = false;
    bool discards = false;        // --discard-my-data
    bool parts = false;           // the receiver is to close the connection
    bool leaves_outdated = false; // with that: its disks say so
    // From version 2: the nodes on a path from the sender to a Primary, with both ends; or 0.
    node_mask primary_path = 0;
    bool forwards = false; // from version 3: it is a further Primary, not the leader

    bool operator==(const node_report&) const = default;
};

// How the sender stands to the receiver in one volume.
struct pair_report {
    std::uint64_t roster_seen = 0;  // the receiver's last one, taken or not
    std::uint64_t run = 0;          // of the present or last resync or verify
    std::uint64_t end_position = 0; // of a source that is ready: nothing later was copied
    std::uint8_t replication = 0;   // as in STATE of 8.4
    bool is_ready = false;          // for the next step of that run
    bool pauses = false;
    bool is_equal = false;    // to what the receiver has reported
    bool is_left_out = false; // of a Primary: the receiver needs a resync
    bool skips_sync = false;  // new-current-uuid --clear-bitmap
    bool has_no_vote = false; // from version 2: the receiver is no tie-breaker

    bool invalidates = false;  // from version 2: invalidate-remote
    bool keeps_bitmap = false; // from version 3: its option --reset-bitmap=no
    bool is_indirect = false;  // from version 2: the target of that run gets no writes
    bool operator==(const pair_report&) const = default;
};

struct replica_report {
    std::array<std::uint64_t, 33> lineage{};
    std::array<std::uint64_t, nodes_max> bases{};
    std::uint64_t position = 0; // 0 while it has a roster
    std::uint64_t roster = 0;   // that it has taken; or 0
    std::uint64_t size_sectors = 0;
    std::uint64_t capacity_sectors = 0;
    node_mask marked = 0; // whose bitmaps are not empty
    node_mask source = 0; // for whose resync it has given up its data
    std::uint32_t block_bytes = 512;
    std::uint8_t disk = 0;   // as in STATE of 8.4
    bool is_witness = false; // has no disk by design, and knows the newest generation
    bool is_gone = false;    // the volume was removed
    pair_report to_you{};
    voter_sets voters{};

    bool defers_resync = false; // from version 2: after I/O errors; the disk has no vote
    bool operator==(const replica_report&) const = default;
};

// With whom a Primary works in a volume.
struct roster {
    std::uint64_t id = 0; // random; 0: there is none
    std::array<std::uint64_t, 33> lineage{};
    std::uint64_t position = 0;
    node_mask recipients = 0; // get each write
    node_mask in_step = 0;    // of these, have all data
    node_mask witnesses = 0;
    voter_sets voters{};

    node_mask members() const { return recipients | witnesses; }
    bool operator==(const roster&) const = default;
};

// A roster that may overtake the writes before it.
struct early_roster {
    std::uint64_t follows = 0; // the id of the roster that was sent before
    roster set;

    bool operator==(const early_roster&) const = default;
};

// Those who are in step by this roster have all writes that have had their PEER_ACK.
struct in_step_notice {
    std::uint64_t roster = 0;

    bool operator==(const in_step_notice&) const = default;
};

struct resize_request {
    std::uint64_t id = 0;           // random
    std::uint64_t size_sectors = 0; // 0: as large as the disks allow
    bool is_order = false;          // to the Primary; else the receiver only measures its disk
    bool assume_clean = false;

    bool operator==(const resize_request&) const = default;
};

struct resize_reply {
    std::uint64_t id = 0;
    std::uint64_t capacity_sectors = 0;
    bool has_succeeded = false;

    bool operator==(const resize_reply&) const = default;
};

// The leader accepts forwarded requests for a volume.
struct forward_grant {
    std::uint64_t claim = 0;
    std::uint64_t served = 0; // the generation of all later replies; 0: it has served nothing yet
    std::array<std::uint64_t, 33> lineage{};

    bool operator==(const forward_grant&) const = default;
};

// Any request but a write, which is a FORWARD_DATA.
struct forward_request {
    std::uint64_t id = 0;
    std::uint64_t sector = 0;
    std::uint32_t bytes = 0;
    std::uint8_t op = 0; // 0: read, 2: flush, 3: discard, 4: write zeroes
    bool may_unmap = false;

    bool operator==(const forward_request&) const = default;
};

// In the flags of FORWARD_DATA: it answers a read.
inline constexpr std::uint32_t forward_flag_reply = 1;

struct forward_reply {
    std::uint64_t id = 0;
    bool has_succeeded = false;

    bool operator==(const forward_reply&) const = default;
};

std::size_t encoded_bytes(const node_report& value, const protocol& rules);
void encode(byte_writer& to, const node_report& value, const protocol& rules);
template <>
result<node_report> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const replica_report& value, const protocol& rules);
void encode(byte_writer& to, const replica_report& value, const protocol& rules);
template <>
result<replica_report> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const roster& value, const protocol& rules);
void encode(byte_writer& to, const roster& value, const protocol& rules);
template <>
result<roster> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const early_roster& value, const protocol& rules);
void encode(byte_writer& to, const early_roster& value, const protocol& rules);
template <>
result<early_roster> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const in_step_notice& value, const protocol& rules);
void encode(byte_writer& to, const in_step_notice& value, const protocol& rules);
template <>
result<in_step_notice> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const resize_request& value, const protocol& rules);
void encode(byte_writer& to, const resize_request& value, const protocol& rules);
template <>
result<resize_request> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const resize_reply& value, const protocol& rules);
void encode(byte_writer& to, const resize_reply& value, const protocol& rules);
template <>
result<resize_reply> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const forward_grant& value, const protocol& rules);
void encode(byte_writer& to, const forward_grant& value, const protocol& rules);
template <>
result<forward_grant> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const forward_request& value, const protocol& rules);
void encode(byte_writer& to, const forward_request& value, const protocol& rules);
template <>
result<forward_request> decode(command code, const_byte_span payload, const protocol& rules);

std::size_t encoded_bytes(const forward_reply& value, const protocol& rules);
void encode(byte_writer& to, const forward_reply& value, const protocol& rules);
template <>
result<forward_reply> decode(command code, const_byte_span payload, const protocol& rules);

} // namespace lockstep::wire

// CONNECTION_FEATURES: which versions this node offers, and how two Lockstep nodes know each other.
//
// A node with a number offers the languages of 8.4 and of 9 at once. Two Lockstep nodes take that
// of 8.4 then, in which they have rules of their own. A few peers can't read that offer; their own
// shows it, and they get another one in the next connection:
//
//     peer                                        offer
//     Lockstep that has no numbers on the wire    86 to 101: its mark lies where a node id does
//     DRBD 9.0.25 or older, up to version 117     likewise
//     DRBD 9 without the versions of 8.4          under the long header
//     DRBD 9.2.0 to 9.2.2                         without RESYNC_DAGTAG, which differs there
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/api/peer_id.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// What Lockstep says in the part of the packet that DRBD sends as zeros and does not read.
struct lockstep_words {
    std::uint64_t incarnation = 0; // of the sender's engine
    std::uint64_t lease_ms = 0;    // of its reads; 0: none
    std::uint64_t rules = 0;       // which it knows of those that were added later, as bits
};

// Among `rules`.
inline constexpr std::uint64_t rule_never_synced = 256;    // handshake_input::device_bits
inline constexpr std::uint64_t rule_unchanged_side = 1024; // and unchanged_side_yields
inline constexpr std::uint64_t rule_stayed_disk = 8;       // wire::uuid_flag::stayed
inline constexpr std::uint64_t rule_unbroken_sync = 4;     // replica_record::sync_is_unbroken
inline constexpr std::uint64_t rule_survivor_counts = 1;   // handshake_input::survivor_counts
inline constexpr std::uint64_t has_stayed = 2;             // replica_record::has_stayed
// The node takes EARLY_ROSTER, and as a sync target it keeps writes without an answer in order.
inline constexpr std::uint64_t rule_follows_backlog = 262144;
inline constexpr std::uint64_t rule_knows_mesh = 16;
inline constexpr std::uint64_t rule_is_mesh = 32;
inline constexpr std::uint64_t rule_knows_mixed = 64;
inline constexpr std::uint64_t rule_is_mixed = 128;
inline constexpr std::uint64_t rule_checks_integrity = 512;
inline constexpr std::uint64_t rule_compares_security = 2048;
inline constexpr std::uint64_t rule_knows_use_notice = 4096;
inline constexpr std::uint64_t rule_compares_blocks = 8192;
inline constexpr std::uint64_t rule_holds_remote_log = 16384;
inline constexpr std::uint64_t rule_decompresses = 32768;
inline constexpr std::uint64_t rule_knows_lag_notice = 65536;
inline constexpr std::uint64_t rule_knows_copy_notice = 131072;
inline constexpr std::uint64_t rule_knows_stable_ack = 524288;
inline constexpr std::uint64_t rule_knows_log_hint = 1048576;

class offer {
public:
    explicit offer(peer& to);

    struct agreement {
        wire::protocol rules;
        std::optional<lockstep_words> lockstep;
    };

    void send(const lockstep_words& words);
    // Empty: the connection has been ended.
    std::optional<agreement> received(wire::connection_features theirs, const_byte_span payload);

private:
    enum class form : std::uint8_t { both_languages, only_8_4, long_header };

    wire::connection_features own() const;
    bool node_ids_fit(const wire::connection_features& theirs);

    peer& peer_;
    resource_context& context_;
    form form_ = form::both_languages;    // that the peer needed last
    std::uint32_t withheld_features_ = 0; // likewise
};

} // namespace lockstep::replica

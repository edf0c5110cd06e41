// Who synchronises whom among nodes with numbers (versions 118 to 122): the table of DRBD 9, beside
// that of 8.4 in handshake.hpp. The other node goes by this table whatever we think of it. So where
// it would forget marks we do not connect, but say something else of ourselves the next time.
//
// Source of the rules: drbd 9.3.3, drbd_receiver.c (drbd_uuid_compare, drbd_sync_handshake).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "kernel/state/handshake.hpp"

namespace lockstep::state {

// The flags of UUIDS110 that choose the source between two disks of one generation.
struct claims {
    bool crashed_primary = false;
    bool reconnects = false;  // it has run since the two were connected
    bool lost_quorum = false; // it may have blocks that the other one lacks

    bool operator==(const claims&) const = default;
};

// A Primary that has marks claims something that leads to a resync, and so does one who `insists`.
claims claims_of(const replica_record& self, bool insists);

// What a node says beyond replica_record.
struct numbered_record {
    state::claims claims;
    bool has_quorum = true;
    std::array<std::uint64_t, 32> history{};     // all of it
    std::array<std::uint64_t, 32> other_bases{}; // of its bitmaps for nodes that it has never met
};

struct numbered_input {
    numbered_record self;
    numbered_record peer;
    bool connects = true; // else a disk is attached, or declared good, while the two are connected
    std::uint64_t new_part_bits = 0; // both disks have just grown, and have marked so many blocks
};

// What is to be done before the two connect anew.
enum class amendment : std::uint8_t {
    none,
    reconnect_only, // the table knows more when they connect than when a disk is attached
    retire_base,    // our last resync had ended
    new_generation, // makes us the source
    take_its_base,  // makes us the target
    insist,         // see claims_of()
};

struct numbered_decision : handshake_decision {
    std::string_view rule; // as DRBD 9 logs it
    state::amendment amendment = amendment::none;
};

// Of `input` nothing counts that only Lockstep nodes tell each other.
numbered_decision decide_numbered(const handshake_input& input, const numbered_input& numbered);

// It was the source of a resync whose end only the target has recorded.
bool missed_finish(const generation& source, const generation& target);

// There is no SYNC_UUID: a resync that is broken off goes on because the source's bitmap counts
// from the target's generation. These bring that about, once the target is Inconsistent.
generation as_numbered_source(const generation& own, std::uint64_t target_current);
generation as_numbered_target(const generation& own, std::uint64_t source_bitmap, role own_role);

// A Primary has made a generation for our disk, which its own disk does not get.
generation for_peer_without_disk(const generation& own, std::uint64_t peer_current, role own_role);

} // namespace lockstep::state

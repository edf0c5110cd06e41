// The state that only the DRBD 9 protocol needs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/peer/two_phase_commit.hpp"
#include "kernel/state/handshake.hpp"

namespace lockstep::replica {}

namespace lockstep::replica::mesh::drbd9 {

using wire::node_mask;

struct transaction : two_phase_commit {
    instant since = 0;
    // Our own vote, when the others have given theirs. Empty: ask again.
    std::function<std::optional<vote>(const transaction&)> judge;
    // Yes: it is committed. To a participant each ABORT is a retry.
    std::function<void(vote)> ended;
};

// What is to happen in one volume when two nodes connect.
struct plan {
    enum class obstacle : std::uint8_t { none, waits, refused, split_brain };
    state::sync_role sync = state::sync_role::none;
    obstacle held = obstacle::none;
    std::string_view why{};
};

// What a plan was made from, of this node.
struct footing {
    std::uint64_t generation = 0;
    state::disk worth = state::disk::diskless;
    node_mask primaries = 0;
    std::uint64_t size_sectors = 0;

    bool operator==(const footing&) const = default;
};

// A resync, from the agreement on it.
struct run_facts {
    instant since = 0;
    bool has_begun_there = false;
    bool has_ended_there = false; // at the target
};

struct peer_volume_facts {
    // The last ones of the peer; CURRENT_UUID is kept as UUIDS110.
    std::optional<wire::sizes> sizes;
    std::optional<wire::uuids110> uuids;
    std::optional<state::volume_state> state;
    bool has_quorum = false;
    // Our last ones.
    std::uint64_t told_size = 0;
    std::optional<wire::uuids110> told_uuids;
    std::optional<std::uint32_t> told_state;
    std::uint64_t offered_generation = 0;

    drbd9::plan plan;
    drbd9::footing footing;
    std::optional<run_facts> run;
    // The two disks were equal, and each has had all writes of the other since.
    bool is_even = false;
    bool has_missed_write = false; // since they began to connect
    instant is_odd_since = never;  // a new connection would lead to a resync
};

enum class stage : std::uint8_t { none, greeted, compares, closes };

struct peer_facts {
    drbd9::stage stage = stage::none;
    instant deadline = never; // of that
    bool has_spoken = false;
    bool has_asked_to_part = false;
    std::optional<wire::peer_dagtag> dagtag; // it has lost that Primary
    bool was_told_dagtag = false;
    // In the stream of its writes: see busy_source.hpp.
    std::uint64_t settled_through = 0;
    std::uint64_t unlisted_through = 0;
};

struct volume_facts {
    node_mask unanswered = 0; // the PING before a new generation
};

struct resource_facts {
    std::optional<drbd9::transaction> transaction;
    instant proposes_from = 0;
    // The Primary has lost a link, or its role: an empty transaction tells all nodes how they
    // stand.
    bool owes_round = false;
    // A new Primary outdates nobody before it has stored its first generation. An absent disk may
    // have a newer generation without any write. If that disk were Outdated and the Primary died,
    // no disk could be the source.
    bool defers_outdating = false;
    instant leader_leaves_at = never; // it is demoted, and its last PEER_ACK may be on its way
    std::optional<wire::peer_dagtag> lost_primary; // how much of its writes we have
    bool is_dispensable = false; // all nodes were Lockstep's and at rest, and no Primary came since
};

} // namespace lockstep::replica::mesh::drbd9

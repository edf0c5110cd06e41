// What a takeover would find on a node: whether its volumes together have a state that once existed
// on the Primary. The numbers are stored on disk and sent to peers.
#pragma once

#include <cstdint>
#include <string_view>

namespace lockstep::state {

enum class copy_state : std::uint8_t {
    unknown = 0, // the engine is too old to tell, or has not reported yet
    consistent = 1,
    has_rollback = 2,     // a rollback gives such a state
    rollback_at_risk = 3, // likewise, but the resync may overwrite more than can be saved
    // The following states are unusable.
    no_disk = 4,
    first_sync = 5,
    not_saved = 6,
    undo_off = 7,
    undo_failed = 8,
    disk_was_missing = 9,
    shrunk = 10,
};

struct copy_status {
    copy_state state = copy_state::unknown;
    std::uint64_t since = 0; // when it became unusable, in seconds since 1970; 0 means unknown

    bool operator==(const copy_status&) const = default;
};

constexpr bool needs_rollback(copy_state value) {
    return value == copy_state::has_rollback || value == copy_state::rollback_at_risk;
}
constexpr bool is_usable(copy_state value) {
    return value == copy_state::consistent || needs_rollback(value);
}
constexpr bool is_unusable(copy_state value) {
    return value != copy_state::unknown && !is_usable(value);
}

// A number that a later release has added counts as not_saved.
copy_state copy_state_of(std::uint64_t number);
// For programs: "has-rollback".
std::string_view name(copy_state value);
// A clause for people, which gives the reason of an unusable state.
std::string_view text(copy_state value);

} // namespace lockstep::state

#include "kernel/state/copy_state.hpp"

#include <array>

namespace lockstep::state {
namespace {

struct copy_words {
    std::string_view name;
    std::string_view text;
};

constexpr auto copy_table = std::to_array<copy_words>({
    {"unknown", "its state is not known"},
    {"consistent", "its disks are consistent"},
    {"has-rollback", "its disks can return to their last consistent state"},
    {"rollback-at-risk", "its resync may overwrite more than --undo-size can save"},
    {"no-disk", "a volume has no disk"},
    {"first-sync", "the first sync of a disk has not ended"},
    {"not-saved", "the blocks that a resync has overwritten were not saved"},
    {"undo-off",
     "overwritten blocks were not saved, because resync-undo is no or --undo-size is 0"},
    {"undo-failed", "overwritten blocks were not saved, because their file was full or has failed"},
    {"disk-was-missing", "a volume had no disk while the others received writes"},
    {"shrunk", "a volume has shrunk, and its resync has not ended"},
});
static_assert(copy_table.size() == static_cast<std::size_t>(copy_state::shrunk) + 1);

} // namespace

copy_state copy_state_of(std::uint64_t number) {
    return number < copy_table.size() ? static_cast<copy_state>(number) : copy_state::not_saved;
}

std::string_view name(copy_state value) {
    return copy_table.at(static_cast<std::size_t>(value)).name;
}

std::string_view text(copy_state value) {
    return copy_table.at(static_cast<std::size_t>(value)).text;
}

} // namespace lockstep::state

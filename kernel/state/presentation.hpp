// DRBD 9 chooses a resync by its table (numbered_handshake.hpp), which between disks of one
// generation may drop marks, or prefer the disk that has crashed. But it speaks first. So a node of
// a mixed mesh decides by all that it knows, and answers with identifiers for which the table says
// the same. Its true ones follow when the two are connected.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "kernel/state/handshake.hpp"
#include "kernel/state/lineage.hpp"

namespace lockstep::state {

// UUIDS110 with no flag for a claim, and no record but that for the receiver; and the disk of
// STATE.
struct presentation {
    std::uint64_t current = 0;
    std::uint64_t base = 0;
    state::disk disk = disk::inconsistent;
};

// `its_base`: the generation from which the peer's bitmap for this node counts.
presentation present(sync_role own_role, const ancestry& own, disk own_disk, const ancestry& peer,
                     std::uint64_t its_base);

// What the table makes of it at the receiver.
sync_role role_towards(const presentation& shown, std::uint64_t own_current, disk own_disk);

// Shown by a source that has the same generation as its target. Nobody stores it.
constexpr std::uint64_t stand_in_for(std::uint64_t current) {
    return identity(~current);
}

// The records of UUIDS110; 0 for those that name no generation.
std::array<std::uint64_t, 32> known_bases(std::span<const std::uint64_t, 32> records);

} // namespace lockstep::state

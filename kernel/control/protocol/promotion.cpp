#include "kernel/control/protocol/promotion.hpp"

#include <algorithm>

namespace lockstep::control {

promotion promotion_of(const snapshot& from) {
    promotion chance;
    bool all_have_disks = true;
    std::uint32_t up_to_date = 0;
    std::uint32_t fewest_copies = from.volumes.empty() ? 0 : 99;
    for (const volume_snapshot& volume : from.volumes) {
        const state::disk disk = volume.state.disk;
        const bool local = disk == state::disk::up_to_date;
        const auto remote = static_cast<std::uint32_t>(
            std::ranges::count_if(from.connections, [&](const connection_snapshot& each) {
                return each.peer_device(volume.volume).state.peer_disk == state::disk::up_to_date;
            }));
        all_have_disks = all_have_disks && (local || disk == state::disk::consistent ||
                                            disk == state::disk::inconsistent);
        up_to_date += local ? 1 : 0;
        fewest_copies =
            std::min(fewest_copies, volume.has_quorum ? (local ? 1U : 0U) + remote : 0U);
    }
    if (fewest_copies == 0) {
        return chance;
    }
    chance.possible = from.role != state::role::primary && !from.knows_primary &&
                      std::ranges::count(from.connections, state::role::primary,
                                         &connection_snapshot::peer_role) == 0;
    chance.score =
        (all_have_disks ? 10000U : 0U) + 100U * std::min(up_to_date, 99U) + fewest_copies;
    return chance;
}

} // namespace lockstep::control

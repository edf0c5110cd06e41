#include "kernel/control/protocol/promotion.hpp"

#include <algorithm>

namespace lockstep::control {

promotion promotion_of(const snapshot& from) {
    promotion chance;
    bool all_have_disks = true;
    std::uint32_t up_to_date = 0;
    std::uint32_t fewest_copies = from.volumes.empty() ? 0 : 99;
    const auto views = from.views();
    for (std::size_t at = 0; at < from.volumes.size(); ++at) {
        const volume_snapshot& volume = from.volumes[at];
        const state::disk disk = volume.state.disk;
        const bool local = disk == state::disk::up_to_date;
        const auto remote =
            static_cast<std::uint32_t>(std::ranges::count_if(views, [at](const snapshot* each) {
                return each->volumes[at].state.peer_disk == state::disk::up_to_date;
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
                      std::ranges::count(views, state::role::primary, &snapshot::peer_role) == 0;
    chance.score =
        (all_have_disks ? 10000U : 0U) + 100U * std::min(up_to_date, 99U) + fewest_copies;
    return chance;
}

} // namespace lockstep::control

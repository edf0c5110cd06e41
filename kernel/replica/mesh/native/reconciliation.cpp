#include "kernel/replica/mesh/native/reconciliation.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh::native {

bool is_reconciliation(const peer_volume& source) {
    const volume& device = source.own;
    const volume_state& own = state_of(device);
    const report& received = *state_of(source).received;
    return own.was_in_sync && device.has_disk(disk::consistent) && !is_member(device) &&
           received.roster == 0 && received.lineage[0] == own.lineage[0] &&
           std::min(received.position, own.position) >= first_complete_rank &&
           received.size_sectors == device.size_sectors && !source.has_differences;
}

bool recover_from_reconciliation(volume& device) {
    const volume_state& own = state_of(device);
    // A leader may have continued meanwhile.
    if (!own.reconciles_to || is_member(device) || own.lineage[0] != own.reconciles_to->first ||
        own.position > own.reconciles_to->second || own.position < first_complete_rank) {
        return true;
    }
    if (!device.peer_requests.empty()) {
        schedule_of(device).poll();
        return false;
    }
    marker("source-lost-during-reconciliation");
    set_position(device, first_complete_rank + (device.owner->world.random_number() >> 32U));
    set_disk(device, disk::outdated);
    return true;
}

} // namespace lockstep::replica::mesh::native

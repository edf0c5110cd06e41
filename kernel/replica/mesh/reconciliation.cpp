#include "kernel/replica/mesh/reconciliation.hpp"

#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

bool is_reconciliation(const peer_volume& source) {
    const volume& target = source.own;
    const report& said = *source.mesh->heard;
    return target.mesh->was_in_step && target.has_disk(disk::consistent) && !follows(target) &&
           said.roster == 0 && said.lineage[0] == target.mesh->lineage[0] &&
           std::min(said.position, target.mesh->position) >= first_complete_rank &&
           said.size_sectors == target.size_sectors && !source.has_differences;
}

bool recover_from_reconciliation(volume& target) {
    volume_facts& own = *target.mesh;
    // A Primary may have gone on meanwhile.
    if (!own.reconciles_to || follows(target) || own.lineage[0] != own.reconciles_to->first ||
        own.position > own.reconciles_to->second || own.position < first_complete_rank) {
        return true;
    }
    if (!target.peer_requests.empty()) {
        target.owner->mesh->polls = true;
        return false;
    }
    own.position = first_complete_rank + (target.owner->world.random_number() >> 32U);
    own.told_is_current = false;
    set_disk(target, disk::outdated);
    return true;
}

} // namespace lockstep::replica::mesh

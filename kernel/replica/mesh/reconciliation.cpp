#include "kernel/replica/mesh/reconciliation.hpp"

#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

bool is_reconciliation(const peer_volume& source) {
    const volume& target = source.own;
    const report& said = *state_of(source).heard;
    return state_of(target).was_in_step && target.has_disk(disk::consistent) && !follows(target) &&
           said.roster == 0 && said.lineage[0] == state_of(target).lineage[0] &&
           std::min(said.position, state_of(target).position) >= first_complete_rank &&
           said.size_sectors == target.size_sectors && !source.has_differences;
}

bool recover_from_reconciliation(volume& target) {
    volume_facts& own = state_of(target);
    // A Primary may have gone on meanwhile.
    if (!own.reconciles_to || follows(target) || own.lineage[0] != own.reconciles_to->first ||
        own.position > own.reconciles_to->second || own.position < first_complete_rank) {
        return true;
    }
    if (!target.peer_requests.empty()) {
        node_of(*target.owner).polls = true;
        return false;
    }
    own.position = first_complete_rank + (target.owner->world.random_number() >> 32U);
    own.told_is_current = false;
    set_disk(target, disk::outdated);
    return true;
}

} // namespace lockstep::replica::mesh

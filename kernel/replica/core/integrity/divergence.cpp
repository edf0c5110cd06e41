#include "kernel/replica/core/integrity/divergence.hpp"

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

std::uint64_t changed_since(const peer_volume& there) {
    if (!there.own.has_disk(disk::negotiating) || !there.own.disk->keeps_bitmap(there.peer.id)) {
        return 0;
    }
    return there.own.disk->checkpoint_block.bitmap_times.at(
        there.own.disk->checkpoint_index(there.peer.id));
}

void save_discarded_data(const peer_volume& there) {
    // A side that wrote nothing must not replace the undo file of an earlier repair.
    if (there.bits().weight() != 0) {
        there.peer.context.world.save_before_overwriting(there.number, there.own.size_sectors,
                                                         there.bits());
    }
}

} // namespace lockstep::replica

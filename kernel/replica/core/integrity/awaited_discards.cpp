#include "kernel/replica/core/integrity/awaited_discards.hpp"

#include <utility>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

// The peer of a pair may have no id.
static std::uint32_t mask_of(const peer& remote) {
    return remote.node_ids ? 1U << remote.node_ids->peer : ~0U;
}

bool awaits_discard(const peer_volume& there) {
    return there.own.has_disk(disk::negotiating) &&
           (there.own.disk->checkpoint_block.awaited_discards & mask_of(there.peer)) != 0;
}

void set_awaited_discards(volume& target, std::uint32_t nodes) {
    if (std::exchange(target.disk->checkpoint_block.awaited_discards, nodes) != nodes) {
        target.disk->store_checkpoint_block();
        target.context.world.changed();
    }
}

void stop_awaiting_discard(peer_volume& there) {
    if (awaits_discard(there)) {
        set_awaited_discards(there.own, there.own.disk->checkpoint_block.awaited_discards &
                                            ~mask_of(there.peer));
    }
}

} // namespace lockstep::replica

#include "kernel/replica/core/peer/copy_notices.hpp"

#include <utility>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

std::optional<std::uint32_t> copy_notices::awaited_discards() const {
    return peer_.link.up && received_link_ == peer_.link.serial ? std::optional(awaited_discards_)
                                                                : std::nullopt;
}

void copy_notices::received(const wire::copy_notice& notice) {
    const std::uint32_t before = awaited_discards().value_or(0);
    peer_copy_ = {state::copy_state_of(notice.state), notice.since};
    awaited_discards_ = notice.awaited_discards;
    received_link_ = peer_.link.serial;
    if (before != awaited_discards_) {
        peer_.context.plane->states.reconsider(peer_.all);
    }
    peer_.context.world.changed();
}

void copy_notices::settle() {
    if (!peer_.handshake.peer_knows(rule_knows_copy_notice) ||
        !peer_.any_volume([](const peer_volume& each) { return each.connected(); })) {
        return;
    }
    if (std::exchange(sent_link_, peer_.link.serial) != peer_.link.serial) {
        sent_ = {};
    }
    wire::copy_notice notice;
    if (peer_.net.protocol == options::protocol::a) {
        const state::copy_status own = peer_.context.rollback.status();
        notice.state = static_cast<std::uint32_t>(own.state);
        notice.since = own.since;
    }
    for (const auto& [number, each] : peer_.context.volumes) {
        notice.awaited_discards |=
            each->has_disk() ? each->disk->checkpoint_block.awaited_discards : 0;
    }
    if (std::exchange(sent_, notice) != notice) {
        peer_.link.send(channel::data, wire::whole_resource, wire::command::copy_notice, notice);
    }
}

} // namespace lockstep::replica

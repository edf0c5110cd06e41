#include "kernel/replica/core/peer/peer.hpp"

#include "kernel/replica/core/resource_context.hpp"
#include <fmt/format.h>

namespace lockstep::replica {

peer_volume::peer_volume(volume& here, replica::peer& with)
    : own(here), peer(with), number(here.number),
      slot(here.slot * peers_max + static_cast<std::size_t>(with.id)), state(with.common),
      resync_timer(here.context.clock, [this] { tick(); }) {}

peer_volume* peer::find(volume_number number) const {
    volume* const found = context.find(number);
    return found == nullptr ? nullptr : &of(*found);
}

bool peer::all_volumes_met() const {
    return !any_volume([](const peer_volume& each) { return !each.met(); });
}

void peer::drop_link(state::connection why, std::string_view reason) {
    context.plane->links.drop_link(*this, why, reason);
}

void peer::disconnect_at_once(std::string_view reason, parting how) {
    context.plane->links.stand_alone(*this, reason, how);
}

std::string peer::label() const {
    return host_name.empty() ? fmt::format("node {}", node_ids->peer) : host_name;
}

void peer::log(log_level level, std::string_view text) const {
    context.log(level, context.plane->links.log_prefix(*this) + std::string(text));
}

void peer_volume::clear_marks(std::uint64_t sector, std::uint64_t sectors) {
    if (bits().clear(sector, sectors) != 0) {
        peer.context.plane->syncs.marks_cleared(*this, sector);
    }
}

void peer_volume::reset_run() {
    run = {};
    run.serial = ++runs_reset;
}

void peer_volume::tick() {
    peer.resync.tick(*this);
    peer.verify.tick(*this);
    peer.congestion.tick(*this);
}

} // namespace lockstep::replica

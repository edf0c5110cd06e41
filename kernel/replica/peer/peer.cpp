#include "kernel/replica/peer/peer.hpp"

#include "kernel/replica/machinery.hpp"
#include <fmt/format.h>

namespace lockstep::replica {

peer::peer(machinery& resource, peer_id which, std::uint32_t read_lease_ms)
    : all(resource), id(which), sockets(resource.world.link_to(which)), link(*this),
      receiver(*this), keepalive(*this), lease(*this, read_lease_ms), transfers(*this), sent(*this),
      requests(*this), epochs(*this), writes(*this), reads(*this), conflicts(*this),
      handshake(*this), exchange(*this), resync(*this), verify(*this), congestion(*this),
      offer(*this) {}

peer_volume* peer::find(volume_number number) const {
    volume* const found = all.find(number);
    return found == nullptr ? nullptr : &of(*found);
}

bool peer::all_volumes_met() const {
    return !any_volume([](const peer_volume& each) { return !each.met(); });
}

void peer::drop_link(state::connection why, std::string_view reason) {
    all.plane->links.drop_link(*this, why, reason);
}

void peer::disconnect_at_once(std::string_view reason, parting how) {
    all.plane->links.stand_alone(*this, reason, how);
}

std::string peer::label() const {
    return host_name.empty() ? fmt::format("node {}", node_ids->peer) : host_name;
}

void peer::log(log_level level, std::string_view text) const {
    all.plane->identifies_peers ? all.log(level, fmt::format("{}: {}", label(), text))
                                : all.log(level, text);
}

void peer_volume::clear_marks(std::uint64_t sector, std::uint64_t sectors) {
    if (bits().clear(sector, sectors) != 0) {
        peer.all.plane->syncs.marks_cleared(*this, sector);
    }
}

void peer_volume::tick() {
    peer.resync.tick(*this);
    peer.verify.tick(*this);
    peer.congestion.tick(*this);
}

} // namespace lockstep::replica

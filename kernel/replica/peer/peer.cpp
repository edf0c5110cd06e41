#include "kernel/replica/peer/peer.hpp"

#include "kernel/replica/machinery.hpp"

namespace lockstep::replica {

peer::peer(machinery& resource, peer_id which, std::uint32_t read_lease_ms)
    : all(resource), id(which), sockets(resource.world.link_to(which)), link(*this),
      receiver(*this), keepalive(*this), lease(*this, read_lease_ms), sent(*this), requests(*this),
      epochs(*this), writes(*this), reads(*this), conflicts(*this), handshake(*this),
      exchange(*this), resync(*this), verify(*this), congestion(*this), offer(*this),
      commits(*this), connecting(*this), resizes(*this), reports(*this), acks(*this) {}

peer_volume* peer::find(volume_number number) const {
    volume* const found = all.find(number);
    return found == nullptr ? nullptr : &found->at_peer;
}

bool peer::all_volumes_met() const {
    return !any_volume([](const peer_volume& each) { return !each.met(); });
}

} // namespace lockstep::replica

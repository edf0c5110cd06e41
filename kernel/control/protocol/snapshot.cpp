#include "kernel/control/protocol/snapshot.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::control {

bool connection_snapshot::is_congested() const {
    return std::ranges::any_of(peer_devices, &peer_device_snapshot::congested);
}

// DRBD 9 says by `bitmap no` that a peer has no disk.
void connection_snapshot::set_peer(numbered_peer configured) {
    for (peer_device_snapshot& each : peer_devices) {
        const auto settings = configured.volume_settings.find(each.volume);
        each.client = settings != configured.volume_settings.end() &&
                      std::ranges::count(settings->second, option_setting{"bitmap", "no"}) != 0;
    }
    peer = std::move(configured);
}

const peer_device_snapshot& connection_snapshot::peer_device(std::uint32_t volume) const {
    static const peer_device_snapshot absent;
    const auto found =
        std::ranges::lower_bound(peer_devices, volume, {}, &peer_device_snapshot::volume);
    return found != peer_devices.end() && found->volume == volume ? *found : absent;
}

const connection_snapshot& snapshot::first_connection() const {
    static const connection_snapshot absent;
    return connections.empty() ? absent : connections.front();
}

const connection_snapshot* snapshot::connection_to(std::optional<std::uint32_t> node_id) const {
    const auto found = std::ranges::find_if(connections, [node_id](const auto& each) {
        return each.peer && each.peer->node_id == node_id;
    });
    return found != connections.end() ? &*found : nullptr;
}

} // namespace lockstep::control

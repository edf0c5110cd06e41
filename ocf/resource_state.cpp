#include "ocf/resource_state.hpp"

#include <algorithm>

namespace lockstep::ocf {

namespace {

peer_state peer_of(const control::connection_snapshot& connection) {
    peer_state peer;
    peer.connected = peer.client = !connection.peer_devices.empty();
    peer.primary = connection.peer_role == state::role::primary;
    for (const control::peer_device_snapshot& each : connection.peer_devices) {
        peer.connected &= each.state.connection >= state::connection::connected;
        peer.client &= each.client;
        peer.disks.push_back(each.state.peer_disk);
    }
    return peer;
}

} // namespace

bool all_up_to_date(std::span<const state::disk> disks) {
    return !disks.empty() && std::ranges::all_of(disks, [](state::disk each) {
        return each == state::disk::up_to_date;
    });
}

bool resource_state::is_connected() const {
    return !peers.empty() && std::ranges::all_of(peers, &peer_state::connected);
}

bool resource_state::peer_is_primary() const {
    return std::ranges::any_of(peers, &peer_state::primary);
}

resource_state state_of(const control::snapshot& engine) {
    resource_state now;
    now.running = true;
    now.keeper_fault = engine.keeper_fault;
    now.primary = engine.role == state::role::primary;
    now.client = !engine.volumes.empty() &&
                 std::ranges::all_of(engine.volumes, &control::volume_snapshot::client);
    now.quorate = std::ranges::all_of(engine.volumes, &control::volume_snapshot::has_quorum);
    for (const control::volume_snapshot& each : engine.volumes) {
        now.disks.push_back(each.state.disk);
        now.minors.push_back(each.minor);
    }
    for (const control::connection_snapshot& each : engine.connections) {
        now.peers.push_back(peer_of(each));
    }
    return now;
}

} // namespace lockstep::ocf

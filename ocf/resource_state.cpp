#include "ocf/resource_state.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace lockstep::ocf {

namespace {

bool says(const engines::event_line& line, std::string_view key, std::string_view word) {
    const std::string* const value = line.field(key);
    return value != nullptr && *value == word;
}

state::disk disk_of(const std::string* word) {
    constexpr auto best = static_cast<std::uint8_t>(state::disk::up_to_date);
    for (std::uint8_t each = 0; word != nullptr && each <= best; ++each) {
        if (name(static_cast<state::disk>(each)) == *word) {
            return static_cast<state::disk>(each);
        }
    }
    return state::disk::unknown;
}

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

void state_from_events::take(const engines::event_line& line) {
    if (line.action != engines::event_action::exists || line.resource != resource_) {
        return;
    }
    switch (line.object) {
    case engines::event_object::resource:
        exists_ = true;
        primary_ = says(line, "role", "Primary");
        break;
    case engines::event_object::connection: {
        peer& known_peer = peers_[line.peer_node.value_or(0)];
        known_peer.connected = says(line, "connection", "Connected");
        known_peer.primary = says(line, "role", "Primary");
        break;
    }
    case engines::event_object::device:
        take_device(line);
        break;
    case engines::event_object::peer_device:
        take_peer_device(line);
        break;
    default:
        break;
    }
}

void state_from_events::take_device(const engines::event_line& line) {
    volume& known_volume = volumes_[line.volume.value_or(0)];
    known_volume.disk = disk_of(line.field("disk"));
    known_volume.client = says(line, "client", "yes");
    quorate_ = quorate_ && !says(line, "quorum", "no");
    if (const std::string* minor = line.field("minor")) {
        std::from_chars(minor->data(), minor->data() + minor->size(), known_volume.minor);
    }
}

void state_from_events::take_peer_device(const engines::event_line& line) {
    volume& known_volume = peers_[line.peer_node.value_or(0)].volumes[line.volume.value_or(0)];
    known_volume.disk = disk_of(line.field("peer-disk"));
    known_volume.client = says(line, "peer-client", "yes");
    known_volume.replicates = !says(line, "replication", "Off");
}

resource_state state_from_events::state() const {
    const auto is_client = [](const std::map<std::uint32_t, volume>& volumes) {
        return !volumes.empty() &&
               std::ranges::all_of(volumes, [](const auto& each) { return each.second.client; });
    };
    resource_state now;
    now.running = exists_;
    now.primary = primary_;
    now.quorate = quorate_;
    now.client = is_client(volumes_);
    for (const auto& [number, known_volume] : volumes_) {
        now.disks.push_back(known_volume.disk);
        now.minors.push_back(known_volume.minor);
    }
    for (const auto& [id, known_peer] : peers_) {
        peer_state& seen = now.peers.emplace_back(peer_state{
            known_peer.connected, known_peer.primary, is_client(known_peer.volumes), {}});
        for (const auto& [number, disk] : known_peer.volumes) {
            seen.disks.push_back(disk.disk);
            seen.connected = seen.connected && disk.replicates;
        }
    }
    return now;
}

} // namespace lockstep::ocf

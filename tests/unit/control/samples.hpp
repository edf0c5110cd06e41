// Snapshots that the tests of control and drbdsetup start from.
#pragma once

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::control::samples {

// Volume 0, minor 0, 1 GiB, attached, in sync, connected.
inline volume_snapshot volume_in_sync() {
    volume_snapshot volume;
    volume.state.role = state::role::secondary;
    volume.state.disk = state::disk::up_to_date;
    volume.attached = true;
    volume.backing_device = "/dev/sdb1";
    volume.meta_device = "/dev/sdb1";
    volume.meta_index = "internal";
    volume.size_sectors = 2097152;
    volume.current_uuid = 0x8D3BC7A2C3E5F490;
    volume.history_uuid[0] = 0x0004000000000004;
    volume.epochs = 1;
    return volume;
}

// The only connection of a pair, and its peer device of the volume with that index.
inline connection_snapshot& link(snapshot& of) {
    return of.connections.front();
}

inline peer_device_snapshot& peer(snapshot& of, std::size_t index = 0) {
    return link(of).peer_devices.at(index);
}

// As the last one, with these numbers.
inline void add_volume(snapshot& to, std::uint32_t volume, std::uint32_t minor) {
    to.volumes.push_back(to.volumes.back());
    link(to).peer_devices.push_back(link(to).peer_devices.back());
    to.volumes.back().volume = link(to).peer_devices.back().volume = volume;
    to.volumes.back().minor = minor;
}

inline void remove_volumes(snapshot& from) {
    from.volumes.clear();
    link(from).peer_devices.clear();
}

inline snapshot resource_in_sync() {
    snapshot made;
    made.resource = "r0";
    made.role = state::role::secondary;
    made.volumes.push_back(volume_in_sync());
    connection_snapshot& only = made.connections.emplace_back();
    only.peer_role = state::role::secondary;
    only.state = state::connection::connected;
    only.has_net = true;
    only.local_address = "ipv4:10.0.0.1:7789";
    only.peer_address = "ipv4:10.0.0.2:7789";
    only.wire_version = 101;
    only.peer_devices.emplace_back().state = {only.peer_role, only.state, state::disk::up_to_date};
    return made;
}

inline void set_connection(snapshot& in, state::connection value) {
    link(in).state = value;
    for (peer_device_snapshot& each : link(in).peer_devices) {
        each.state.connection = value;
    }
}

inline void set_role(snapshot& in, state::role value) {
    in.role = value;
    for (volume_snapshot& each : in.volumes) {
        each.state.role = value;
    }
}

inline void set_peer_role(snapshot& in, state::role value) {
    link(in).peer_role = value;
    for (peer_device_snapshot& each : link(in).peer_devices) {
        each.state.peer_role = value;
    }
}

// A sync of 20 969 820 KiB at its begin, 1 328 KiB/s (the numbers of a published session).
inline progress_snapshot sync_begun() {
    progress_snapshot made;
    made.running = true;
    made.total_bits = 20969820 / 4;
    made.left_bits = 20935388 / 4;
    made.seconds_left = 15623;
    made.speed_kib = 1328;
    made.average_kib = 1324;
    return made;
}

} // namespace lockstep::control::samples

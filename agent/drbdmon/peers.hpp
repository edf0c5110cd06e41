// How the monitors name a connection and its state.
#pragma once

#include <string>
#include <string_view>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::drbdmon {

// Nothing for a pair, whose peer needs no name.
inline std::string peer_suffix(const control::snapshot& resource,
                               const control::connection_snapshot& connection) {
    return resource.is_mesh && connection.peer ? ":" + connection.peer->name : "";
}

inline std::string_view replication_text(const control::snapshot& resource,
                                         const control::connection_snapshot& connection,
                                         std::uint32_t volume) {
    return connection.has_net || resource.is_mesh
               ? state::name(connection.peer_device(volume).state.connection)
               : "no peer";
}

} // namespace lockstep::drbdmon

// Who is at the other end of a Unix socket. Any user can bind or connect to an abstract name.
#pragma once

#include <sys/socket.h>

namespace lockstep {

// For a listening socket it tells whether root has created it.
inline bool is_peer_root(int socket) {
    ucred peer = {};
    socklen_t size = sizeof peer;
    return ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == 0;
}

} // namespace lockstep

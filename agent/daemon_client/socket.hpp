// lockstepd's control socket. The daemon sends an empty line when it has accepted a connection, so
// that a client leaves no request behind with a daemon that hangs. Each request and each answer is
// then one line of JSON.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <string_view>

namespace lockstep::daemon {

// Only root can enter it, so no other user can connect or take the socket's name.
constexpr const char* control_directory = "/run/lockstepd";
constexpr const char* control_socket = "/run/lockstepd/control";

inline sockaddr_un control_address() {
    sockaddr_un address = {};
    address.sun_family = AF_UNIX;
    std::string_view(control_socket).copy(address.sun_path, sizeof address.sun_path - 1);
    return address;
}

} // namespace lockstep::daemon

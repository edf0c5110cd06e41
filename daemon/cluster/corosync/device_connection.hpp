// Finds the TCP connection of corosync-qdevice to the quorum device. Neither corosync nor that
// daemon reports a reconnect, but the kernel gives each socket a number that it never reuses.
#pragma once

#include <cstdint>

namespace lockstep::corosync {

// The number of an established connection of root to that port; 0 if there is none. Of several it
// returns `known`, if that is among them.
std::uint64_t find_connection_to(std::uint16_t port, std::uint64_t known);

// Whether corosync-qdevice of this node is known not to run: nothing listens at its local socket.
bool is_device_client_down();

} // namespace lockstep::corosync

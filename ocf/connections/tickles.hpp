// Sends clients an ACK with a wrong number. tickle_tcp of resource-agents 4.12 gives IPv6 packets a
// wrong checksum, and stops at the first client without a route.
#pragma once

#include <istream>
#include <optional>
#include <string>

#include "ocf/connections/served_address.hpp"

namespace lockstep::ocf {

struct endpoint {
    served_address host;
    std::uint16_t port = 0;
};

// From "ADDRESS:PORT".
std::optional<endpoint> endpoint_in(const std::string& text, int family);

// Each line is "SERVER:PORT CLIENT:PORT". It skips other lines, and clients that it cannot reach.
void tickle_all(const served_address& address, std::istream& connections);

} // namespace lockstep::ocf

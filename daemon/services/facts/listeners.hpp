// The sockets of this network namespace that wait for clients.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::facts {

struct listener {
    std::array<std::uint8_t, 16> address{}; // one of IPv4 is mapped: ::ffff:0.0.0.0
    std::uint16_t port = 0;
    bool is_ipv6_only = false;
    ino_t inode = 0;

    // Whether a client of that address would reach it.
    bool accepts(const std::string& service_address) const;
};

// Those of TCP, and the unconnected ones of UDP that do not look like a client's.
result<std::vector<listener>> read_listeners();

} // namespace lockstep::facts

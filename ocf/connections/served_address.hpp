// The service address whose connections the agent tickle looks after.
#pragma once

#include <sys/socket.h>

#include <array>
#include <cstdint>

namespace lockstep::ocf {

struct served_address {
    int family = AF_INET;
    std::array<std::uint8_t, 16> bytes{};

    std::uint32_t size() const { return family == AF_INET ? 4 : 16; }
    // Where the IP header has the source. The destination follows it.
    std::uint32_t source_at() const { return family == AF_INET ? 12 : 8; }
};

} // namespace lockstep::ocf

// The word that an administrator pastes after `lockstep join`: ADDRESS/PORT/HEX, where HEX is the
// secret, followed by the time of expiry as 32 bits.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::invitation {

constexpr std::size_t token_bytes_max = 128;

struct token {
    std::string address; // IPv4 or IPv6
    std::uint16_t port = 0;
    std::array<unsigned char, 16> secret{};
    std::uint32_t expires = 0; // seconds since 1970; only for messages, the listener decides

    // It names the secret on the wire and on disk, and does not reveal it.
    std::string identity() const;
    std::string text() const;

    bool operator==(const token&) const = default;
};

result<token> parse_token(std::string_view text);

} // namespace lockstep::invitation

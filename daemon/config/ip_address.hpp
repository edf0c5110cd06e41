// An IPv4 or IPv6 address as a value, so that two spellings of it are equal.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::settings {

struct ip_address {
    bool is_ipv6 = false;
    std::array<std::uint8_t, 16> bytes{}; // IPv4 uses the first four

    // None for a host name. A zone, as in "fe80::1%eth0", is ignored.
    static std::optional<ip_address> from_text(const std::string& text);

    std::string text() const;
    unsigned bits() const { return is_ipv6 ? 128 : 32; }
    // The first and the last address of its network with that prefix length.
    ip_address first(unsigned prefix) const;
    ip_address last(unsigned prefix) const;
    // Neither a multicast address, nor a loopback address, nor the unspecified one.
    bool is_unicast() const;

    // NOLINTNEXTLINE(modernize-use-nullptr): the 0 is in code that the compiler generates
    auto operator<=>(const ip_address&) const = default;
};

} // namespace lockstep::settings

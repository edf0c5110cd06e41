#include "daemon/config/ip_address.hpp"

#include <arpa/inet.h>

namespace lockstep::settings {

std::optional<ip_address> ip_address::from_text(const std::string& text) {
    ip_address made{text.find(':') != std::string::npos};
    const std::string plain = text.substr(0, text.find('%'));
    return ::inet_pton(made.is_ipv6 ? AF_INET6 : AF_INET, plain.c_str(), made.bytes.data()) == 1
               ? std::optional(made)
               : std::nullopt;
}

std::string ip_address::text() const {
    std::array<char, INET6_ADDRSTRLEN> made{};
    return ::inet_ntop(is_ipv6 ? AF_INET6 : AF_INET, bytes.data(), made.data(), made.size());
}

ip_address ip_address::first(unsigned prefix) const {
    ip_address made = *this;
    for (unsigned bit = prefix; bit < bits(); ++bit) {
        made.bytes.at(bit / 8) &= static_cast<std::uint8_t>(~(0x80U >> bit % 8));
    }
    return made;
}

ip_address ip_address::last(unsigned prefix) const {
    ip_address made = *this;
    for (unsigned bit = prefix; bit < bits(); ++bit) {
        made.bytes.at(bit / 8) |= static_cast<std::uint8_t>(0x80U >> bit % 8);
    }
    return made;
}

bool ip_address::is_unicast() const {
    if (is_ipv6) {
        return bytes[0] != 0xff && first(127) != first(0);
    }
    return *this != first(0) && *this != last(0) && bytes[0] != 127 && bytes[0] / 16 != 224 / 16;
}

} // namespace lockstep::settings

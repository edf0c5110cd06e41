#include "ocf/connections/tickles.hpp"

#include <arpa/inet.h>
#include <netinet/tcp.h>

#include <charconv>
#include <cstring>
#include <sstream>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::ocf {

namespace {

constexpr int copies = 3;
constexpr int lines_max = 200'000;

sockaddr_storage socket_address_of(const served_address& host) {
    sockaddr_storage made = {};
    made.ss_family = static_cast<sa_family_t>(host.family);
    std::memcpy(reinterpret_cast<std::byte*>(&made) + (host.family == AF_INET
                                                           ? offsetof(sockaddr_in, sin_addr)
                                                           : offsetof(sockaddr_in6, sin6_addr)),
                host.bytes.data(), host.size());
    return made;
}

// RFC 9293, 3.1. The unused bytes of an IPv4 address are zero.
std::uint16_t checksum_of(const tcphdr& header, const served_address& from,
                          const served_address& to) {
    std::array<std::uint8_t, sizeof header> segment{};
    std::memcpy(segment.data(), &header, sizeof header);
    std::uint32_t sum = IPPROTO_TCP + sizeof header;
    const auto add = [&sum](const auto& bytes) {
        for (std::size_t at = 0; at < bytes.size(); at += 2) {
            sum += bytes.at(at) * 256U + bytes.at(at + 1);
        }
    };
    add(from.bytes);
    add(to.bytes);
    add(segment);
    while (sum > 0xffff) {
        sum = (sum & 0xffffU) + (sum >> 16U);
    }
    return htons(static_cast<std::uint16_t>(~sum));
}

// A shared socket would fill up with the packets for clients that are off.
void tickle(const endpoint& server, const endpoint& client) {
    tcphdr header = {};
    header.th_sport = htons(server.port);
    header.th_dport = htons(client.port);
    header.th_off = sizeof header / 4;
    header.th_flags = TH_ACK;
    header.th_win = htons(1024);
    header.th_sum = checksum_of(header, server.host, client.host);
    const sockaddr_storage from = socket_address_of(server.host);
    const sockaddr_storage to = socket_address_of(client.host);
    const owned_fd raw(
        ::socket(server.host.family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP));
    if (::bind(raw.get(), reinterpret_cast<const sockaddr*>(&from), sizeof from) != 0) {
        return;
    }
    for (int copy = 0; copy < copies; ++copy) {
        ::sendto(raw.get(), &header, sizeof header, 0, reinterpret_cast<const sockaddr*>(&to),
                 sizeof to);
    }
}

} // namespace

std::optional<endpoint> endpoint_in(const std::string& text, int family) {
    endpoint made{{family}};
    const std::size_t colon = text.rfind(':');
    if (colon == std::string::npos ||
        ::inet_pton(family, text.substr(0, colon).c_str(), made.host.bytes.data()) != 1) {
        return std::nullopt;
    }
    std::from_chars(text.data() + colon + 1, text.data() + text.size(), made.port);
    return made.port != 0 ? std::optional(made) : std::nullopt;
}

void tickle_all(const served_address& address, std::istream& connections) {
    std::string line;
    for (int number = 0; number < lines_max && std::getline(connections, line); ++number) {
        std::string own;
        std::string other;
        std::istringstream(line) >> own >> other;
        const auto server = endpoint_in(own, address.family);
        const auto client = endpoint_in(other, address.family);
        if (server && client && server->host.bytes == address.bytes) {
            tickle(*server, *client);
        }
    }
}

} // namespace lockstep::ocf

#include "daemon/lockstepd/health/echo_probe.hpp"

#include <netdb.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <sys/random.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

namespace lockstep::probes {

// Other ICMP traffic of that host must not keep the daemon busy.
constexpr unsigned packets_per_collection_max = 256;

static arbiter::instant nanoseconds_of(const timespec& time) {
    return static_cast<arbiter::instant>(time.tv_sec) * supervision::second +
           static_cast<arbiter::instant>(time.tv_nsec);
}

// The payload is all zeroes. For IPv6 the kernel replaces the sum.
static std::uint16_t checksum_of(const icmphdr& header) {
    std::uint32_t sum = htons(static_cast<std::uint16_t>(header.type << 8));
    sum += std::uint32_t{header.un.echo.id} + header.un.echo.sequence;
    sum = (sum & 0xffff) + (sum >> 16);
    return static_cast<std::uint16_t>(~(sum + (sum >> 16)));
}

echo_probe::echo_probe(const std::string& host) {
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), nullptr, nullptr, &found) != 0) {
        return;
    }
    address_size_ = found->ai_addrlen;
    std::memcpy(&address_, found->ai_addr, address_size_);
    ::freeaddrinfo(found);
    socket_.reset(::socket(address_.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC,
                           is_ipv6() ? int{IPPROTO_ICMPV6} : int{IPPROTO_ICMP}));
    const int on = 1;
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on);
    (void)::getrandom(&identifier_, sizeof identifier_, GRND_NONBLOCK);
}

void echo_probe::send(supervision::echo_batch batch) {
    is_connected_ =
        is_connected_ ||
        ::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address_), address_size_) == 0;
    first_sequence_ = static_cast<std::uint16_t>(first_sequence_ + sent_at_.size());
    sent_at_.clear();
    std::vector<char> packet(sizeof(icmphdr) + batch.bytes);
    for (unsigned i = 0; i < batch.count && is_connected_; ++i) {
        icmphdr header = {};
        header.type = is_ipv6() ? ICMP6_ECHO_REQUEST : ICMP_ECHO;
        header.un.echo = {identifier_, htons(static_cast<std::uint16_t>(first_sequence_ + i))};
        header.checksum = checksum_of(header);
        std::memcpy(packet.data(), &header, sizeof header);
        timespec now = {};
        ::clock_gettime(CLOCK_REALTIME, &now);
        sent_at_.push_back(nanoseconds_of(now));
        ::send(socket_.get(), packet.data(), packet.size(), MSG_NOSIGNAL);
    }
}

std::vector<arbiter::instant> echo_probe::collect() {
    std::vector<arbiter::instant> round_trips;
    for (unsigned i = 0; i < packets_per_collection_max && is_connected_; ++i) {
        std::array<unsigned char, 60 + sizeof(icmphdr)> packet = {}; // the longest IPv4 header
        alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(timespec))> stamp = {};
        iovec part = {packet.data(), packet.size()};
        msghdr message = {nullptr, 0, &part, 1, stamp.data(), stamp.size(), 0};
        if (::recvmsg(socket_.get(), &message, 0) < 0) {
            if (errno == EAGAIN) {
                break;
            }
            continue; // an ICMP error
        }
        icmphdr header = {};
        std::memcpy(&header, &packet.at(is_ipv6() ? 0 : (packet[0] & 15U) * 4), sizeof header);
        const auto index =
            static_cast<std::uint16_t>(ntohs(header.un.echo.sequence) - first_sequence_);
        if (header.type == (is_ipv6() ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) &&
            header.un.echo.id == identifier_ && index < sent_at_.size() && sent_at_[index] != 0) {
            timespec received = {};
            std::memcpy(&received, &stamp.at(CMSG_LEN(0)), sizeof received);
            const arbiter::instant sent = std::exchange(sent_at_[index], 0);
            round_trips.push_back(std::max(nanoseconds_of(received), sent) - sent);
        }
    }
    return round_trips;
}

} // namespace lockstep::probes

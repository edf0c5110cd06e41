#include "daemon/cli/setup/address_probe.hpp"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <chrono>
#include <cstring>

#include <fmt/format.h>

#include "daemon/config/ip_address.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::setup {

namespace {

using settings::ip_address;

constexpr int probe_count = 3;
constexpr std::chrono::milliseconds probe_interval{300};

struct ethernet_interface {
    unsigned index = 0;
    std::array<std::uint8_t, ETH_ALEN> hardware{};
};

std::optional<ethernet_interface> ethernet_named(const std::string& name) {
    const owned_fd any(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    ifreq request = {};
    name.substr(0, name.find(':')).copy(request.ifr_name, sizeof request.ifr_name - 1);
    ethernet_interface made{::if_nametoindex(request.ifr_name)};
    if (::ioctl(any.get(), SIOCGIFHWADDR, &request) != 0 ||
        request.ifr_hwaddr.sa_family != ARPHRD_ETHER) {
        return std::nullopt;
    }
    std::memcpy(made.hardware.data(), request.ifr_hwaddr.sa_data, ETH_ALEN);
    return made;
}

// Only the fixed beginning of a packet is read, as an `Answer`.
template <class Answer>
bool is_answered(const owned_fd& socket, const auto& question, const auto& to,
                 const auto& is_answer) {
    using std::chrono::steady_clock;
    for (int sent = 0; sent < probe_count; ++sent) {
        if (::sendto(socket.get(), &question, sizeof question, 0,
                     reinterpret_cast<const sockaddr*>(&to), sizeof to) < 0) {
            return false;
        }
        const auto until = steady_clock::now() + probe_interval;
        for (auto left = probe_interval; left.count() > 0;
             left = std::chrono::ceil<std::chrono::milliseconds>(until - steady_clock::now())) {
            pollfd readable{socket.get(), POLLIN, 0};
            Answer got = {};
            if (::poll(&readable, 1, static_cast<int>(left.count())) == 1 &&
                ::recv(socket.get(), &got, sizeof got, MSG_DONTWAIT) == sizeof got &&
                is_answer(got)) {
                return true;
            }
        }
    }
    return false;
}

// The probe of RFC 5227, whose sender has no address.
bool answers_arp(const ip_address& address, const ethernet_interface& on) {
    const owned_fd link(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_ll all = {};
    all.sll_family = AF_PACKET;
    all.sll_protocol = htons(ETHERTYPE_ARP);
    all.sll_ifindex = static_cast<int>(on.index);
    all.sll_halen = ETH_ALEN;
    std::memset(all.sll_addr, 0xff, ETH_ALEN);
    ether_arp probe = {};
    probe.ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), ETH_ALEN, sizeof(in_addr),
                    htons(ARPOP_REQUEST)};
    std::memcpy(probe.arp_sha, on.hardware.data(), ETH_ALEN);
    std::memcpy(probe.arp_tpa, address.bytes.data(), sizeof(in_addr));
    return ::bind(link.get(), reinterpret_cast<const sockaddr*>(&all), sizeof all) == 0 &&
           is_answered<ether_arp>(link, probe, all, [&address](const ether_arp& got) {
               return std::memcmp(got.arp_spa, address.bytes.data(), sizeof(in_addr)) == 0;
           });
}

// The solicitation of RFC 4861, to the multicast group that the address's holder has joined.
bool answers_solicitation(const ip_address& address, const ethernet_interface& on) {
    const owned_fd icmp(::socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6));
    sockaddr_in6 group = {};
    group.sin6_family = AF_INET6;
    group.sin6_scope_id = on.index;
    ::inet_pton(AF_INET6, "ff02::1:ff00:0", &group.sin6_addr);
    std::memcpy(&group.sin6_addr.s6_addr[13], &address.bytes[13], 3);
    struct {
        nd_neighbor_solicit header;
        nd_opt_hdr option;
        std::array<std::uint8_t, ETH_ALEN> hardware;
    } probe = {{}, {ND_OPT_SOURCE_LINKADDR, 1}, on.hardware};
    probe.header.nd_ns_type = ND_NEIGHBOR_SOLICIT;
    std::memcpy(&probe.header.nd_ns_target, address.bytes.data(), sizeof(in6_addr));
    const int hops = 255; // a receiver drops any other value
    return ::setsockopt(icmp.get(), IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops) == 0 &&
           is_answered<nd_neighbor_advert>(
               icmp, probe, group, [&address](const nd_neighbor_advert& got) {
                   return got.nd_na_type == ND_NEIGHBOR_ADVERT &&
                          std::memcmp(&got.nd_na_target, address.bytes.data(), sizeof(in6_addr)) ==
                              0;
               });
}

} // namespace

result<> check_nobody_answers(const std::string& address, const std::string& interface) {
    const auto wanted = ip_address::from_text(address);
    const auto on = ethernet_named(interface);
    if (wanted && on && (wanted->is_ipv6 ? answers_solicitation : answers_arp)(*wanted, *on)) {
        return fail(fmt::format("another host answers for {} on {}", address, interface), {},
                    "the service needs an address of its own");
    }
    return {};
}

} // namespace lockstep::setup

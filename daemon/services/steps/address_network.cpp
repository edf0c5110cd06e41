#include "daemon/services/steps/address_network.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <memory>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/address_filter.hpp"
#include "daemon/services/steps/netlink_request.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

namespace {

// Each service address has a route with its own metric, so that one can stop without the others.
// These metrics are high, so that a route which the node gets later takes precedence.
constexpr std::uint32_t first_service_metric = 0x4c000000;
constexpr std::uint32_t service_metrics = 0x1000000;

} // namespace

using settings::ip_address;

static ip_address address_in(const sockaddr& socket) {
    ip_address made{socket.sa_family == AF_INET6};
    std::memcpy(
        made.bytes.data(),
        reinterpret_cast<const std::byte*>(&socket) +
            (made.is_ipv6 ? offsetof(sockaddr_in6, sin6_addr) : offsetof(sockaddr_in, sin_addr)),
        made.bits() / 8);
    return made;
}

std::optional<std::vector<local_address>> local_addresses() {
    ifaddrs* first = nullptr;
    if (::getifaddrs(&first) != 0) {
        return std::nullopt;
    }
    const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owned(first, &::freeifaddrs);
    std::vector<local_address> all;
    for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
        if (each->ifa_addr != nullptr && each->ifa_netmask != nullptr &&
            (each->ifa_addr->sa_family == AF_INET || each->ifa_addr->sa_family == AF_INET6)) {
            all.push_back({address_in(*each->ifa_addr), each->ifa_name});
            for (const std::uint8_t byte : address_in(*each->ifa_netmask).bytes) {
                all.back().prefix += static_cast<unsigned>(std::popcount(byte));
            }
        }
    }
    return all;
}

static bool share_subnet(const local_address& one, const local_address& other) {
    return one.prefix == other.prefix && one.covers(other.address) &&
           one.interface() == other.interface();
}

bool is_first_of_subnet(const local_address& one, const std::vector<local_address>& all) {
    return std::ranges::find_if(all, [&one](const local_address& each) {
               return share_subnet(one, each);
           })->address == one.address;
}

bool has_carrier(const std::string& interface) {
    const owned_fd socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    ifreq request = {};
    interface.copy(request.ifr_name, sizeof request.ifr_name - 1);
    return !socket.valid() || (::ioctl(socket.get(), SIOCGIFFLAGS, &request) == 0 &&
                               (request.ifr_flags & IFF_RUNNING) != 0);
}

std::string interface_of(const service_address& address) {
    return address_network(address).find_interface();
}

address_network::address_network(service_address address)
    : address_(std::move(address)),
      ip_(ip_address::from_text(address_.address).value_or(ip_address{})) {}

std::string address_network::find_interface() const {
    if (!address_.interface.empty()) {
        return address_.interface;
    }
    std::string label;
    for (const local_address& each : local_addresses().value_or(std::vector<local_address>{})) {
        if (each.address == ip_ ||
            (label.empty() && each.address.first(address_.prefix) == ip_.first(address_.prefix))) {
            label = each.label;
        }
    }
    return label.substr(0, label.find(':'));
}

result<> address_network::prepare() const {
    if (!ip_.is_ipv6) {
        return promote_secondaries();
    }
    return has_route().and_then([this](bool has_one) {
        return has_one ? result<>() : change_route(RTM_NEWROUTE, NLM_F_CREATE, EEXIST);
    });
}

bool address_network::displaces_own_address() const {
    const auto all = local_addresses().value_or(std::vector<local_address>{});
    const auto service = std::ranges::find(all, ip_, &local_address::address);
    return !ip_.is_ipv6 && service != all.end() && is_first_of_subnet(*service, all) &&
           std::any_of(service + 1, all.end(), [&](const local_address& each) {
               return share_subnet(*service, each) && !is_claimed(each.address.text());
           });
}

result<> address_network::release() const {
    address_filter::remove(ip_);
    return ip_.is_ipv6 ? change_route(RTM_DELROUTE, 0, ESRCH) : result<>();
}

result<> address_network::promote_secondaries() const {
    const auto path_for = [](const std::string& interface) {
        return fmt::format("/proc/sys/net/ipv4/conf/{}/promote_secondaries", interface);
    };
    // "eth0:1" is eth0 with a label.
    const std::string label = find_interface();
    const std::string path = path_for(label.substr(0, label.find(':')));
    if (std::ifstream(path).get() == '1' || std::ifstream(path_for("all")).get() == '1') {
        return {};
    }
    const owned_fd setting(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    if (!setting.valid() || ::write(setting.get(), "1", 1) != 1) {
        return fail_errno(errno, "cannot set it to 1", path);
    }
    return {};
}

std::uint32_t address_network::metric() const {
    std::uint32_t sum = 0;
    for (const std::uint8_t each : ip_.bytes) {
        sum = sum * 257 + each;
    }
    return first_service_metric + sum % service_metrics;
}

// Of the node itself, or of this address.
result<bool> address_network::has_route() const {
    if (address_.prefix == 128) {
        return true;
    }
    std::ifstream routes("/proc/net/ipv6_route");
    if (!routes) {
        return fail_errno(errno, "cannot read the IPv6 routes");
    }
    const std::string network = fmt::format(
        "{:02x} {:02x} ", fmt::join(ip_.first(address_.prefix).bytes, ""), address_.prefix);
    const std::string interface = find_interface();
    for (std::string line; std::getline(routes, line);) {
        if (!line.starts_with(network) || !line.ends_with(" " + interface)) {
            continue;
        }
        std::string source;
        std::string source_prefix;
        std::string gateway;
        std::uint32_t its_metric = 0;
        std::istringstream(line.substr(network.size())) >> source >> source_prefix >> gateway >>
            std::hex >> its_metric;
        if (its_metric < first_service_metric || its_metric == metric()) {
            return true;
        }
    }
    return false;
}

result<> address_network::change_route(std::uint16_t type, std::uint16_t flags,
                                       int harmless_error) const {
    rtmsg route = {};
    route.rtm_family = AF_INET6;
    route.rtm_dst_len = static_cast<std::uint8_t>(address_.prefix);
    route.rtm_table = RT_TABLE_MAIN;
    route.rtm_protocol = RTPROT_STATIC;
    route.rtm_type = RTN_UNICAST;
    const ip_address network = ip_.first(address_.prefix);
    const int code = netlink_request(type, flags, route)
                         .bytes(RTA_DST, std::as_bytes(std::span(network.bytes)))
                         .number(RTA_OIF, ::if_nametoindex(find_interface().c_str()))
                         .number(RTA_PRIORITY, metric())
                         .send();
    if (code != 0 && code != harmless_error) {
        return fail_errno(code, "cannot change the route to the network of " + address_.address,
                          find_interface());
    }
    return {};
}

void address_network::announce() const {
    if (ip_.is_ipv6) {
        return;
    }
    const owned_fd link(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    ifreq own = {};
    const std::string interface = find_interface();
    interface.copy(own.ifr_name, sizeof own.ifr_name - 1);
    if (::ioctl(link.get(), SIOCGIFHWADDR, &own) != 0 || own.ifr_hwaddr.sa_family != ARPHRD_ETHER) {
        return;
    }
    ether_arp request = {};
    request.ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), ETH_ALEN, sizeof(in_addr),
                      htons(ARPOP_REQUEST)};
    std::memcpy(request.arp_sha, own.ifr_hwaddr.sa_data, ETH_ALEN);
    std::memcpy(request.arp_spa, ip_.bytes.data(), sizeof(in_addr));
    std::memcpy(request.arp_tpa, ip_.bytes.data(), sizeof(in_addr));
    sockaddr_ll everybody = {};
    everybody.sll_family = AF_PACKET;
    everybody.sll_protocol = htons(ETHERTYPE_ARP);
    everybody.sll_ifindex = static_cast<int>(::if_nametoindex(interface.c_str()));
    everybody.sll_halen = ETH_ALEN;
    std::memset(everybody.sll_addr, 0xff, ETH_ALEN);
    ::sendto(link.get(), &request, sizeof request, 0, reinterpret_cast<const sockaddr*>(&everybody),
             sizeof everybody);
}

} // namespace lockstep::services

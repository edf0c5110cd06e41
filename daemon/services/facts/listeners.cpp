#include "daemon/services/facts/listeners.hpp"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <fstream>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::facts {

namespace {

using address_bytes = decltype(listener::address);

constexpr address_bytes any_of_ipv6{};
constexpr address_bytes any_of_ipv4{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
constexpr std::size_t ipv4_offset = 12;

listener listener_in(const nlmsghdr* header) {
    const auto* const socket = static_cast<const inet_diag_msg*>(NLMSG_DATA(header));
    listener made{any_of_ipv4, ntohs(socket->id.idiag_sport), false, socket->idiag_inode};
    const std::size_t offset = socket->idiag_family == AF_INET ? ipv4_offset : 0;
    std::memcpy(made.address.data() + offset, socket->id.idiag_src, made.address.size() - offset);
    auto left = static_cast<int>(header->nlmsg_len - NLMSG_LENGTH(sizeof *socket));
    for (const auto* each = reinterpret_cast<const rtattr*>(socket + 1); RTA_OK(each, left);
         each = RTA_NEXT(each, left)) {
        if (each->rta_type == INET_DIAG_SKV6ONLY) {
            made.is_ipv6_only = *static_cast<const std::uint8_t*>(RTA_DATA(each)) != 0;
        }
    }
    return made;
}

// 0 or an errno value.
int dump(std::uint8_t family, std::uint8_t protocol, std::vector<listener>& into) {
    const owned_fd link(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
    struct {
        nlmsghdr header;
        inet_diag_req_v2 body;
    } request{};
    request.header = {sizeof request, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0};
    request.body.sdiag_family = family;
    request.body.sdiag_protocol = protocol;
    request.body.idiag_states = 1U << (protocol == IPPROTO_TCP ? TCP_LISTEN : TCP_CLOSE);
    if (!link.valid() || ::send(link.get(), &request, sizeof request, 0) < 0) {
        return errno;
    }
    alignas(nlmsghdr) std::array<char, 32768> buffer;
    for (;;) {
        ssize_t left = ::recv(link.get(), buffer.data(), buffer.size(), 0);
        if (left <= 0) {
            return left < 0 ? errno : EIO;
        }
        for (auto* each = reinterpret_cast<nlmsghdr*>(buffer.data()); NLMSG_OK(each, left);
             each = NLMSG_NEXT(each, left)) {
            if (each->nlmsg_type == NLMSG_DONE || each->nlmsg_type == NLMSG_ERROR) {
                return -*static_cast<const int*>(NLMSG_DATA(each));
            }
            into.push_back(listener_in(each));
        }
    }
}

} // namespace

bool listener::accepts(const std::string& service_address) const {
    address_bytes wanted = any_of_ipv4;
    if (::inet_pton(AF_INET, service_address.c_str(), wanted.data() + ipv4_offset) == 1) {
        return address == wanted || address == any_of_ipv4 ||
               (address == any_of_ipv6 && !is_ipv6_only);
    }
    return ::inet_pton(AF_INET6, service_address.c_str(), wanted.data()) == 1 &&
           (address == wanted || address == any_of_ipv6);
}

result<std::vector<listener>> read_listeners() {
    std::vector<listener> all;
    // A kernel may lack IPv6, or the module that lists UDP.
    dump(AF_INET, IPPROTO_UDP, all);
    dump(AF_INET6, IPPROTO_UDP, all);
    // A client, such as a resolver, has the wildcard and a port that the kernel has chosen.
    unsigned low = 0;
    unsigned high = 0;
    std::ifstream("/proc/sys/net/ipv4/ip_local_port_range") >> low >> high;
    std::erase_if(all, [&](const listener& each) {
        return each.port >= low && each.port <= high &&
               (each.address == any_of_ipv4 || each.address == any_of_ipv6);
    });
    dump(AF_INET6, IPPROTO_TCP, all);
    if (const int code = dump(AF_INET, IPPROTO_TCP, all); code != 0) {
        return fail_errno(code, "the kernel does not list its sockets");
    }
    return all;
}

} // namespace lockstep::facts

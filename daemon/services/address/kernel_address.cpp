#include "daemon/services/address/kernel_address.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "daemon/services/steps/netlink_request.hpp"

namespace lockstep::daemon {

kernel_address::kernel_address(const std::string& text, unsigned prefix, std::string interface)
    : family_(text.find(':') == std::string::npos ? AF_INET : AF_INET6), prefix_(prefix),
      interface_(std::move(interface)),
      netlink_(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE)) {
    ::inet_pton(family_, text.c_str(), bytes_.data());
}

std::size_t kernel_address::size() const {
    return family_ == AF_INET ? sizeof(in_addr) : sizeof(in6_addr);
}

bool kernel_address::is_present() const {
    ifaddrs* all = nullptr;
    ::getifaddrs(&all);
    const std::size_t offset =
        family_ == AF_INET ? offsetof(sockaddr_in, sin_addr) : offsetof(sockaddr_in6, sin6_addr);
    bool found = false;
    for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
        found |= each->ifa_addr != nullptr && each->ifa_addr->sa_family == family_ &&
                 std::memcmp(reinterpret_cast<const std::byte*>(each->ifa_addr) + offset,
                             bytes_.data(), size()) == 0;
    }
    ::freeifaddrs(all);
    return found;
}

bool kernel_address::is_tentative() const {
    ifaddrmsg head = {};
    head.ifa_family = AF_INET6;
    head.ifa_index = ::if_nametoindex(interface_.c_str());
    if (family_ == AF_INET6) {
        services::netlink_request(RTM_GETADDR, 0, head)
            .bytes(IFA_ADDRESS, bytes_)
            .send([&head](const_byte_span answer) {
                std::memcpy(&head, answer.data(), std::min(sizeof head, answer.size()));
            });
    }
    return (head.ifa_flags & IFA_F_TENTATIVE) != 0;
}

result<> kernel_address::set_lifetime(std::chrono::seconds lifetime) {
    struct {
        nlmsghdr header;
        ifaddrmsg address;
        rtattr times_header;
        ifa_cacheinfo times;
        rtattr flags_header;
        std::uint32_t flags;
        rtattr local_header;
        std::array<std::byte, 16> local;
    } request = {};
    request.header.nlmsg_len = static_cast<std::uint32_t>(sizeof request - bytes_.size() + size());
    request.header.nlmsg_type = RTM_NEWADDR;
    request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE;
    request.address.ifa_family = static_cast<std::uint8_t>(family_);
    request.address.ifa_prefixlen = static_cast<std::uint8_t>(prefix_);
    request.address.ifa_index = ::if_nametoindex(interface_.c_str());
    request.times_header = {RTA_LENGTH(sizeof request.times), IFA_CACHEINFO};
    request.times.ifa_valid = static_cast<std::uint32_t>(lifetime.count());
    request.times.ifa_prefered = family_ == AF_INET6 ? 0 : request.times.ifa_valid;
    request.flags_header = {RTA_LENGTH(sizeof request.flags), IFA_FLAGS};
    // Otherwise the node's route to its IPv6 network would get this lifetime too.
    request.flags = family_ == AF_INET6 ? IFA_F_NOPREFIXROUTE : 0;
    request.local_header = {static_cast<std::uint16_t>(RTA_LENGTH(size())), IFA_LOCAL};
    request.local = bytes_;
    struct {
        nlmsghdr header;
        nlmsgerr result;
    } answer = {};
    if (::send(netlink_.get(), &request, request.header.nlmsg_len, 0) < 0 ||
        ::recv(netlink_.get(), &answer, sizeof answer, 0) < 0) {
        answer.result.error = -errno;
    }
    if (answer.result.error != 0) {
        return fail_errno(-answer.result.error, "cannot set the lifetime of the address",
                          interface_);
    }
    return {};
}

result<> kernel_address::move_to_end(std::chrono::seconds lifetime) {
    ifaddrmsg head = {};
    head.ifa_family = static_cast<std::uint8_t>(family_);
    head.ifa_index = ::if_nametoindex(interface_.c_str());
    // After a failure the address stays where it is, and the verdict names what that endangers.
    services::netlink_request(RTM_DELADDR, 0, head)
        .bytes(IFA_LOCAL, std::span(bytes_).first(size()))
        .send();
    return set_lifetime(lifetime);
}

} // namespace lockstep::daemon

#include "daemon/services/steps/netlink_request.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

template <class Head>
static Head head_at(const_byte_span all, std::size_t at) {
    Head found = {};
    if (at + sizeof found <= all.size()) {
        std::memcpy(&found, all.data() + at, sizeof found);
    }
    return found;
}

void netlink_request::append(const_byte_span value) {
    bytes_.insert(bytes_.end(), value.begin(), value.end());
    bytes_.resize(NLMSG_ALIGN(bytes_.size()));
}

netlink_request& netlink_request::bytes(std::uint16_t attribute, const_byte_span value) {
    const rtattr head{static_cast<std::uint16_t>(RTA_LENGTH(value.size())), attribute};
    append(std::as_bytes(std::span(&head, 1)));
    append(value);
    return *this;
}

netlink_request& netlink_request::number(std::uint16_t attribute, std::uint32_t value) {
    return bytes(attribute, std::as_bytes(std::span(&value, 1)));
}

netlink_request& netlink_request::text(std::uint16_t attribute, std::string_view value) {
    const std::string terminated = std::string(value) + '\0';
    return bytes(attribute, std::as_bytes(std::span(terminated)));
}

netlink_request& netlink_request::rest_is_nested(std::uint16_t attribute) {
    nested_at_ = bytes_.size();
    return bytes(attribute, {});
}

int netlink_request::send(const std::function<void(const_byte_span)>& take, int family) {
    const nlmsghdr own{static_cast<std::uint32_t>(bytes_.size()), type_,
                       static_cast<std::uint16_t>(flags_ | NLM_F_REQUEST | NLM_F_ACK), 0, 0};
    std::memcpy(bytes_.data(), &own, sizeof own);
    if (nested_at_) {
        const auto length = static_cast<std::uint16_t>(bytes_.size() - *nested_at_);
        std::memcpy(&bytes_.at(*nested_at_), &length, sizeof length);
    }
    const owned_fd kernel(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, family));
    if (!kernel.valid() || ::send(kernel.get(), bytes_.data(), bytes_.size(), 0) < 0) {
        return errno;
    }
    for (std::vector<std::byte> part(32768);;) {
        const ssize_t size = ::recv(kernel.get(), part.data(), part.size(), 0);
        if (size < 0) {
            return errno;
        }
        const const_byte_span all = const_byte_span(part).first(static_cast<std::size_t>(size));
        for (std::size_t at = 0; at < all.size();) {
            const auto head = head_at<nlmsghdr>(all, at);
            if (head.nlmsg_len < sizeof head || head.nlmsg_len > all.size() - at) {
                return EBADMSG;
            }
            if (head.nlmsg_type == NLMSG_ERROR || head.nlmsg_type == NLMSG_DONE) {
                return -head_at<int>(all, at + sizeof head);
            }
            if (take) {
                take(all.subspan(at + sizeof head, head.nlmsg_len - sizeof head));
            }
            at += NLMSG_ALIGN(head.nlmsg_len);
        }
    }
}

std::optional<const_byte_span> find_attribute(const_byte_span payload, std::size_t head_bytes,
                                              std::uint16_t attribute) {
    for (std::size_t at = NLMSG_ALIGN(head_bytes);;) {
        const auto head = head_at<rtattr>(payload, at);
        if (head.rta_len < sizeof head || head.rta_len > payload.size() - at) {
            return std::nullopt;
        }
        if ((head.rta_type & NLA_TYPE_MASK) == attribute) {
            return payload.subspan(at + sizeof head, head.rta_len - sizeof head);
        }
        at += RTA_ALIGN(head.rta_len);
    }
}

std::optional<std::uint32_t> find_number(const_byte_span payload, std::size_t head_bytes,
                                         std::uint16_t attribute) {
    const auto value = find_attribute(payload, head_bytes, attribute);
    return value ? std::optional(head_at<std::uint32_t>(*value, 0)) : std::nullopt;
}

} // namespace lockstep::services

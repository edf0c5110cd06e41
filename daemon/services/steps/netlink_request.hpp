// One request to the kernel by netlink(7).
#pragma once

#include <linux/rtnetlink.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "kernel/base/bytes.hpp"

namespace lockstep::services {

class netlink_request {
public:
    template <class Head>
    netlink_request(std::uint16_t type, int flags, const Head& head)
        : type_(type), flags_(static_cast<std::uint16_t>(flags)), bytes_(NLMSG_HDRLEN) {
        append(std::as_bytes(std::span(&head, 1)));
    }

    netlink_request& bytes(std::uint16_t attribute, const_byte_span value);
    netlink_request& number(std::uint16_t attribute, std::uint32_t value);
    netlink_request& text(std::uint16_t attribute, std::string_view value);
    netlink_request& rest_is_nested(std::uint16_t attribute);

    // Returns 0 or an errno value. `take` gets the payload of each answer.
    int send(const std::function<void(const_byte_span)>& take = nullptr,
             int family = NETLINK_ROUTE);

private:
    void append(const_byte_span value);

    std::uint16_t type_;
    std::uint16_t flags_;
    std::vector<std::byte> bytes_;
    std::optional<std::size_t> nested_at_;
};

// The value of an attribute in an answer, whose attributes follow a head of that size.
std::optional<const_byte_span> find_attribute(const_byte_span payload, std::size_t head_bytes,
                                              std::uint16_t attribute);
std::optional<std::uint32_t> find_number(const_byte_span payload, std::size_t head_bytes,
                                         std::uint16_t attribute);

} // namespace lockstep::services

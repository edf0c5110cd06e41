// The place of a service address in the networks of this node.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::setup {

struct service_network {
    std::string address;
    unsigned length = 0;
    std::string network; // "192.0.2.0/24"
    std::string interface;
    std::string warning; // empty unless the interface has that network with another length
};

// `address`: "192.0.2.10/24". Without `interface`, it takes the one with an address in that
// network.
result<service_network> network_of(const std::string& address, const std::string& interface);

} // namespace lockstep::setup

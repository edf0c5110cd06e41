// Keeps a service address from changing the node's own addresses and routes.
//
// IPv6: the kernel shares one route among all addresses of a network, and would give it the short
// lifetime of the service address. So that address comes without a route, and this class adds one
// if the node has none. IPv4: by default the kernel deletes all addresses of a network together
// with the oldest one, which may be the service address. So this class sets promote_secondaries.
#pragma once

#include <array>
#include <cstdint>

#include "daemon/config/service_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::services {

// The interface that the step names, or else the one that has the address, or else the first one in
// its network. Empty if there is none.
std::string interface_of(const service_address& address);

class address_network {
public:
    explicit address_network(service_address address);

    // Changes nothing that is already in place. An interface that goes down loses the route.
    result<> prepare() const;
    // Before the address is deleted.
    result<> prepare_removal() const { return is_ipv6_ ? result<>() : promote_secondaries(); }
    // Removes the route. promote_secondaries stays, as another service address may depend on it.
    result<> release() const;
    // Sends a gratuitous ARP request. IPaddr2 does that too, but not if /run is full.
    void announce() const;
    // Empty if no interface is in that network.
    std::string find_interface() const;

private:
    result<> promote_secondaries() const;
    result<bool> has_route() const;
    result<> change_route(std::uint16_t type, std::uint16_t flags, int harmless_error) const;
    std::uint32_t metric() const;

    service_address address_;
    bool is_ipv6_;
    std::array<std::uint8_t, 16> bytes_{};
    std::array<std::uint8_t, 16> network_{};
};

} // namespace lockstep::services

// Keeps a service address from changing the node's own addresses and routes.
//
// IPv6: the kernel shares one route among all addresses of a network, and would give it the short
// lifetime of the service address. So that address comes without a route, and this class adds one
// if the node has none. IPv4: by default the kernel deletes all addresses of a network together
// with the oldest one, which may be the service address. So this class sets promote_secondaries.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "daemon/config/ip_address.hpp"
#include "daemon/config/service_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::services {

struct local_address {
    settings::ip_address address;
    std::string label; // "eth0:1" is eth0 with a label
    unsigned prefix = 0;

    std::string interface() const { return label.substr(0, label.find(':')); }
    bool covers(const settings::ip_address& other) const {
        return address.first(prefix) == other.first(prefix);
    }
};

// In IPv4, the first address of a subnet is the source for all of it. `one` is an element of `all`.
bool is_first_of_subnet(const local_address& one, const std::vector<local_address>& all);

// None: the kernel's list cannot be read at present.
std::optional<std::vector<local_address>> local_addresses();

// The interface that the step names, or else the one that has the address, or else the first one in
// its network. Empty if there is none.
std::string interface_of(const service_address& address);

bool has_carrier(const std::string& interface);

class address_network {
public:
    explicit address_network(service_address address);

    // Changes nothing that is already in place. An interface that goes down loses the route.
    result<> prepare() const;
    // Before the address is deleted.
    result<> prepare_removal() const { return ip_.is_ipv6 ? result<>() : promote_secondaries(); }
    // Whether this IPv4 address is the first of its subnet, and the node has its own one there.
    bool displaces_own_address() const;
    // Removes the route and the filter. promote_secondaries stays for the other service addresses.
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
    settings::ip_address ip_;
};

} // namespace lockstep::services

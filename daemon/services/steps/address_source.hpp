// Keeps the kernel from taking a service address as the source of the node's own connections.
//
// corosync-qdevice and fence agents bind no address, and a service address falls silent just when
// a failover needs them. An `address` step is deprecated in IPv6, and yields the first place of its
// subnet in IPv4 (lockstep-address). This class also covers the addresses of other agents:
//
//   IPv6   The address gets a label that no destination has, so RFC 6724 prefers any other one.
//   IPv4   A destination that the service address has made on-link gets a host route, whose source
//          is the node's own address on that interface.
//
// Neither changes the address itself, which its agent may be deleting at that moment.
#pragma once

#include <optional>
#include <set>

#include "daemon/config/ip_address.hpp"
#include "daemon/config/service_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::services {

using address_set = std::set<settings::ip_address>;

// The address that this step adds, by itself or by an agent of resource-agents. None for an address
// that the node has for itself.
std::optional<settings::ip_address> address_added_by(const service_step& step);

// What the kernel would choose for a new connection. None: it has no route there.
result<std::optional<settings::ip_address>> source_towards(const settings::ip_address& destination);

// The local addresses of root's established TCP connections to that port.
result<address_set> sources_of_connections_to(std::uint16_t port);

class source_rules {
public:
    // Also removes the labels and routes that are no longer needed, including an earlier process's.
    result<> follow(const address_set& services, const address_set& destinations);
    // Until it gets a service address, follow() has nothing to do.
    bool is_idle() const { return !may_have_labels_ && !may_have_routes_; }

private:
    bool may_have_labels_ = true;
    bool may_have_routes_ = true; // a router's table is too long to read each second
};

} // namespace lockstep::services

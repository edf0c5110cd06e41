#include "daemon/lockstepd/health/carrier_probe.hpp"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>

#include "daemon/services/steps/address_network.hpp"

namespace lockstep::probes {

// The kernel's tables have a route a line, with these columns; a default route has no mask.
static bool default_route_has_carrier(const char* table, std::size_t interface_at,
                                      std::size_t mask_at) {
    std::ifstream file(table);
    for (std::string line; std::getline(file, line);) {
        std::istringstream text(line);
        const std::vector<std::string> columns{std::istream_iterator<std::string>(text), {}};
        if (columns.size() > std::max(interface_at, mask_at) &&
            columns[mask_at].find_first_not_of('0') == std::string::npos &&
            columns[interface_at] != "lo" && services::has_carrier(columns[interface_at])) {
            return true;
        }
    }
    return false;
}

// The resolver could block the daemon, so a host name stands for any address of this node.
static bool may_be_cluster_address(const corosync::cluster_node& self,
                                   const services::local_address& local) {
    return std::ranges::any_of(self.links, [&local](const auto& link) {
        const auto address = settings::ip_address::from_text(link.second);
        return address ? *address == local.address : local.label != "lo";
    });
}

bool has_cluster_carrier(const corosync::cluster_settings& cluster) {
    const corosync::cluster_node* const self = cluster.find(cluster.self);
    const auto is_up = [self](const services::local_address& each) {
        return (self != nullptr && !self->links.empty() ? may_be_cluster_address(*self, each)
                                                        : each.label != "lo") &&
               services::has_carrier(each.label);
    };
    return std::ranges::any_of(
               services::local_addresses().value_or(std::vector<services::local_address>{}),
               is_up) ||
           default_route_has_carrier("/proc/net/route", 0, 7) ||
           default_route_has_carrier("/proc/net/ipv6_route", 9, 1);
}

} // namespace lockstep::probes

#include "daemon/lockstepd/health/link_probe.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::probes {

// The links of a node that joins come up one after the other.
constexpr unsigned polls_before_warning = 5;

std::vector<supervision::fault> link_probe::poll(const corosync::cluster_settings& cluster,
                                                 const arbiter::node_set& members) {
    std::vector<corosync::link> all;
    for (const corosync::cluster_node& each : cluster.nodes) {
        if (each.id != cluster.self && members.contains(each.id) && each.links.size() > 1) {
            for (const auto& [number, address] : each.links) {
                all.push_back({each.id, number, address});
            }
        }
    }
    if (all.empty()) {
        reading_.cancel();
        down_for_.clear();
    } else if (!reading_.is_running()) {
        reading_.run([all] { return corosync::lost_links(all); },
                     [this](const std::vector<corosync::link>& lost) {
                         auto before = std::exchange(down_for_, {});
                         for (const corosync::link& each : lost) {
                             down_for_[each] = std::min(before[each] + 1, polls_before_warning);
                         }
                     });
    }
    std::vector<supervision::fault> warnings;
    for (const auto& [link, polls] : down_for_) {
        if (polls == polls_before_warning && members.contains(link.node)) {
            warnings.push_back({"cluster-network", "",
                                fmt::format("corosync's link {} to {} ({}) is down", link.number,
                                            cluster.name_of(link.node), link.address),
                                "Check that network; corosync-cfgtool -n shows all links",
                                supervision::severity::degraded});
        }
    }
    return warnings;
}

} // namespace lockstep::probes

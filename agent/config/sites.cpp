#include "agent/config/sites.hpp"

#include <algorithm>

namespace lockstep::config {

// Protocol C is what the engine takes where nothing is said.
static bool is_synchronous(const resource& mesh, const connection& between) {
    for (const option_list* const each : {&between.net_options, &mesh.net_options}) {
        if (const option* const found = find_last_option(*each, "protocol")) {
            return found->value == "C" || found->value == "c";
        }
    }
    return true;
}

host_sites sites_of(const resource& mesh) {
    host_sites sites;
    for (const auto& host : mesh.hosts) {
        sites.emplace(host.get(), sites.size());
    }
    const auto site_at = [&sites](const connection& each, std::size_t end) {
        return sites[each.ends.at(end).host];
    };
    for (const connection& each : mesh.connections) {
        const unsigned kept = site_at(each, 0);
        const unsigned joined = site_at(each, 1);
        for (auto& [host, site] : sites) {
            site = site == joined && is_synchronous(mesh, each) ? kept : site;
        }
    }
    const bool is_mixed = std::ranges::any_of(mesh.connections, [&](const auto& each) {
        return !is_synchronous(mesh, each) && site_at(each, 0) == site_at(each, 1);
    });
    return is_mixed ? host_sites{} : sites;
}

std::optional<unsigned> home_site(std::span<const cluster_host> hosts) {
    std::map<unsigned, unsigned> disks;
    for (const cluster_host& each : hosts) {
        disks[each.site] += each.has_disk ? 1 : 0;
    }
    std::erase_if(disks, [](const auto& each) { return each.second < 2; });
    return disks.size() == 1 ? std::optional(disks.begin()->first) : std::nullopt;
}

bool has_local_failover(const resource& mesh) {
    host_sites sites = sites_of(mesh);
    std::size_t local_hosts = 0;
    std::size_t local_disks = 0;
    for (const auto& host : mesh.hosts) {
        if (sites[host.get()] == sites[mesh.me]) {
            ++local_hosts;
            local_disks += std::ranges::none_of(host->volumes, &volume::diskless) ? 1 : 0;
        }
    }
    return mesh.me != nullptr && local_hosts < mesh.hosts.size() && local_disks >= 2;
}

} // namespace lockstep::config

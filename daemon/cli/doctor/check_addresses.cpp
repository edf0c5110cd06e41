#include <algorithm>

#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/config/ip_address.hpp"

namespace lockstep::doctor {

namespace {

using settings::ip_address;

// These functions return what else the address is, or nothing.

std::string reserved_use(const ip_address& address, unsigned prefix) {
    if (!address.is_unicast()) {
        return "a multicast, loopback or unspecified address";
    }
    // Both addresses of a point-to-point network belong to hosts.
    if (prefix + 1 >= address.bits()) {
        return {};
    }
    if (address == address.first(prefix)) {
        return "the address of its network";
    }
    return !address.is_ipv6 && address == address.last(prefix)
               ? "the broadcast address of its network"
               : "";
}

std::string use_by_corosync(const setup& all, const ip_address& address) {
    if (!all.corosync) {
        return {};
    }
    for (const corosync_node& node : all.corosync->nodes) {
        for (const std::string& each : node.addresses) {
            const auto named = all.hosts.find(each);
            if (ip_address::from_text(named != all.hosts.end() ? named->second : each) == address) {
                return fmt::format("the address of node {} in corosync.conf",
                                   node.name.empty() ? each : node.name);
            }
        }
    }
    return {};
}

// A floating or stacked host replicates by a service address on purpose.
std::string use_by_replication(const setup& all, const ip_address& address) {
    for (const auto& resource : all.drbd.resources) {
        for (const auto& host : resource->hosts) {
            const auto is_it = [&address](const std::optional<config::socket_address>& its) {
                return its && ip_address::from_text(its->host) == address;
            };
            bool is_used = is_it(host->address);
            for (const config::connection& each : resource->connections) {
                is_used |= std::ranges::any_of(each.ends, [&](const config::connection::end& end) {
                    return end.host == host.get() && is_it(end.address);
                });
            }
            if (is_used && !host->by_address && host->stacked_on.empty()) {
                return fmt::format("the replication address of {}", host->names_text());
            }
        }
    }
    return {};
}

std::string use_by_service(const setup& all, const address_step& step, const ip_address& address) {
    for (const address_step& each : all.addresses) {
        if (each.resource != step.resource && ip_address::from_text(each.address) == address) {
            return fmt::format("the service address of resource {}", each.resource);
        }
    }
    if (!all.pacemaker) {
        return {};
    }
    for (const cib::resource& each : all.pacemaker->resources) {
        const auto ip = each.parameters.find("ip");
        if (each.agent.find(":IPaddr") != std::string::npos && ip != each.parameters.end() &&
            ip_address::from_text(ip->second) == address) {
            return fmt::format("the address of {} in Pacemaker", each.id);
        }
    }
    return {};
}

} // namespace

result<> check_address(const setup& all, const address_step& step) {
    const auto address = ip_address::from_text(step.address);
    if (!address) {
        return {};
    }
    for (const std::string& use :
         {reserved_use(*address, step.prefix), use_by_corosync(all, *address),
          use_by_replication(all, *address), use_by_service(all, step, *address)}) {
        if (!use.empty()) {
            return fail(fmt::format("{} is {}", step.address, use), step.where,
                        "the service needs an address of its own");
        }
    }
    return {};
}

void check_addresses(const setup& all, findings& into) {
    for (const address_step& each : all.addresses) {
        if (const result<> usable = check_address(all, each); !usable) {
            into.error(usable.error().where, usable.error().what, usable.error().remedy);
        } else if (each.local_problem) {
            into.error(each.where,
                       fmt::format("address {}: {}", each.address, each.local_problem->what),
                       each.local_problem->remedy);
        }
    }
}

} // namespace lockstep::doctor

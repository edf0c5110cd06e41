#include "daemon/lockstepd/health/source_probe.hpp"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <fmt/format.h>

namespace lockstep::probes {

namespace {

using services::address_set;
using settings::ip_address;
using supervision::fault;

constexpr arbiter::instant resolved_for = 60 * supervision::second;
constexpr const char* part = "source-address";

// The hosts that are reached by sockets without a bound address, each with a name for people.
std::map<std::string, std::string> destinations_in(const corosync::cluster_settings& cluster,
                                                   const fencing::plan& fencing,
                                                   const pacemaker_probe& pacemaker) {
    std::map<std::string, std::string> all;
    if (!cluster.quorum.device_host.empty()) {
        all.emplace(cluster.quorum.device_host, "the quorum device");
    }
    const auto add_device = [&all](const std::string& name, const fencing::agent_options& options) {
        for (const char* key : {"ip", "ipaddr", "hostname"}) {
            if (options.contains(key)) {
                all.emplace(options.at(key), "the fencing device " + name);
            }
        }
    };
    for (const fencing::device& each : fencing.devices) {
        add_device(each.name, each.options);
    }
    for (const fencing::fenced_node& node : fencing.nodes) {
        for (const fencing::method& method : node.methods) {
            for (const fencing::device_use& use : method.uses) {
                add_device(use.device, use.options);
            }
        }
    }
    for (const auto& [host, device] : pacemaker.fencing_hosts()) {
        all.emplace(host, "the fencing device " + device);
    }
    for (const corosync::cluster_node& each : cluster.nodes) { // for host_probe
        if (each.id != cluster.self) {
            all.emplace(each.address, "the node " + cluster.name_of(each.id));
        }
    }
    return all;
}

address_set addresses_of(const std::string& host) {
    addrinfo* first = nullptr;
    if (::getaddrinfo(host.c_str(), nullptr, nullptr, &first) != 0) {
        return {};
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(first, ::freeaddrinfo);
    address_set all;
    for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
        std::array<char, NI_MAXHOST> text{};
        ::getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST);
        if (const auto address = ip_address::from_text(text.data())) {
            all.insert(*address);
        }
    }
    return all;
}

fault fault_for(const std::string& what, const ip_address& source, std::string remedy) {
    return {part,
            "",
            fmt::format("{} from the service address {}, which a failover takes away", what,
                        source.text()),
            std::move(remedy),
            supervision::severity::failed,
            "from-service-address"};
}

std::string remedy_for(const ip_address& destination) {
    return fmt::format("Give the node an address of its own for that network, or a route to {} "
                       "with such an address as src{}",
                       destination.text(),
                       destination.is_ipv6 ? "; give the agent IPaddr2 preferred_lft=0" : "");
}

struct question {
    address_set services;
    std::map<ip_address, std::string> destinations;
    std::uint16_t device_port = 0; // 0: there is no quorum device
};

result<std::vector<fault>> find_faults(const question& asked) {
    std::vector<fault> all;
    for (const auto& [address, name] : asked.destinations) {
        const auto source = services::source_towards(address);
        if (!source) {
            return tl::unexpected(source.error());
        }
        if (*source && asked.services.contains(**source)) {
            all.push_back(fault_for(name + " is reached", **source, remedy_for(address)));
        }
    }
    // A connection keeps the source that it began with.
    if (all.empty() && asked.device_port != 0) {
        const auto sources = services::sources_of_connections_to(asked.device_port);
        if (!sources) {
            return tl::unexpected(sources.error());
        }
        for (const ip_address& each : *sources) {
            if (asked.services.contains(each)) {
                all.push_back(fault_for("the quorum device is connected", each,
                                        "Run systemctl restart corosync-qdevice there"));
            }
        }
    }
    return all;
}

// corosync and the engines bind the addresses of their configuration.
void check_links(const corosync::cluster_settings& cluster, const address_set& services,
                 std::vector<fault>& into) {
    if (const corosync::cluster_node* const self = cluster.find(cluster.self)) {
        for (const auto& [number, text] : self->links) {
            if (const auto own = ip_address::from_text(text); own && services.contains(*own)) {
                into.push_back(fault_for(fmt::format("corosync's link {} sends", number), *own,
                                         "Give that link an address of the node in corosync.conf"));
            }
        }
    }
}

// Only the resource's own addresses count, because a stacked one replicates from the lower one's.
void check_replication(const std::string& resource, const control::snapshot& engine,
                       const address_set& services, std::vector<fault>& into) {
    for (const ip_address& address : services) {
        if (std::ranges::any_of(engine.connections, [&address](const auto& each) {
                return each.has_net &&
                       ip_address::from_text(host_of(each.local_address)) == address;
            })) {
            into.push_back(fault_for("the engine replicates", address,
                                     "Give that host an address of the node in drbd.conf"));
            into.back().resource = resource;
        }
    }
}

} // namespace

source_probe::source_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                           const pacemaker_probe& pacemaker, const resource_watches& watches,
                           std::function<const fencing::plan&()> fencing)
    : resources_(resources), pacemaker_(pacemaker), watches_(watches), fencing_(std::move(fencing)),
      resolving_(loop), examining_(loop), next_(loop, [this] { poll(); }) {
    next_.set(std::chrono::milliseconds(100));
}

address_set source_probe::service_addresses(const daemon::local_resource& resource) const {
    address_set all;
    for (const services::service_step& each : resource.is_pacemakers()
                                                  ? pacemaker_.steps_of(resource.name())
                                                  : std::span(resource.terms().policy.services)) {
        if (const auto address = services::address_added_by(each)) {
            all.insert(*address);
        }
    }
    return all;
}

void source_probe::resolve(const std::map<std::string, std::string>& destinations) {
    const bool knows_all = std::ranges::all_of(
        destinations, [this](const auto& each) { return resolved_.contains(each.first); });
    if (resolving_.is_running() ||
        (knows_all && daemon::boot_time() < resolved_at_ + resolved_for)) {
        return;
    }
    resolving_.run(
        [destinations, before = resolved_] {
            hosts all;
            for (const auto& [host, name] : destinations) {
                all[host] = addresses_of(host);
                if (all[host].empty() && before.contains(host)) {
                    all[host] = before.at(host);
                }
            }
            return all;
        },
        [this](hosts all) {
            resolved_ = std::move(all);
            resolved_at_ = daemon::boot_time();
        });
}

void source_probe::examine(const address_set& services, const corosync::quorum_options& quorum,
                           const std::map<std::string, std::string>& destinations) {
    question asked{services, {}};
    asked.device_port = quorum.device.empty() ? 0 : quorum.device_port;
    for (const auto& [host, name] : destinations) {
        const auto literal = ip_address::from_text(host);
        for (const ip_address& each : literal                    ? address_set{*literal}
                                      : resolved_.contains(host) ? resolved_.at(host)
                                                                 : address_set{}) {
            asked.destinations.emplace(each, name);
        }
    }
    struct outcome {
        services::source_rules rules;
        result<> followed{};
        result<std::vector<fault>> faults{};
    };
    examining_.run(
        [asked, rules = rules_] {
            address_set addresses;
            for (const auto& [address, name] : asked.destinations) {
                addresses.insert(address);
            }
            outcome made{rules};
            made.followed = made.rules.follow(asked.services, addresses);
            made.faults = find_faults(asked);
            return made;
        },
        [this](const outcome& it) {
            rules_ = it.rules;
            found_ = it.faults.value_or(found_);
            problem_ = !it.faults     ? it.faults.error().text()
                       : !it.followed ? it.followed.error().text()
                                      : "";
        });
}

void source_probe::poll() {
    next_.set(std::chrono::seconds(1));
    const corosync::cluster_settings& cluster = resources_.node().cluster;
    std::vector<fault> all;
    address_set services;
    for (const auto& [name, resource] : resources_.all()) {
        address_set its = service_addresses(*resource);
        if (const auto* const watch = watches_.find(name);
            watch != nullptr && watch->sample().state) {
            check_replication(name, *watch->sample().state, its, all);
        }
        services.merge(its);
    }
    check_links(cluster, services, all);
    const auto destinations = destinations_in(cluster, fencing_(), pacemaker_);
    if (!services.empty()) {
        resolve(destinations);
    }
    if (services.empty() && rules_.is_idle()) {
        found_.clear();
    } else if (!examining_.is_running()) {
        examine(services, cluster.quorum, destinations);
    }
    bound_ = std::move(all);
}

std::vector<fault> source_probe::faults() const {
    std::vector<fault> all = bound_;
    all.insert(all.end(), found_.begin(), found_.end());
    if (!problem_.empty()) {
        all.push_back({part, "", "lockstepd cannot check the source addresses: " + problem_,
                       "It tries again by itself", supervision::severity::degraded});
    }
    return all;
}

} // namespace lockstep::probes

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/sites.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/drbd_options.hpp"

namespace lockstep::doctor {

namespace {

std::string_view without_domain(std::string_view host) {
    return host.substr(0, host.find('.'));
}

// All that drbd.conf calls hosts.
std::vector<std::string> names_in_drbd_conf(const config::document& drbd) {
    std::vector<std::string> all;
    for (const auto& each : drbd.resources) {
        for (const auto* host : named_hosts(*each)) {
            for (const std::string& name : host->names) {
                if (std::find(all.begin(), all.end(), name) == all.end()) {
                    all.push_back(name);
                }
            }
        }
    }
    return all;
}

// A third node that only votes has no section, and needs none.
void check_own_section(const setup& all, findings& into) {
    const auto names = names_in_drbd_conf(all.drbd);
    const bool is_there = std::any_of(all.drbd.resources.begin(), all.drbd.resources.end(),
                                      [](const auto& each) { return !each->ignored; });
    const auto meant = std::find_if(names.begin(), names.end(), [&](const std::string& each) {
        return without_domain(each) == without_domain(all.host);
    });
    if (!is_there && meant != names.end()) {
        into.error("drbd.conf", fmt::format("this host is called {}, and not {}", all.host, *meant),
                   fmt::format("write: on {} {{ ... }}, as `uname -n` says it", all.host));
    }
}

void check_host(const setup& all, const config::resource& resource,
                const config::host_section& host, findings& into) {
    const auto is_known = [&](const auto& known) {
        return std::any_of(host.names.begin(), host.names.end(), known);
    };
    const auto in_pacemaker = [&](const std::string& name) {
        return all.pacemaker->node_of_host(name) != nullptr;
    };
    const auto in_corosync = [&](const std::string& name) {
        return all.corosync->find_node(name) != nullptr;
    };
    if (resource.is_mesh() && config::has_local_failover(resource) &&
        config::sites_of(resource).at(&host) != config::sites_of(resource).at(resource.me)) {
        return; // a distant host need not be a member of the cluster
    }
    const std::string who = host.names_text();
    // Before its first start Pacemaker knows no node at all.
    if (manager_of(all, resource) == manager::pacemaker) {
        if (!all.pacemaker->nodes.empty() && !is_known(in_pacemaker)) {
            std::vector<std::string_view> names;
            for (const cib::cluster_node& each : all.pacemaker->nodes) {
                names.emplace_back(each.name);
            }
            into.error(
                host.at.text(),
                fmt::format("resource {} is on {}, and Pacemaker has no such node (it has {})",
                            resource.name, who, fmt::join(names, ", ")),
                "use the same host name in uname -n, `on` in drbd.conf, and `name` in the nodelist "
                "of corosync.conf");
        }
    } else if (all.corosync && !is_known(in_corosync)) {
        into.error(
            host.at.text(),
            fmt::format("resource {} is on {}, and the nodelist of {} has no such name",
                        resource.name, who, all.corosync->file),
            fmt::format("write there, into the node's section: name: {}", host.names.front()));
    }
}

// Corosync looks for the node that it is by that name, with and without its domain.
bool is_in_nodelist(const setup& all) {
    const auto& nodes = all.corosync->nodes;
    return std::any_of(nodes.begin(), nodes.end(), [&](const corosync_node& each) {
        const std::string& name = each.name.empty() ? each.address : each.name;
        // By an address it may find itself, too.
        const bool is_address =
            name.find_first_not_of("0123456789.") == name.npos || name.find(':') != name.npos;
        return is_address || without_domain(name) == without_domain(all.host);
    });
}

void check_nodelist(const setup& all, findings& into) {
    if (!all.corosync || all.corosync->nodes.empty() || is_in_nodelist(all)) {
        return;
    }
    std::vector<std::string_view> names;
    for (const corosync_node& each : all.corosync->nodes) {
        names.emplace_back(each.name.empty() ? each.address : each.name);
    }
    into.error(all.corosync->file,
               fmt::format("this host is called {}, and the nodelist has no such name (it has {})",
                           all.host, fmt::join(names, ", ")),
               fmt::format("write into the section of this node: name: {}", all.host));
}

void check_this_host(const setup& all, findings& into) {
    if (all.pacemaker && !all.pacemaker->nodes.empty() &&
        all.pacemaker->node_of_host(all.host) == nullptr) {
        into.error(
            "Pacemaker",
            fmt::format("this host is called {}, and is not a node of the cluster", all.host),
            fmt::format("give it that name in the nodelist of corosync.conf: name: {}", all.host));
    }
}

} // namespace

void check_names(const setup& all, findings& into) {
    check_own_section(all, into);
    check_this_host(all, into);
    check_nodelist(all, into);
    for (const auto& resource : all.drbd.resources) {
        if (is_managed(all, *resource)) {
            for (const auto* host : named_hosts(*resource)) {
                check_host(all, *resource, *host, into);
            }
        }
    }
}

} // namespace lockstep::doctor

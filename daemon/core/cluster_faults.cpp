#include "daemon/core/cluster_faults.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/resource/restored_faults.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::supervision {

constexpr const char* check_links =
    "Check the replication network; drbdadm status there shows each link";

static fault why_absent(node_id node, const cluster_evidence& seen) {
    if (seen.in_corosync.contains(node)) {
        return {"lockstepd", "",
                seen.silent.contains(node) ? "lockstepd does not answer, so the node does not vote"
                                           : "lockstepd does not run",
                "Run systemctl restart lockstepd there"};
    }
    return seen.reachable.contains(node)
               ? fault{"corosync", "", "the node answers, but its corosync is no member",
                       "Check systemctl status corosync and the firewall there"}
               : fault{"node", "", "the node is off, or the cluster network does not reach it",
                       "Check its power and its network"};
}

using failed_engines = std::set<std::pair<node_id, std::string>>;

static void add_replication_faults(const std::string& resource, const cluster_evidence& seen,
                                   const failed_engines& failed, std::vector<node_fault>& all) {
    node_set working;
    for (const auto& [node, said] : seen.node.reports.of(resource)) {
        if (said.running && !failed.contains({node, resource})) {
            working.insert(node);
        }
    }
    const auto has_peer = [&](node_id each) {
        return working.contains(each) && seen.node.reports.of(resource).at(each).connected;
    };
    for (const node_id each : working) {
        const auto health = seen.health.find(each);
        if (working.size() > 1 && !has_peer(each)) {
            all.push_back(
                {each,
                 {"replication", resource, "the engine is connected to no peer", check_links}});
        } else if (health != seen.health.end() && health->second.unconnected.contains(resource) &&
                   std::ranges::any_of(health->second.unconnected.at(resource), has_peer)) {
            // The Primary does not use a link between Secondaries, but a takeover needs it.
            all.push_back(
                {each,
                 {"replication", resource, "the link to one of its peers is down", check_links}});
        }
    }
}

std::vector<node_fault> cluster_faults(const cluster_evidence& seen) {
    const arbiter::ledger& book = seen.node.arbiter.book();
    const node_health& own = seen.health.at(seen.node.self);
    std::vector<node_fault> all;
    failed_engines failed;
    for (const auto& [node, health] : seen.health) {
        if (node != seen.node.self && !book.members().contains(node)) {
            continue;
        }
        for (const fault& each : health.faults) {
            all.push_back({node, each});
            if (each.part == "engine" && each.level == severity::failed) {
                failed.emplace(node, each.resource);
            }
        }
        for (const auto& [resource, digest] : health.settings) {
            if (const auto ours = own.settings.find(resource);
                ours != own.settings.end() && ours->second != digest) {
                all.push_back(
                    {node,
                     {"configuration", resource,
                      fmt::format("the hosts, services or placement differ from those on {}",
                                  seen.node.name),
                      "Run lockstep apply on the node whose files are right, or make them equal "
                      "and run lockstep reload"}});
            }
        }
    }
    for (const auto& [node, votes] : book.state().cluster.nodes) {
        if (!book.members().empty() && !book.members().contains(node)) {
            all.push_back({node, why_absent(node, seen)});
        }
    }
    for (const node_id each : book.members_without_record()) {
        all.push_back({each,
                       {"lockstepd", "", "the node has no record of the cluster, so it cannot vote",
                        "Start the other voting nodes. If all are online, repeat lockstep add-node "
                        "for it on the first node"}});
    }
    for (const auto& more :
         {daemon::distrusted_votes(seen.node), daemon::lost_current_copies(seen.node)}) {
        all.insert(all.end(), more.begin(), more.end());
    }
    for (const auto& [resource, record] : book.state().resources) {
        add_replication_faults(resource, seen, failed, all);
    }
    return all;
}

std::set<node_id> unconnected_peers(const daemon::local_resource& mesh) {
    std::set<node_id> all;
    for (const arbiter::mesh_host& each : mesh.terms().arbitration.mesh) {
        if (mesh.engine() && (mesh.engine()->mesh.connected & each.bit) == 0) {
            all.insert(each.node);
        }
    }
    return all;
}

std::uint32_t digest_of(const daemon::resource_terms& terms) {
    std::string text = fmt::format("{} {} {} {} {}", terms.arbitration.mesh.size(), terms.protects,
                                   static_cast<int>(terms.policy.by), terms.policy.move_back,
                                   fmt::join(terms.policy.prefer, " "));
    for (const services::service_step& each : terms.policy.services) {
        text += "\n" + each.name;
    }
    // Without these settings the digest stays that of earlier releases.
    const daemon::resource_policy& policy = terms.policy;
    for (const auto& [word, names] : {std::pair{"with", &policy.with},
                                      {"apart", &policy.apart},
                                      {"after", &policy.after},
                                      {"exclude", &policy.exclude}}) {
        text += names->empty() ? "" : fmt::format("\n{} {}", word, fmt::join(*names, " "));
    }
    text += policy.is_spread ? "\nspread" : "";
    return crc32c(std::as_bytes(std::span(text)));
}

} // namespace lockstep::supervision

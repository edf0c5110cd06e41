#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"

namespace lockstep::doctor {

namespace {

bool is_loopback(std::string_view address) {
    return address.starts_with("127.") || address == "::1" || address == "localhost";
}

std::string called(const corosync_node& node) {
    return node.name.empty() ? node.address : node.name;
}

// A name that is the node's own in its /etc/hosts, as installers write it, is as bad.
void check_addresses(const corosync_conf& conf, const corosync_node& node,
                     const std::map<std::string, std::string>& hosts, findings& into) {
    for (const std::string& each : node.addresses) {
        const auto known = hosts.find(each);
        if (is_loopback(each)) {
            into.error(
                node.where,
                fmt::format("{} is a loopback address: the other nodes cannot reach it", each),
                "write its address in the cluster's network");
        } else if (known != hosts.end() && is_loopback(known->second)) {
            into.error("/etc/hosts",
                       fmt::format("{0} is {1} here, and an address of node {2} in {3}: the other "
                                   "nodes cannot reach it",
                                   each, known->second, called(node), conf.file),
                       fmt::format("give {} its address in the cluster's network there", each));
        }
    }
    if (node.addresses.size() > 1 && conf.transport != "knet") {
        into.corosync_error(
            node.where,
            fmt::format("two addresses, and transport {} has one network: corosync 3 does "
                        "not start",
                        conf.transport),
            "transport: knet");
    }
}

void check_nodes(const corosync_conf& conf, const std::map<std::string, std::string>& hosts,
                 findings& into) {
    if (conf.nodes.empty()) {
        into.corosync_error(
            conf.file, "there is no nodelist: corosync 3 does not start without one",
            "nodelist { node { name: ... nodeid: 1 ring0_addr: ... } ... }, each on a line "
            "of its own, and a node for each host");
    }
    std::map<std::uint32_t, std::string> owners; // of the numbers
    for (const corosync_node& each : conf.nodes) {
        if (const auto [owner, is_new] = owners.emplace(each.id, called(each));
            !is_new && each.id != 0) {
            into.corosync_error(each.where,
                                fmt::format("nodeid {} is that of {}, too: corosync does not start",
                                            each.id, owner->second),
                                fmt::format("give {} a number of its own", called(each)));
        }
        if (each.name.empty()) {
            into.warning(each.where, fmt::format("the node {} has no name", each.address),
                         "add a line with what `uname -n` says there: name: ...");
        }
        if (each.id == 0) {
            into.error(each.where, fmt::format("the node {} has no nodeid", called(each)),
                       "add a line with a number of its own, and restart corosync: nodeid: 1");
        }
        if (conf.nodes.size() > 1) {
            check_addresses(conf, each, hosts, into);
        }
    }
}

void check_two_nodes(const corosync_conf& conf, findings& into) {
    if (conf.two_node && conf.nodes.size() > 2) {
        into.error(
            conf.file,
            fmt::format(
                "two_node is for two nodes, and there are {}: each node would have quorum alone",
                conf.nodes.size()),
            "take out the line two_node");
    }
    if (conf.two_node && conf.wait_for_all == false) {
        into.error(conf.file,
                   "two_node without wait_for_all: two nodes that start without a connection fence "
                   "each other in a loop",
                   "take out the line wait_for_all: 0");
    }
    if (!conf.two_node && conf.nodes.size() == 2 && !conf.has_device) {
        into.error(conf.file, "two nodes without two_node: when one dies the other stops, too",
                   "quorum { two_node: 1 }, and a fence device for each node; or add a third node "
                   "that only votes");
    }
}

void check_device(const corosync_conf& conf, findings& into) {
    if (conf.has_device && !conf.has_counted_device()) {
        into.warning(conf.file,
                     fmt::format("lockstepd does not count the vote of the quorum device {}",
                                 conf.device_host),
                     conf.nodes.size() == 2 ? "set algorithm: ffsplit"
                                            : "run corosync and lockstepd on that host instead");
    } else if (conf.has_sync_timeout_of_0_4()) {
        into.warning(conf.file,
                     "with a corosync-qnetd before 3.0.1, sync_timeout ends before the device has "
                     "noticed a dead node, and nothing fails over",
                     fmt::format("run lockstep add-quorum-device {} again, which raises it",
                                 conf.device_host));
    }
}

void check_votes(const corosync_conf& conf, findings& into) {
    std::uint32_t votes = 0;
    for (const corosync_node& each : conf.nodes) {
        votes += each.votes;
    }
    if (conf.expected_votes && !conf.nodes.empty() && !conf.has_device &&
        *conf.expected_votes != votes) {
        into.error(
            conf.file,
            fmt::format("expected_votes is {}, and the nodes have {}", *conf.expected_votes, votes),
            "take out the line expected_votes: it follows from the nodelist");
    }
    if (conf.last_man_standing && conf.wait_for_all != true) {
        into.error(conf.file, "last_man_standing needs wait_for_all", "wait_for_all: 1");
    }
    const std::pair<bool, const char*> options[] = {{conf.last_man_standing, "last_man_standing"},
                                                    {conf.auto_tie_breaker, "auto_tie_breaker"},
                                                    {conf.allow_downscale, "allow_downscale"}};
    for (const auto& [is_set, name] : options) {
        if (is_set) {
            into.warning(
                conf.file,
                fmt::format("with {} a minority partition can have quorum: only fencing then "
                            "prevents a split brain",
                            name),
                fmt::format("take out the line {}, unless each node has a fence device", name));
        }
    }
}

} // namespace

void check_quorum(const setup& all, findings& into) {
    if (all.corosync) {
        const corosync_conf& conf = *all.corosync;
        if (!conf.counts_votes) {
            into.error(conf.file,
                       "corosync counts no votes: every partition of the cluster has quorum",
                       "quorum { provider: corosync_votequorum }, each on a line of its own");
        }
        check_nodes(conf, all.hosts, into);
        check_two_nodes(conf, into);
        check_device(conf, into);
        check_votes(conf, into);
    }
    if (all.pacemaker) {
        const auto policy = all.pacemaker->properties.find("no-quorum-policy");
        if (policy != all.pacemaker->properties.end() && policy->second == "ignore") {
            into.error("Pacemaker, no-quorum-policy",
                       "it is ignore: a part of the cluster without a majority starts what runs in "
                       "the other one",
                       all.commands.set_property("no-quorum-policy", "stop") +
                           "; two nodes have two_node in "
                           "corosync.conf instead");
        }
    }
}

} // namespace lockstep::doctor

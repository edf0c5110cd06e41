#include "daemon/cli/cman/corosync_text.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::cman {

namespace {

// cman counted those that have no number. Two with one number are one node for corosync.
std::vector<std::uint32_t> numbers_of(const std::vector<fencing::cman_node>& nodes,
                                      std::vector<std::string>& notes) {
    std::set<std::uint32_t> named = {0};
    for (const fencing::cman_node& each : nodes) {
        named.insert(each.id.value_or(0));
    }
    std::map<std::uint32_t, std::string> taken; // whose it is
    std::vector<std::uint32_t> all;
    std::uint32_t next = 1;
    for (const fencing::cman_node& each : nodes) {
        std::uint32_t number = each.id.value_or(0);
        if (number == 0 || taken.contains(number)) {
            while (!named.insert(next).second) {
                ++next;
            }
            number = next;
        }
        if (each.id && each.id != number) {
            notes.push_back(
                fmt::format("{}: nodeid {} {}: {} has {} now", each.fencing.where, *each.id,
                            *each.id == 0 ? "is none" : "is " + taken[*each.id] + "'s, too",
                            each.name, number));
        }
        taken.emplace(number, each.name);
        all.push_back(number);
    }
    return all;
}

// Corosync wants as many links of each node.
bool have_second_link(const fencing::cman_cluster& cluster, const ring_settings& rings,
                      std::vector<std::string>& notes) {
    std::vector<std::string> without;
    for (const fencing::cman_node& each : cluster.nodes) {
        if (!rings.second_names.contains(each.name)) {
            without.push_back(each.name);
        }
    }
    if (!without.empty() && !rings.second_names.empty()) {
        notes.push_back(
            fmt::format("the second ring is left out, for {} has no <altname>: corosync "
                        "wants one of every node, as ring1_addr",
                        fmt::join(without, ", ")));
    }
    return without.empty();
}

} // namespace

std::string corosync_text(const fencing::cman_cluster& cluster, const ring_settings& rings,
                          std::vector<std::string>& notes) {
    const bool is_pair = cluster.nodes.size() == 2;
    const bool has_second_link = have_second_link(cluster, rings, notes);
    std::string text = fmt::format(
        "totem {{\n"
        "    version: 2\n"
        "{}"
        "    transport: knet\n"
        "{}{}"
        "}}\n"
        "quorum {{\n"
        "    provider: corosync_votequorum\n"
        "{}"
        "}}\n"
        "logging {{\n"
        "    to_syslog: yes\n"
        "}}\n"
        "nodelist {{\n",
        cluster.name.empty() ? "" : fmt::format("    cluster_name: {}\n", cluster.name),
        has_second_link && rings.uses_all_links ? "    link_mode: active\n" : "",
        totem_text(rings, cluster.nodes.size(), notes), is_pair ? "    two_node: 1\n" : "");
    const auto numbers = numbers_of(cluster.nodes, notes);
    for (std::size_t at = 0; at < cluster.nodes.size(); ++at) {
        const fencing::cman_node& node = cluster.nodes[at];
        text += fmt::format(
            "    node {{\n"
            "        name: {0}\n"
            "        nodeid: {1}\n"
            "        ring0_addr: {0}\n"
            "{2}{3}"
            "    }}\n",
            node.name, numbers[at],
            has_second_link
                ? fmt::format("        ring1_addr: {}\n", rings.second_names.at(node.name))
                : "",
            node.votes == 1 || is_pair ? ""
                                       : fmt::format("        quorum_votes: {}\n", node.votes));
    }
    if (is_pair && !cluster.two_node) {
        notes.emplace_back(
            "cman had something else to break the tie of two nodes, perhaps a quorum "
            "disk: now fencing alone decides; a third node that only votes is better");
    }
    notes.emplace_back("corosync finds the nodes by their names: each has to know the others in "
                       "/etc/hosts");
    if (!rings.key_file.empty()) {
        notes.push_back(fmt::format("the nodes knew each other by the key in {}: corosync-keygen "
                                    "makes one, which goes to /etc/corosync/authkey of all nodes; "
                                    "then write into totem: secauth: on",
                                    rings.key_file));
    }
    return text + "}\n";
}

} // namespace lockstep::cman

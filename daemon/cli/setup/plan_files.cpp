// The files of a plan.
#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "daemon/cli/setup/keys.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::setup {

namespace {

constexpr const char* corosync_file = "/etc/corosync/corosync.conf";
constexpr const char* settings_file = "/etc/lockstep.conf";

// knet needs each link on all nodes.
bool has_two_links(const answers& wanted) {
    return std::ranges::none_of(wanted.members(), [](const member& each) {
        return each.replication_address.empty() || each.replication_address == each.address;
    });
}

// corosync.conf(5) allows a consensus below the token only for two nodes.
std::string corosync_text(const answers& wanted) {
    const unsigned long token = wanted.token.empty() ? 1000 : std::stoul(wanted.token);
    std::string text = fmt::format(
        R"(totem {{
    version: 2
    cluster_name: {}
    token: {}
    token_coefficient: 0
{}{}}}
quorum {{
    provider: corosync_votequorum
{}}}
logging {{
    to_syslog: yes
}}
nodelist {{
)",
        cluster_name_of(wanted), token,
        wanted.members().size() == 2 ? fmt::format("    consensus: {}\n", token / 2) : "",
        wanted.is_secure() ? "    crypto_cipher: aes256\n    crypto_hash: sha256\n" : "",
        wanted.members().size() == 2 ? "    two_node: 1\n" : "");
    unsigned id = 0;
    for (const member& each : wanted.members()) {
        text += fmt::format(R"(    node {{
        name: {}
        nodeid: {}
        ring0_addr: {}
{}    }}
)",
                            each.name, ++id, each.address,
                            has_two_links(wanted)
                                ? fmt::format("        ring1_addr: {}\n", each.replication_address)
                                : "");
    }
    return text + "}\n";
}

bool has_section(const std::string& settings, const std::string& resource) {
    std::istringstream lines(settings);
    std::string before;
    for (std::string line; std::getline(lines, line);) {
        std::replace_if(
            line.begin(), line.end(),
            [](char each) { return each == '{' || each == '}' || each == '"'; }, ' ');
        std::istringstream words(line.substr(0, line.find('#')));
        for (std::string word; words >> word; before = word) {
            if (before == "resource" && word == resource) {
                return true;
            }
        }
    }
    return false;
}

result<> check_names(const answers& wanted, const survey& here) {
    const auto has = [](const auto& nodes, const std::string& name) {
        return std::any_of(nodes.begin(), nodes.end(),
                           [&](const auto& each) { return each.name == name; });
    };
    if (!has(wanted.members(), here.host)) {
        return fail("this node is not one of the given nodes", here.host,
                    "a node's name is what uname -n prints");
    }
    for (const member& each : wanted.members()) {
        if (wanted.failover != "manual" && !here.cluster.empty() && !has(here.cluster, each.name)) {
            return fail("it has no node " + each.name, corosync_file,
                        "add the node to that file, or use the node names that it lists");
        }
    }
    const bool is_known = std::any_of(here.ports.begin(), here.ports.end(), [&](const auto& each) {
        return each.second == wanted.resource;
    });
    if (is_known && !here.file(resource_file_of(wanted))) {
        return fail("drbd.conf has such a resource already", wanted.resource, "take another name");
    }
    return {};
}

} // namespace

std::string members_text(const answers& wanted) {
    std::string all;
    for (const member& each : wanted.members()) {
        all += each.name + " " + each.address + " ";
    }
    return all;
}

std::string cluster_name_of(const answers& wanted) {
    const std::string members = members_text(wanted);
    return fmt::format("lockstep-{:08x}", crc32c(std::as_bytes(std::span(members))));
}

std::string resource_text(const answers& wanted) {
    std::string text =
        fmt::format("resource \"{}\" {{\n    device minor {};\n    meta-disk internal;\n",
                    wanted.resource, wanted.minor);
    const std::string net =
        std::string(wanted.failover != "manual" ? "protocol C; ping-int 1; " : "") +
        (wanted.is_secure() ? "tls yes; " : "");
    text += net.empty() ? "" : "    net { " + net + "}\n";
    if (wanted.is_mesh()) {
        // Pacemaker cannot stop a frozen service.
        text += fmt::format("    options {{ quorum majority; {}}}\n",
                            wanted.failover == "pacemaker" ? "on-no-quorum io-error; " : "");
    } else if (wanted.failover != "manual") {
        text += "    disk { fencing resource-and-stonith; }\n";
        text += wanted.has_daemons()
                    ? "    handlers { fence-peer \"lockstep fence-peer\"; }\n"
                    : "    handlers {\n"
                      "        fence-peer \"/usr/lib/drbd/crm-fence-peer.9.sh\";\n"
                      "        after-resync-target \"/usr/lib/drbd/crm-unfence-peer.9.sh\";\n"
                      "    }\n";
    }
    for (const member& each : wanted.replicas()) {
        const std::string& address =
            each.replication_address.empty() ? each.address : each.replication_address;
        const bool is_six = address.find(':') != std::string::npos;
        text += fmt::format(
            "    on \"{}\" {{ {}disk \"{}\"; address {}:{}; }}\n", each.name,
            wanted.is_mesh() ? fmt::format("node-id {}; ", &each - wanted.nodes.data()) : "",
            each.disk, is_six ? "ipv6 [" + address + "]" : address, wanted.port);
    }
    if (wanted.is_mesh()) {
        text += fmt::format("    connection-mesh {{ hosts \"{}\" \"{}\" \"{}\"; }}\n",
                            wanted.nodes[0].name, wanted.nodes[1].name, wanted.nodes[2].name);
    }
    return text + "}\n";
}

std::string pacemaker_text(const answers& wanted) {
    return fmt::format(R"(primitive drbd_{0} ocf:lockstep:drbd params drbd_resource={0} \
    op start timeout=240s interval=0 op stop timeout=100s interval=0 \
    op promote timeout=120s interval=0 op demote timeout=90s interval=0 \
    op notify timeout=90s interval=0 \
    op monitor role=Promoted interval=10s timeout=20s \
    op monitor role=Unpromoted interval=20s timeout=20s
clone ms_{0} drbd_{0} meta promotable=true notify=true interleave=true clone-max={3}
location ms_{0}-with-disks ms_{0} resource-discovery=never \
    rule -inf: #uname ne {1} and #uname ne {2}{4}
)",
                       wanted.resource, wanted.nodes[0].name, wanted.nodes[1].name,
                       wanted.replicas().size(),
                       wanted.is_mesh() ? " and #uname ne " + wanted.nodes[2].name : "");
}

std::string resource_file_of(const answers& wanted) {
    return "/etc/drbd.d/" + wanted.resource + ".res";
}

std::string pacemaker_file_of(const answers& wanted) {
    return "/etc/drbd.d/" + wanted.resource + ".crm";
}

result<std::vector<planned_file>> files_for(const answers& wanted, const survey& here) {
    using way = planned_file::way;
    if (const result<> good =
            check_names(wanted, here).and_then([&] { return check_keys(wanted, here); });
        !good) {
        return tl::unexpected(good.error());
    }
    if (!wanted.token.empty() &&
        (wanted.failover != "lockstepd" || (!here.cluster.empty() && wanted.token != here.token))) {
        return fail("the token time is only for a new corosync.conf", "--token",
                    "leave the option out; change the token in that file on all nodes");
    }
    if (wanted.failover == "lockstepd" && !here.corosync_difference.empty() &&
        !here.runs_lone_corosync) {
        return fail("corosync runs with another configuration: " + here.corosync_difference,
                    corosync_file, "if the file is right: systemctl restart corosync");
    }
    std::vector<planned_file> all = {{resource_file_of(wanted), resource_text(wanted)}};
    if (wanted.failover == "pacemaker") {
        all.push_back({pacemaker_file_of(wanted), pacemaker_text(wanted)});
    }
    if (wanted.failover == "lockstepd" && here.cluster.empty()) {
        all.push_back({corosync_file, corosync_text(wanted),
                       here.has_example_cluster ? way::beside_example : way::create});
    }
    std::erase_if(all, [&](const planned_file& each) { return here.file(each.path) == each.text; });
    for (const planned_file& each : all) {
        const std::string needed =
            each.path + (each.how == way::beside_example ? example_suffix : "");
        if (here.file(needed)) {
            return fail("the file exists with different content", needed,
                        "repeat the answers that created it, or move it away");
        }
    }
    if (wanted.has_daemons() &&
        !has_section(here.file(settings_file).value_or(""), wanted.resource)) {
        // An existing cluster keeps its placement.
        const bool is_first = here.ports.empty() || (here.ports.size() == 1 &&
                                                     here.ports.begin()->second == wanted.resource);
        const char* const promotion =
            wanted.is_beside_lockstepd ? "promotion pacemaker" : "promotion self";
        const std::string common =
            fmt::format("\ncommon {{\n    {};\n}}\n",
                        wanted.is_beside_lockstepd ? promotion : "placement spread");
        all.push_back({settings_file,
                       fmt::format("{}\nresource {} {{\n    {};\n}}\n", is_first ? common : "",
                                   wanted.resource, promotion),
                       way::append});
    }
    return all;
}

} // namespace lockstep::setup

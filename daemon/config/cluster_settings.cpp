#include "daemon/config/cluster_settings.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

namespace lockstep::corosync {

const cluster_node* cluster_settings::find(arbiter::node_id id) const {
    const auto found = std::find_if(nodes.begin(), nodes.end(),
                                    [id](const cluster_node& each) { return each.id == id; });
    return found == nodes.end() ? nullptr : &*found;
}

std::optional<arbiter::node_id> cluster_settings::named(const std::string& word) const {
    for (const cluster_node& each : nodes) {
        if (each.name == word || std::to_string(each.id) == word) {
            return each.id;
        }
    }
    return std::nullopt;
}

std::string cluster_settings::name_of(arbiter::node_id id) const {
    const cluster_node* const node = find(id);
    return node != nullptr && !node->name.empty() ? node->name : std::to_string(id);
}

std::string why_device_is_ignored(const cluster_settings& of) {
    const bool is_counted = of.nodes.size() == 2 && of.quorum.device == "net" &&
                            of.quorum.device_algorithm == "ffsplit";
    if (of.quorum.device.empty() || is_counted) {
        return {};
    }
    return fmt::format("lockstepd does not count the quorum device {}: {}", of.quorum.device_host,
                       of.nodes.size() == 2 ? "set its algorithm to ffsplit in corosync.conf"
                                            : "run corosync and lockstepd on that host instead");
}

// See votequorum(5) and corosync-qdevice(8).
bool would_be_quorate(const cluster_settings& of, const arbiter::node_set& nodes, bool has_device) {
    std::uint64_t all = 0;
    std::uint64_t present = 0;
    arbiter::node_id lowest = ~arbiter::node_id{0};
    for (const cluster_node& each : of.nodes) {
        all += each.votes;
        present += nodes.contains(each.id) ? each.votes : 0;
        lowest = std::min(lowest, each.id);
    }
    if (!of.quorum.device.empty()) {
        const std::uint64_t votes = of.quorum.device_algorithm == "lms" ? all - 1 : 1;
        return 2 * (present + (has_device ? votes : 0)) > all + votes;
    }
    const bool wins_tie =
        of.quorum.two_node || (of.quorum.auto_tie_breaker && nodes.contains(lowest));
    return 2 * present > all || (2 * present == all && wins_tie);
}

std::vector<std::string> warnings(const cluster_settings& of) {
    std::string removing;
    const std::pair<bool, std::string_view> options[] = {
        {of.quorum.two_node, "two_node"},
        {of.quorum.last_man_standing, "last_man_standing"},
        {of.quorum.auto_tie_breaker, "auto_tie_breaker"},
        {of.quorum.allow_downscale, "allow_downscale"},
    };
    for (const auto& [is_set, name] : options) {
        removing += is_set ? fmt::format("{}{}", removing.empty() ? "" : ", ", name) : "";
    }
    std::vector<std::string> all;
    if (!removing.empty()) {
        all.push_back(fmt::format(
            "corosync.conf has {}: corosync may call a part of the cluster quorate that is no "
            "majority. The daemons count votes by their own record: such a part promotes nothing "
            "unless it has half of the votes and the other nodes are fenced",
            removing));
    }
    if (const std::string why = why_device_is_ignored(of); !why.empty()) {
        all.push_back(why);
    }
    if (of.nodes.size() == 2 && (of.quorum.device.empty() || !why_device_is_ignored(of).empty())) {
        all.emplace_back(
            "with two nodes neither has a majority alone: without a fencing device, or "
            "a third node that only votes, nobody takes over from a dead primary");
    }
    return all;
}

} // namespace lockstep::corosync

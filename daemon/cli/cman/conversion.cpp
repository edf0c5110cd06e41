#include "daemon/cli/cman/conversion.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include <fmt/format.h>

#include "daemon/cli/cman/corosync_text.hpp"
#include "daemon/cli/cman/crm_text.hpp"
#include "daemon/cli/cman/leftovers.hpp"

namespace lockstep::cman {

namespace {

// Both languages have names without quotes.
bool is_name(const std::string& text) {
    return std::all_of(text.begin(), text.end(), [](unsigned char each) {
        return std::isalnum(each) != 0 || each == '-' || each == '_' || each == '.' || each == ':';
    });
}

result<> check_names(const fencing::cman_cluster& cluster, const ring_settings& rings,
                     const std::string& file) {
    const auto breaks = [](unsigned char each) { return std::iscntrl(each) != 0; };
    if (std::any_of(cluster.name.begin(), cluster.name.end(), breaks)) {
        return fail("the name of the cluster has a line break in it", file,
                    "write one word: <cluster name=\"...\">");
    }
    for (const fencing::cman_node& each : cluster.nodes) {
        const auto second = rings.second_names.find(each.name);
        const std::string& other = second != rings.second_names.end() ? second->second : each.name;
        if (!is_name(each.name) || !is_name(other) || other.empty()) {
            return fail(fmt::format("'{}' can't be the name of a host",
                                    is_name(each.name) ? other : each.name),
                        each.fencing.where, "write what `uname -n` says there");
        }
    }
    return {};
}

} // namespace

result<conversion> convert(std::string_view text, const std::string& file,
                           const pacemaker_here& here) {
    const auto cluster = fencing::parse_cluster_conf(text, file);
    if (!cluster) {
        return tl::unexpected(cluster.error());
    }
    const auto services = parse_services(text, file);
    if (!services) {
        return tl::unexpected(services.error());
    }
    const auto rings = parse_rings(text, file);
    if (!rings) {
        return tl::unexpected(rings.error());
    }
    auto rest = find_leftovers(text, file);
    if (!rest) {
        return tl::unexpected(rest.error());
    }
    if (const auto good = check_names(*cluster, *rings, file); !good) {
        return tl::unexpected(good.error());
    }
    conversion made;
    made.crm = crm_text(*cluster, *services, here, made.notes);
    made.corosync = corosync_text(*cluster, *rings, made.notes);
    made.notes.insert(made.notes.end(), services->notes.begin(), services->notes.end());
    made.notes.insert(made.notes.end(), rest->lost.begin(), rest->lost.end());
    made.pointless = std::move(rest->pointless);
    return made;
}

} // namespace lockstep::cman

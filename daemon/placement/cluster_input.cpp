#include "daemon/placement/cluster_input.hpp"

#include <algorithm>

namespace lockstep::placement {

const replica* resource_input::on(node_id node) const {
    const auto found = std::ranges::find(replicas, node, &replica::node);
    return found != replicas.end() ? &*found : nullptr;
}

std::optional<std::size_t> cluster_input::index_of(std::string_view name) const {
    const auto found =
        std::ranges::lower_bound(resources, name, std::less<>(), &resource_input::name);
    if (found == resources.end() || found->name != name) {
        return std::nullopt;
    }
    return static_cast<std::size_t>(found - resources.begin());
}

std::optional<node_id> cluster_input::online_primary(std::size_t resource) const {
    const std::optional<node_id>& primary = resources[resource].record.primary;
    return primary && members.contains(*primary) ? primary : std::nullopt;
}

cluster_input cluster_input::without(node_id lost) const {
    cluster_input rest = *this;
    rest.members.erase(lost);
    for (resource_input& each : rest.resources) {
        std::erase_if(each.replicas, [lost](const replica& its) { return its.node == lost; });
    }
    return rest;
}

} // namespace lockstep::placement

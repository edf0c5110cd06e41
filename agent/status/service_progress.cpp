#include "agent/status/service_progress.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace lockstep::status {

using replica = cluster_status::replica;

// Such a node reports no trouble, but it will not try the services either.
static bool is_no_candidate(const cluster_status& cluster, const replica& it) {
    const auto voter = std::ranges::find(cluster.voters, it.node, &cluster_status::voter::name);
    return !it.able && voter != cluster.voters.end() && voter->standby;
}

static bool is_active(const replica& it) {
    return it.services == "running" || it.services == "starting" || it.services == "stopping";
}

// Services that wait for another resource are reported as starting, even if that one is down.
static bool waits_in_vain(const cluster_status& cluster, const cluster_status::resource& it) {
    return std::ranges::any_of(it.needs,
                               [&cluster](const std::string& name) {
                                   const auto* const needed = cluster.find(name);
                                   return needed != nullptr &&
                                          std::ranges::none_of(needed->replicas, is_active);
                               }) &&
           std::ranges::count(it.replicas, "awaits-resource", &replica::trouble_kind) != 0;
}

std::string serving_node(const cluster_status::resource& resource) {
    const auto found = std::ranges::find_if(resource.replicas, [](const replica& each) {
        return each.primary && each.services == "running";
    });
    return found != resource.replicas.end() ? found->node : "";
}

void service_progress::see(const cluster_status& cluster, const cluster_status::resource* resource,
                           instant now) {
    const auto replicas =
        resource != nullptr ? std::span(resource->replicas) : std::span<const replica>();
    const bool is_wait_in_vain = resource != nullptr && waits_in_vain(cluster, *resource);
    std::string serving;
    bool is_busy = false;
    bool have_all_failed = !replicas.empty();
    for (const replica& each : replicas) {
        if (each.primary && (each.services == "running" || !has_services_)) {
            serving = each.node;
        }
        if (!each.able && !each.trouble.empty()) {
            troubles_[each.node] = each.trouble;
        }
        is_busy |= !serving.empty() || each.services == "stopping" ||
                   (each.services == "starting" && !is_wait_in_vain);
        have_all_failed &= troubles_.contains(each.node) || is_no_candidate(cluster, each);
    }
    seen_at_ = now;
    if (std::exchange(node_, serving) != serving || serving.empty()) {
        node_since_ = now;
    }
    if (is_busy || !last_busy_) {
        last_busy_ = now;
    }
    stays_down_ = !is_busy && ((have_all_failed && !troubles_.empty()) || is_idle());
}

} // namespace lockstep::status

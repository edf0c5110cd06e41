#include "daemon/resource/resource_report.hpp"

#include <algorithm>

namespace lockstep::daemon {

using arbiter::trouble;

static trouble obstacle_of(const local_resource& resource, const node_situation& node) {
    trouble found = resource.trouble();
    if (!found) {
        found.what = resource.is_excluded()        ? trouble::kind::excluded
                     : node.is_behind()            ? trouble::kind::behind
                     : resource.terms().is_distant ? trouble::kind::distant_copy
                     : resource.engine() && resource.engine()->may_lack_writes
                         ? trouble::kind::incomplete_data
                         : trouble::kind::none;
    }
    return found;
}

static trouble warning_of(const local_resource& resource) {
    const bool is_to_run = resource.state().goal() == resource_goal::serve && !resource.runs();
    if (std::string other = is_to_run ? resource.awaited() : ""; !other.empty()) {
        return {trouble::kind::awaits_resource, std::move(other)};
    }
    return resource.engine() && resource.engine()->has_differences
               ? trouble{trouble::kind::blocks_differ}
               : resource.doubt();
}

arbiter::report::entry report_of(const local_resource& resource, const node_situation& node) {
    using service_state = arbiter::report::service_state;
    arbiter::report::entry entry;
    entry.resource = resource.name();
    if (const auto& engine = resource.engine()) {
        entry.running = engine->running;
        entry.primary = resource.is_promoted();
        entry.up_to_date = engine->up_to_date;
        entry.connected = engine->connected;
    }
    entry.able = resource.is_able();
    entry.rank = resource.terms().policy.rank_of(node.name);
    entry.rules = resource.terms().rules();
    entry.is_pinned = resource.has_cancelled_move() && !resource.decision().group.empty();
    entry.pause = resource.pause().number();
    entry.services = resource.control().reported_state();
    if (resource.is_in_maintenance() && resource.state().goal() == resource_goal::serve &&
        entry.services != service_state::none) {
        entry.services = service_state::running; // for all that other nodes may assume
    }
    entry.trouble = entry.able ? warning_of(resource) : obstacle_of(resource, node);
    return entry;
}

std::string reason_to_stay(const local_resource& resource, const node_situation& node) {
    if (!node.is_shutting_down || !resource.must_step_down()) {
        const planned_move* const cancelled = resource.cancelled_move();
        return cancelled != nullptr ? cancelled->cancellation() : "";
    }
    if (const auto* const first =
            resource.waits_for_dependents() ? node.relations.stops_first(resource) : nullptr) {
        return reason_to_stay(*first, node);
    }
    // The shutdown also stops the users of a device without services, and a peer may take over
    // then.
    const bool awaits_users = resource.terms().policy.services.empty() && resource.is_automatic() &&
                              resource.record() != nullptr && resource.engine()->connected;
    const bool has_failed = resource.state().is<resource_states::blocked>() ||
                            resource.services().state == services::chain_state::failed;
    return has_failed && !awaits_users && resource.escalated() == escalation::none
               ? resource.pause().cause().text_of_cause()
               : "";
}

bool has_all_hosts(const local_resource& resource) {
    const auto& engine = resource.engine();
    return engine && (engine->up_to_date || !resource.terms().has_disk) &&
           std::ranges::all_of(
               resource.terms().arbitration.mesh, [&](const arbiter::mesh_host& each) {
                   const bool needs_disk = each.has_disk && !each.is_distant;
                   return ((needs_disk ? engine->mesh.up_to_date : engine->mesh.connected) &
                           each.bit) != 0;
               });
}

std::uint32_t unreachable_hosts(const local_resource& resource) {
    std::uint32_t bits = 0;
    for (const arbiter::mesh_host& each : resource.terms().arbitration.mesh) {
        bits |= resource.probed().unreachable.contains(each.node) ? each.bit : 0;
    }
    return bits;
}

} // namespace lockstep::daemon

#include "daemon/resource/local_relations.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/resource/local_resource.hpp"

namespace lockstep::daemon {

void local_relations::enter(local_resource& resource) {
    remove(resource.name());
    entry& its = all_[resource.name()];
    its.resource = &resource;
    const resource_policy& policy = resource.terms().policy;
    its.predecessors.insert(policy.with.begin(), policy.with.end());
    its.predecessors.insert(policy.after.begin(), policy.after.end());
    for (const std::string& each : its.predecessors) {
        all_[each].dependents.insert(resource.name());
    }
}

void local_relations::remove(const std::string& resource) {
    entry& its = all_[resource];
    its.resource = nullptr;
    for (const std::string& each : std::exchange(its.predecessors, {})) {
        all_[each].dependents.erase(resource);
    }
    cancelled_.erase(resource);
}

local_resource* local_relations::find(const std::string& name) const {
    const auto found = all_.find(name);
    return found != all_.end() ? found->second.resource : nullptr;
}

void local_relations::look_at(const std::set<std::string>& names) const {
    for (const std::string& each : names) {
        if (local_resource* const resource = find(each)) {
            resource->look();
        }
    }
}

void local_relations::follow(const local_resource& resource) {
    entry& its = all_.at(resource.name());
    if (its.predecessors.empty() && its.dependents.empty()) {
        return;
    }
    if (resource.has_cancelled_move() ? cancelled_.insert(resource.name()).second
                                      : cancelled_.erase(resource.name()) != 0) {
        for (const auto& [name, other] : all_) {
            look_at({name});
        }
    }
    const visible_state now{resource.wants_services(), resource.holds_services(), resource.runs(),
                            resource.stop_failure().has_value()};
    if (std::exchange(its.seen, now) != now) {
        look_at(its.dependents);
        look_at(its.predecessors);
    }
}

void local_relations::look_at_cancelled() {
    look_at(std::set(cancelled_));
}

// A new daemon hears of its engines one by one, and must not stop what it is about to adopt.
std::string local_relations::missing_parent(const local_resource& resource) const {
    for (const std::string& name : resource.terms().policy.with) {
        const local_resource* const parent = find(name);
        if (plan_.follows_relations() &&
            (parent == nullptr || (parent->engine() && !parent->wants_services()))) {
            return name;
        }
    }
    return {};
}

// The reports lag behind what happens on this node. Until they are known at all, a resource that
// has not run yet assumes that it must wait.
std::string local_relations::awaited(const local_resource& resource, bool has_run) const {
    const std::set<std::string>& predecessors = all_.at(resource.name()).predecessors;
    if (predecessors.empty() || !plan_.follows_relations()) {
        return {};
    }
    if (std::string parent = missing_parent(resource); !parent.empty()) {
        return parent;
    }
    for (const std::string& name : predecessors) {
        const local_resource* const other = find(name);
        if (other != nullptr && (!other->engine() || (other->is_serving() && !other->runs()))) {
            return name;
        }
    }
    const placement::cluster_input& input = plan_.input();
    const auto index = input.index_of(resource.name());
    const bool is_known = input.all_reported && index &&
                          input.resources[*index].on(resource.terms().arbitration.self) != nullptr;
    return is_known || has_run ? plan_.of(resource.name()).awaits : *predecessors.begin();
}

const local_resource* local_relations::stops_first(const local_resource& resource) const {
    const local_resource* found = nullptr;
    for (const std::string& name : all_.at(resource.name()).dependents) {
        const local_resource& other = *find(name);
        const bool is_bound = std::ranges::count(other.terms().policy.with, resource.name()) != 0;
        if (plan_.follows_relations() && other.holds_services() &&
            (is_bound || other.is_to_stop()) && (found == nullptr || other.stop_failure())) {
            found = &other;
        }
    }
    return found;
}

const local_resource* local_relations::cancelled_partner(const local_resource& resource) const {
    for (const std::string& name : cancelled_) {
        const std::string& group = plan_.of(name).group;
        if (name != resource.name() && !group.empty() && group == plan_.of(resource.name()).group) {
            return find(name);
        }
    }
    return nullptr;
}

bool local_relations::has_failed_parent(const local_resource& resource) const {
    std::vector<std::string> ancestors = resource.terms().policy.with;
    for (std::size_t next = 0; next < ancestors.size(); ++next) {
        const local_resource* const parent = find(ancestors[next]);
        if (parent == nullptr || !parent->engine()) {
            continue;
        }
        if (!parent->is_healthy()) {
            return true;
        }
        for (const std::string& each : parent->terms().policy.with) {
            if (std::ranges::count(ancestors, each) == 0) {
                ancestors.push_back(each);
            }
        }
    }
    return false;
}

bool local_relations::has_dependents(const std::string& resource) const {
    return !all_.at(resource).dependents.empty();
}

} // namespace lockstep::daemon

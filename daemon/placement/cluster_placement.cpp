#include "daemon/placement/cluster_placement.hpp"

#include <algorithm>
#include <utility>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

static void add_missing(std::vector<std::string>& to, const std::vector<std::string>& names) {
    if (to.empty() || to == names) {
        to = names;
        return;
    }
    for (const std::string& each : names) {
        if (std::ranges::count(to, each) == 0) {
            to.push_back(each);
        }
    }
}

void cluster_placement::set_own_rules(const std::string& resource,
                                      const arbiter::placement_rules& rules) {
    own_rules_[resource] = rules;
    ++rules_revision_;
}

void cluster_placement::forget(const std::string& resource) {
    own_rules_.erase(resource);
    alone_.erase(resource);
    ++rules_revision_;
}

// A rule holds if any member reports it, so the plan satisfies the file of each node.
placement::resource_input
cluster_placement::input_of(const std::string& name, const arbiter::resource_record& record) const {
    placement::resource_input made{name, record};
    made.replicas.reserve(reports_.of(name).size());
    for (const auto& [node, said] : reports_.of(name)) {
        made.replicas.push_back({node, said.able, said.rank, said.primary, said.services,
                                 said.able && !said.primary && said.trouble, said.is_pinned});
        made.rules.is_automatic |= said.rules.is_automatic;
        made.rules.moves_back |= said.rules.moves_back;
        made.rules.is_spread |= said.rules.is_spread;
        add_missing(made.rules.with, said.rules.with);
        add_missing(made.rules.apart, said.rules.apart);
        add_missing(made.rules.after, said.rules.after);
    }
    if (const auto own = own_rules_.find(name); own != own_rules_.end()) {
        made.rules.is_automatic = own->second.is_automatic;
        made.rules.moves_back = own->second.moves_back;
    }
    return made;
}

bool cluster_placement::is_partly_started(const placement::resource_input& resource) const {
    const auto& said = reports_.of(resource.name);
    const auto is_starting = [&](arbiter::node_id node) {
        const auto its = said.find(node);
        return input_.members.contains(node) &&
               (its == said.end() || (!its->second.able && !its->second.trouble));
    };
    return resource.rules.is_spread && resource.is_placed() &&
           !input_.members.contains(resource.record.primary.value_or(0)) &&
           std::ranges::any_of(resource.replicas, &placement::replica::is_able) &&
           std::ranges::any_of(resource.record.in_sync, is_starting);
}

cluster_placement::revision cluster_placement::present_revision() const {
    return {book_.revision(), reports_.revision(), rules_revision_};
}

// Without a majority the last records count. Where only the fencing of a peer is missing for a
// decision, some node has to want that.
void cluster_placement::update() const {
    const revision now = present_revision();
    if (std::exchange(planned_at_, now) == now) {
        return;
    }
    input_.resources.clear();
    input_.members = book_.members();
    input_.all_reported = reports_.complete();
    is_joint_ = false;
    for (const auto& [name, record] : book_.state().resources) {
        if (!record.removed) {
            is_joint_ |= input_.resources.emplace_back(input_of(name, record)).rules.are_joint();
        }
    }
    awaits_engines_ = std::ranges::any_of(
        input_.resources, [this](const auto& each) { return is_partly_started(each); });
    plan_ = placement::plan_cluster(input_);
}

const placement::cluster_input& cluster_placement::input() const {
    update();
    return input_;
}

const placement::plan& cluster_placement::plan() const {
    update();
    return plan_;
}

const placement::decision& cluster_placement::decide_alone(const std::string& resource) const {
    auto& [decided_at, decision] = alone_[resource];
    if (const revision now = present_revision(); std::exchange(decided_at, now) != now) {
        const placement::cluster_input input{
            {input_of(resource, book_.state().resources.at(resource))},
            book_.members(),
            reports_.complete()};
        decision = placement::plan_cluster(input).at(resource);
    }
    return decision;
}

const placement::decision& cluster_placement::of(const std::string& resource) const {
    static const placement::decision unknown;
    if (!reports_.has_joint_rules()) {
        const auto& records = book_.state().resources;
        const auto found = records.find(resource);
        return found == records.end() || found->second.removed ? unknown : decide_alone(resource);
    }
    const auto found = plan().find(resource);
    return found != plan_.end() ? found->second : unknown;
}

bool cluster_placement::has_joint_decisions() const {
    if (!reports_.has_joint_rules()) {
        return false;
    }
    update();
    return is_joint_;
}

bool cluster_placement::awaits_engines() const {
    return has_joint_decisions() && awaits_engines_;
}

bool cluster_placement::follows_relations() const {
    return !book_.knows_format() || book_.format() >= arbiter::codec_format_of_relations;
}

std::vector<std::string> cluster_placement::take_changes() {
    std::vector<std::string> changed;
    if (!has_joint_decisions() && taken_.empty()) {
        return changed;
    }
    update();
    if (std::exchange(taken_at_, planned_at_) == planned_at_) {
        return changed;
    }
    const bool has_wait_ended =
        std::exchange(awaited_engines_, awaits_engines_) && !awaits_engines_;
    for (const auto& [name, decision] : plan_) {
        if (placement::decision& before = taken_[name]; before != decision || has_wait_ended) {
            before = decision;
            changed.push_back(name);
        }
    }
    if (!is_joint_) {
        taken_.clear();
    }
    return changed;
}

} // namespace lockstep::daemon

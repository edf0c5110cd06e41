#include "daemon/placement/groups.hpp"

#include <algorithm>
#include <numeric>

namespace lockstep::placement {

namespace {

void add_in_start_order(const cluster_input& input, std::size_t resource,
                        std::vector<bool>& is_seen, std::vector<std::size_t>& order) {
    if (is_seen[resource]) {
        return;
    }
    is_seen[resource] = true;
    const arbiter::placement_rules& rules = input.resources[resource].rules;
    for (const auto* const names : {&rules.with, &rules.after}) {
        for (const std::string& name : *names) {
            if (const auto earlier = input.index_of(name)) {
                add_in_start_order(input, *earlier, is_seen, order);
            }
        }
    }
    order.push_back(resource);
}

// A Primary is eligible without being in sync. It may have lost its disk and use a peer's, and a
// move would interrupt a service that works.
node_set eligible_nodes(const cluster_input& input, std::size_t index) {
    const resource_input& resource = input.resources[index];
    const arbiter::resource_record& record = resource.record;
    node_set nodes;
    for (const replica& each : resource.replicas) {
        const bool is_wanted =
            resource.is_placed() || (record.moving && record.preferred == each.node);
        if (is_wanted && each.is_able && input.members.contains(each.node) &&
            record.in_sync.contains(each.node)) {
            nodes.insert(each.node);
        }
    }
    if (const auto primary = input.online_primary(index);
        primary && (resource.on(*primary) == nullptr || resource.on(*primary)->is_able)) {
        nodes.insert(*primary);
    }
    return nodes;
}

// Returns the same number for all resources that `with` connects.
std::vector<std::size_t> label_connected(const cluster_input& input) {
    std::vector<std::size_t> label(input.resources.size());
    std::iota(label.begin(), label.end(), 0);
    const auto root_of = [&label](std::size_t at) {
        while (label[at] != at) {
            at = label[at] = label[label[at]];
        }
        return at;
    };
    for (std::size_t at = 0; at < label.size(); ++at) {
        for (const std::string& name : input.resources[at].rules.with) {
            if (const auto other = input.index_of(name)) {
                const std::size_t root = root_of(*other);
                label[root_of(at)] = root;
            }
        }
    }
    for (std::size_t at = 0; at < label.size(); ++at) {
        label[at] = root_of(at);
    }
    return label;
}

void find_nodes(const cluster_input& input, grouping& into) {
    for (const std::size_t each : into.start_order) {
        node_set& nodes = into.runs_on[each] = eligible_nodes(input, each);
        for (const std::string& name : input.resources[each].rules.with) {
            const auto parent = input.index_of(name);
            if (!parent) {
                nodes.clear();
            } else if (into.position[*parent] < into.position[each]) {
                nodes.erase_if([&](node_id node) { return !into.runs_on[*parent].contains(node); });
            }
        }
    }
}

void form_groups(const cluster_input& input, grouping& into) {
    const std::vector<std::size_t> label = label_connected(input);
    std::vector<std::optional<std::size_t>> group_with_label(label.size());
    for (const std::size_t each : into.start_order) {
        std::optional<std::size_t>& index = group_with_label[label[each]];
        if (!index) {
            index = into.groups.size();
            into.groups.emplace_back();
        }
        into.group_of[each] = *index;
        group& its = into.groups[*index];
        its.members.push_back(each);
        if (const auto primary = input.online_primary(each)) {
            its.current = its.current.value_or(*primary);
            its.occupied.insert(*primary);
        }
    }
}

void find_rivals(const cluster_input& input, grouping& into) {
    for (std::size_t each = 0; each < input.resources.size(); ++each) {
        for (const std::string& name : input.resources[each].rules.apart) {
            const auto other = input.index_of(name);
            if (other && into.group_of[*other] != into.group_of[each]) {
                into.groups[into.group_of[each]].rivals.insert(into.group_of[*other]);
                into.groups[into.group_of[*other]].rivals.insert(into.group_of[each]);
            }
        }
    }
}

} // namespace

grouping::grouping(const cluster_input& input)
    : position(input.resources.size()), runs_on(position.size()), group_of(position.size()) {
    std::vector<bool> is_seen(position.size());
    for (std::size_t each = 0; each < position.size(); ++each) {
        add_in_start_order(input, each, is_seen, start_order);
    }
    for (std::size_t at = 0; at < start_order.size(); ++at) {
        position[start_order[at]] = at;
    }
    find_nodes(input, *this);
    form_groups(input, *this);
    find_rivals(input, *this);
}

std::size_t grouping::count_on(const group& of, node_id node) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        of.members, [&](std::size_t each) { return runs_on[each].contains(node); }));
}

} // namespace lockstep::placement

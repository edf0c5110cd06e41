#include "daemon/placement/group_judge.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace lockstep::placement {

// The lower, the better. A manual move counts for more than the settings.
static std::tuple<bool, std::uint64_t> preference(const node_option& of) {
    return {!of.is_preferred, of.rank};
}

const resource_input& group_judge::first_of(const group& it) const {
    return input_.resources[it.members.front()];
}

const resource_input* group_judge::moving_member(const group& it) const {
    for (const std::size_t each : it.members) {
        if (const resource_input& member = input_.resources[each];
            member.record.moving && member.record.preferred) {
            return &member;
        }
    }
    return nullptr;
}

node_option group_judge::option_on(const group& it, node_id node) const {
    node_option made{node, all_.count_on(it, node), first_of(it).record.preferred == node};
    for (const std::size_t each : it.members) {
        const replica* const there = input_.resources[each].on(node);
        made.rank += there != nullptr ? there->rank : 0;
    }
    return made;
}

const group* group_judge::rival_on(const group& it, node_id node) const {
    for (const std::size_t each : it.rivals) {
        if (all_.groups[each].occupied.contains(node) || outcomes_[each].target == node) {
            return &all_.groups[each];
        }
    }
    return nullptr;
}

std::vector<node_option> group_judge::open_nodes(const group& it) const {
    std::vector<node_option> all;
    for (const node_id node : input_.members) {
        if (const node_option made = option_on(it, node);
            made.count > 0 && rival_on(it, node) == nullptr) {
            all.push_back(made);
        }
    }
    std::ranges::sort(all, [](const node_option& one, const node_option& other) {
        return std::tuple(other.count, preference(one), one.node) <
               std::tuple(one.count, preference(other), other.node);
    });
    return all;
}

bool group_judge::keeps_what_runs(const group& it, node_id node) const {
    return !it.current || std::ranges::all_of(it.members, [&](std::size_t each) {
        const node_set& nodes = all_.runs_on[each];
        return input_.online_primary(each) != it.current || !nodes.contains(*it.current) ||
               nodes.contains(node);
    });
}

// A member that is on hold or manual keeps the group where it is. So does one that could not be
// stopped for a move, unless the group fails there.
bool group_judge::is_fixed(const group& it, const resource_input* except) const {
    return it.current && std::ranges::any_of(it.members, [&](std::size_t each) {
               const resource_input& member = input_.resources[each];
               const replica* const there = member.on(*it.current);
               const bool is_pinned = it.members.size() > 1 && there != nullptr &&
                                      there->is_pinned && all_.runs_on[each].contains(*it.current);
               return input_.online_primary(each) == it.current &&
                      (is_pinned || (!member.is_placed() && &member != except));
           });
}

std::vector<node_option> group_judge::alternatives(const group& it) const {
    std::vector<node_option> all = is_fixed(it) ? std::vector<node_option>{} : open_nodes(it);
    std::erase_if(all, [&](const node_option& each) {
        return each.node == it.current || !keeps_what_runs(it, each.node);
    });
    return all;
}

bool group_judge::is_active_on(const group& it, node_id node) const {
    return std::ranges::any_of(it.members, [&](std::size_t each) {
        const replica* const there = input_.resources[each].on(node);
        return there != nullptr && there->is_primary && there->services != service_state::stopped;
    });
}

// Rivals share a node after a change of the rules, a manual promotion, or two concurrent claims.
// The group whose services have started keeps the node, then one that has no other, then the first.
const group* group_judge::stronger_rival(const group& it) const {
    const node_id node = *it.current;
    const auto weakness = [&](const group& of) {
        return std::tuple(!is_active_on(of, node), !alternatives(of).empty(), of.members.front());
    };
    for (const std::size_t each : it.rivals) {
        const group& rival = all_.groups[each];
        const bool is_leaving =
            outcomes_[each].because == rule::moved || all_.count_on(rival, node) == 0;
        if (rival.occupied.contains(node) && !(is_leaving && is_active_on(it, node)) &&
            weakness(rival) < weakness(it)) {
            return &rival;
        }
    }
    return nullptr;
}

// A member that could run there, and cannot on the present node. One that has failed there before
// does not count, because a broken application must not drag its database from node to node.
const resource_input* group_judge::gain_on(const group& it, node_id node) const {
    for (const std::size_t each : it.members) {
        const node_set& nodes = all_.runs_on[each];
        const replica* const there = input_.resources[each].on(node);
        if (nodes.contains(node) && !nodes.contains(*it.current)) {
            return there != nullptr && there->is_doubted ? nullptr : &input_.resources[each];
        }
    }
    return nullptr;
}

void group_judge::follow_request(const group& it, group_outcome& into) const {
    const resource_input* const moving = moving_member(it);
    const bool is_alone = it.members.size() == 1 && it.rivals.empty();
    if (moving == nullptr || !(is_alone || input_.all_reported)) {
        return;
    }
    const node_id node = *moving->record.preferred;
    if (all_.runs_on[*input_.index_of(moving->name)].contains(node) && !is_fixed(it, moving) &&
        keeps_what_runs(it, node) && rival_on(it, node) == nullptr) {
        into.target = node;
        into.because = rule::moved;
        into.related = moving->name;
    }
}

void group_judge::judge_stopped(const group& it, group_outcome& into) const {
    into.options = open_nodes(it);
    into.because = rule::nobody;
    for (const node_id node : input_.members) {
        if (all_.count_on(it, node) == 0 || it.rivals.empty()) {
            continue;
        }
        const group* const rival = rival_on(it, node);
        if (rival != nullptr || into.related.empty()) {
            into.because = rule::apart;
            into.related =
                first_of(rival != nullptr ? *rival : all_.groups[*it.rivals.begin()]).name;
        }
    }
}

void group_judge::consider_improvement(const group& it, std::vector<node_option> others,
                                       group_outcome& into) const {
    const node_option here = option_on(it, *it.current);
    for (const node_option& each : others) {
        if (const resource_input* const gain = gain_on(it, each.node);
            gain != nullptr && each.count > here.count) {
            into.options.push_back(each);
            into.reason_to_move = rule::with;
            into.related = gain->name;
        }
    }
    std::erase_if(others, [&](const node_option& each) {
        return each.count != here.count || preference(each) >= preference(here);
    });
    if (into.options.empty() && !others.empty() && first_of(it).rules.moves_back &&
        first_of(it).on(here.node) != nullptr) {
        into.options = {others.front()};
        into.reason_to_move = rule::back;
    }
}

void group_judge::judge_running(const group& it, group_outcome& into) const {
    into.target = it.current;
    if (all_.count_on(it, *it.current) == 0) {
        into.options = alternatives(it);
        into.reason_to_move = rule::failed;
    } else if (const group* const rival = stronger_rival(it)) {
        into.options = alternatives(it);
        into.reason_to_move = rule::apart;
        into.related = first_of(*rival).name;
        if (is_active_on(it, *it.current)) {
            into.shares_node = into.related;
        } else {
            into.target.reset();
            into.because = rule::apart;
        }
    } else if (it.members.size() > 1 || first_of(it).rules.moves_back) {
        consider_improvement(it, alternatives(it), into);
    }
}

std::vector<group_outcome> group_judge::judge_all() {
    outcomes_.assign(all_.groups.size(), {});
    for (std::size_t at = 0; at < outcomes_.size(); ++at) {
        follow_request(all_.groups[at], outcomes_[at]);
    }
    for (std::size_t at = 0; at < outcomes_.size(); ++at) {
        const group& it = all_.groups[at];
        if (outcomes_[at].because == rule::moved) {
            continue;
        }
        if (!input_.all_reported) {
            outcomes_[at].because = rule::unknown_yet;
        } else if (it.current) {
            judge_running(it, outcomes_[at]);
        } else {
            judge_stopped(it, outcomes_[at]);
        }
    }
    return outcomes_;
}

} // namespace lockstep::placement

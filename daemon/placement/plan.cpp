#include "daemon/placement/plan.hpp"

#include <algorithm>
#include <utility>

#include "daemon/placement/assignment.hpp"
#include "daemon/placement/group_judge.hpp"

namespace lockstep::placement {

namespace {

// The options that `prefer` leaves open, as a number of leading entries.
std::size_t equally_good(const std::vector<node_option>& options, bool moves_back) {
    const node_option& best = options.front();
    const auto is_equal = [&best](const node_option& each) {
        return each.count == best.count && each.rank == best.rank;
    };
    // A manual move has overridden `prefer`, or move-back would leave any other node at once.
    if ((options.size() > 1 && options[1].rank < best.rank) || (best.is_preferred && moves_back)) {
        return 1;
    }
    return static_cast<std::size_t>(std::ranges::find_if_not(options, is_equal) - options.begin());
}

// The order of the options decides first. A hash makes the optimum unique among the rest; all
// daemons must compute the same one, so it is part of the protocol.
std::int64_t cost_of(const std::string& resource, node_id node, std::size_t position) {
    std::uint64_t hash = 14695981039346656037U ^ node;
    for (const char each : resource) {
        hash = (hash ^ static_cast<unsigned char>(each)) * 1099511628211U;
    }
    hash = (hash ^ (hash >> 31U)) * 0x9e3779b97f4a7c15U;
    return static_cast<std::int64_t>((position << 36U) + (hash >> 40U));
}

constexpr std::int64_t cost_of_a_move = std::int64_t{1} << 52U;

// Gives each group its node.
class group_placer {
public:
    group_placer(const grouping& all, group_judge& judge)
        : all_(all), judge_(judge), outcomes_(judge.judge_all()) {
        std::vector<std::size_t> spread;
        for (std::size_t at = 0; at < outcomes_.size(); ++at) {
            if (const auto& node = outcomes_[at].target; node && outcomes_[at].options.empty()) {
                ++loads_[*node];
            }
        }
        for (std::size_t at = 0; at < outcomes_.size(); ++at) {
            if (outcomes_[at].options.empty()) {
                continue;
            }
            if (!all_.groups[at].rivals.empty()) {
                place_rivals_of(at);
            } else if (is_spread(at)) {
                spread.push_back(at);
            } else {
                assign(at, outcomes_[at].options.front().node);
            }
        }
        place_evenly(spread);
    }

    const std::vector<group_outcome>& outcomes() const { return outcomes_; }
    const node_loads& loads() const { return loads_; }

private:
    bool is_spread(std::size_t at) const {
        return judge_.first_of(all_.groups[at]).rules.is_spread;
    }

    std::size_t open_options(std::size_t at) const {
        return equally_good(outcomes_[at].options,
                            judge_.first_of(all_.groups[at]).rules.moves_back);
    }

    void assign(std::size_t at, std::optional<node_id> node) {
        group_outcome& outcome = outcomes_[at];
        outcome.options.clear();
        if (node) {
            outcome.target = node;
            outcome.because = outcome.reason_to_move;
            outcome.shares_node.clear();
        }
        if (outcome.target) {
            ++loads_[*outcome.target];
        }
    }

    std::vector<std::size_t> unplaced_rivals_of(std::size_t first) const {
        std::vector<std::size_t> found = {first};
        for (std::size_t next = 0; next < found.size(); ++next) {
            for (const std::size_t each : all_.groups[found[next]].rivals) {
                if (!outcomes_[each].options.empty() && std::ranges::count(found, each) == 0) {
                    found.push_back(each);
                }
            }
        }
        std::ranges::sort(found);
        return found;
    }

    void place_rivals_of(std::size_t first) {
        const std::vector<std::size_t> groups = unplaced_rivals_of(first);
        std::vector<exclusive_item> items(groups.size());
        for (std::size_t at = 0; at < groups.size(); ++at) {
            const std::vector<node_option>& options = outcomes_[groups[at]].options;
            for (const node_option& each : options) {
                items[at].nodes.push_back(each.node);
            }
            const auto open = is_spread(groups[at]) ? open_options(groups[at]) : 0;
            std::stable_sort(
                items[at].nodes.begin(),
                items[at].nodes.begin() + static_cast<std::ptrdiff_t>(open),
                [this](node_id one, node_id other) { return load(one) < load(other); });
            for (std::size_t other = 0; other < at; ++other) {
                if (all_.groups[groups[at]].rivals.contains(groups[other])) {
                    items[at].rivals.push_back(other);
                }
            }
        }
        const auto nodes = separate(items);
        for (std::size_t at = 0; at < groups.size(); ++at) {
            assign(groups[at], nodes[at]);
        }
    }

    void place_evenly(const std::vector<std::size_t>& groups) {
        std::vector<std::vector<priced_node>> items;
        for (const std::size_t each : groups) {
            const std::vector<node_option>& options = outcomes_[each].options;
            const std::string& name = judge_.first_of(all_.groups[each]).name;
            std::vector<priced_node>& nodes = items.emplace_back();
            for (std::size_t at = 0, end = open_options(each); at < end; ++at) {
                nodes.push_back({options[at].node, cost_of(name, options[at].node, at)});
            }
        }
        const std::vector<node_id> nodes = balance(items, loads_);
        for (std::size_t at = 0; at < groups.size(); ++at) {
            assign(groups[at], nodes[at]);
        }
    }

    std::size_t load(node_id node) const { return loads_.contains(node) ? loads_.at(node) : 0; }

    const grouping& all_;
    const group_judge& judge_;
    std::vector<group_outcome> outcomes_;
    node_loads loads_;
};

// Derives the decision about each resource from the outcome of its group.
class member_decisions {
public:
    member_decisions(const cluster_input& input, const grouping& all)
        : input_(input), all_(all), decisions_(input.resources.size()) {}

    void decide(const group& it, const group_outcome& outcome, const resource_input* moving) {
        std::string leaving; // the first member that has yet to leave another node
        for (const std::size_t each : it.members) {
            decision& made = decisions_[each] = decision_of(each, it, outcome);
            if (it.members.size() > 1) {
                made.group = input_.resources[it.members.front()].name;
                made.moving = moving != nullptr ? moving->name : "";
            }
            made.follows = made.chosen.node ? leaving : "";
            const auto primary = input_.online_primary(each);
            if (leaving.empty() && primary && primary != outcome.target &&
                (made.chosen.node || made.is_barred)) {
                leaving = input_.resources[each].name;
            }
        }
    }

    plan finish() {
        plan made;
        for (const std::size_t each : all_.start_order) {
            add_order(each);
        }
        for (std::size_t at = 0; at < decisions_.size(); ++at) {
            made.emplace_hint(made.end(), input_.resources[at].name, std::move(decisions_[at]));
        }
        return made;
    }

private:
    decision decision_of(std::size_t index, const group& it, const group_outcome& outcome) const {
        const resource_input& member = input_.resources[index];
        const bool is_requested = outcome.because == rule::moved && outcome.related == member.name;
        if (!member.is_placed() && !is_requested) {
            return {{std::nullopt, member.rules.is_automatic ? rule::held : rule::by_hand}};
        }
        decision made{{std::nullopt, outcome.because}};
        made.related = outcome.related == member.name ? "" : outcome.related;
        made.shares_node = outcome.shares_node;
        const auto primary = input_.online_primary(index);
        const node_set& nodes = all_.runs_on[index];
        if (outcome.target && (primary == outcome.target || nodes.contains(*outcome.target))) {
            made.chosen.node = outcome.target;
            if (outcome.because == rule::stays && primary != outcome.target) {
                made.chosen.because = rule::with;
                made.related = partner_of(index, it, outcome.target);
            } else if (outcome.because == rule::with && primary && !nodes.contains(*primary)) {
                made.chosen.because = rule::failed;
            }
        } else if (outcome.target ||
                   (outcome.because == rule::nobody && has_able_replica(member))) {
            made.chosen.because = has_able_replica(member) ? rule::with : rule::nobody;
            made.related = partner_of(index, it, outcome.target);
        }
        made.is_barred = !made.chosen.node && (outcome.target || outcome.because == rule::apart);
        return made;
    }

    static bool has_able_replica(const resource_input& member) {
        return !member.rules.with.empty() &&
               std::ranges::any_of(member.replicas, [&](const replica& each) {
                   return each.is_able && member.record.in_sync.contains(each.node);
               });
    }

    // The resource that it needs and that cannot run on the node, or else the one that it follows.
    std::string partner_of(std::size_t index, const group& it, std::optional<node_id> node) const {
        const std::vector<std::string>& needed = input_.resources[index].rules.with;
        for (const std::string& name : needed) {
            const auto other = input_.index_of(name);
            if (!other || !node || !all_.runs_on[*other].contains(*node)) {
                return name;
            }
        }
        for (const std::size_t each : it.members) {
            if (each != index && input_.online_primary(each) == node) {
                return input_.resources[each].name;
            }
        }
        return needed.empty() ? "" : needed.front();
    }

    // It runs, and is not about to stop. A resource without services passes its own wait on.
    bool runs(std::size_t index) const {
        const decision& made = decisions_[index];
        const auto primary = input_.online_primary(index);
        const replica* const there = primary ? input_.resources[index].on(*primary) : nullptr;
        return there != nullptr && there->is_primary && !made.is_barred &&
               made.chosen.node.value_or(*primary) == primary &&
               (there->services == service_state::running ||
                (there->services == service_state::none && made.awaits.empty()));
    }

    void add_order(std::size_t index) {
        const resource_input& resource = input_.resources[index];
        decision& made = decisions_[index];
        made.will_run = made.chosen.node ? all_.runs_on[index].contains(*made.chosen.node)
                                         : !made.is_barred && input_.online_primary(index);
        for (const auto* const names : {&resource.rules.with, &resource.rules.after}) {
            for (const std::string& name : *names) {
                const auto earlier = input_.index_of(name);
                if (earlier && all_.position[*earlier] >= all_.position[index]) {
                    continue;
                }
                const bool is_down = !earlier || !decisions_[*earlier].will_run;
                if (is_down || (made.awaits.empty() && !runs(*earlier))) {
                    made.awaits = name;
                }
                made.will_run &= !is_down;
            }
        }
    }

    const cluster_input& input_;
    const grouping& all_;
    std::vector<decision> decisions_;
};

struct movable_group {
    std::size_t index = 0;
    std::vector<priced_node> nodes; // the first is the present one
};

movable_group as_movable(const grouping& all, const group_judge& judge, std::size_t index) {
    const group& it = all.groups[index];
    const node_option here = judge.option_on(it, *it.current);
    movable_group made{index, {{here.node, 0}}};
    for (const node_option& each : judge.alternatives(it)) {
        if (each.count >= here.count && each.rank <= here.rank) {
            made.nodes.push_back(
                {each.node, cost_of_a_move + cost_of(judge.first_of(it).name, each.node, 0)});
        }
    }
    return made;
}

// Two rivals may have been given the same free node. Takes that node from the later one.
bool forbid_first_collision(const grouping& all, std::vector<movable_group>& groups,
                            const std::vector<node_id>& nodes) {
    for (std::size_t at = 0; at < groups.size(); ++at) {
        const std::set<std::size_t>& rivals = all.groups[groups[at].index].rivals;
        for (std::size_t other = 0; other < at && !rivals.empty(); ++other) {
            if (nodes[at] == nodes[other] && nodes[at] != groups[at].nodes.front().node &&
                rivals.contains(groups[other].index)) {
                std::erase_if(groups[at].nodes,
                              [&](const priced_node& each) { return each.node == nodes[at]; });
                return true;
            }
        }
    }
    return false;
}

} // namespace

plan plan_cluster(const cluster_input& input) {
    const grouping all(input);
    group_judge judge(input, all);
    const group_placer placer(all, judge);
    member_decisions decisions(input, all);
    for (std::size_t at = 0; at < all.groups.size(); ++at) {
        decisions.decide(all.groups[at], placer.outcomes()[at],
                         judge.moving_member(all.groups[at]));
    }
    return decisions.finish();
}

std::map<std::string, node_id> plan_rebalance(const cluster_input& input) {
    const grouping all(input);
    group_judge judge(input, all);
    const group_placer placer(all, judge);
    node_loads loads = placer.loads();
    std::vector<movable_group> groups;
    for (std::size_t at = 0; at < all.groups.size(); ++at) {
        if (all.groups[at].current && placer.outcomes()[at].because == rule::stays) {
            groups.push_back(as_movable(all, judge, at));
            --loads[*all.groups[at].current];
        }
    }
    std::vector<node_id> nodes;
    do {
        std::vector<std::vector<priced_node>> items;
        std::ranges::transform(groups, std::back_inserter(items), &movable_group::nodes);
        nodes = balance(items, loads);
    } while (forbid_first_collision(all, groups, nodes));
    std::map<std::string, node_id> moves;
    for (std::size_t at = 0; at < groups.size(); ++at) {
        const group& it = all.groups[groups[at].index];
        if (nodes[at] != it.current) {
            const auto first = std::ranges::find_if(it.members, [&](std::size_t each) {
                return input.online_primary(each).has_value();
            });
            moves[input.resources[*first].name] = nodes[at];
        }
    }
    return moves;
}

} // namespace lockstep::placement

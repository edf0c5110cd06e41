#include "daemon/placement/assignment.hpp"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

namespace lockstep::placement {

namespace {

constexpr std::int64_t unreachable = std::numeric_limits<std::int64_t>::max();

// A minimum-cost flow by successive shortest paths. Each new item may push a chain of earlier items
// to other nodes, so the assignment is optimal after every step.
class balancer {
public:
    balancer(const std::vector<std::vector<priced_node>>& items, node_loads loads) {
        for (const auto& each : items) {
            for (const priced_node& option : each) {
                loads.try_emplace(option.node);
            }
        }
        for (const auto& [node, load] : loads) {
            nodes_.push_back(node);
            loads_.push_back(load);
        }
        for (const auto& each : items) {
            auto& costs = costs_.emplace_back(nodes_.size(), unreachable);
            for (const priced_node& option : each) {
                costs[static_cast<std::size_t>(std::ranges::find(nodes_, option.node) -
                                               nodes_.begin())] = option.cost;
            }
        }
    }

    std::vector<node_id> solve() {
        while (places_.size() < costs_.size()) {
            add_next_item();
        }
        std::vector<node_id> all;
        all.reserve(places_.size());
        for (const std::size_t each : places_) {
            all.push_back(nodes_[each]);
        }
        return all;
    }

private:
    struct shift {
        std::int64_t cost = unreachable;
        std::size_t item = 0;
    };

    // The cheapest item to shift from one node to another, at [from * nodes + to].
    std::vector<shift> cheapest_shifts() const {
        std::vector<shift> all(nodes_.size() * nodes_.size());
        for (std::size_t item = 0; item < places_.size(); ++item) {
            const std::size_t from = places_[item];
            for (std::size_t to = 0; to < nodes_.size(); ++to) {
                shift& best = all[from * nodes_.size() + to];
                if (to != from && costs_[item][to] != unreachable &&
                    costs_[item][to] - costs_[item][from] < best.cost) {
                    best = {costs_[item][to] - costs_[item][from], item};
                }
            }
        }
        return all;
    }

    // For each node the cheapest way to give it one more item. `item` is the one that arrives.
    std::vector<shift> cheapest_arrivals() const {
        const std::vector<shift> shifts = cheapest_shifts();
        std::vector<shift> arrivals;
        arrivals.reserve(nodes_.size());
        for (const std::int64_t cost : costs_[places_.size()]) {
            arrivals.push_back({cost, places_.size()});
        }
        for (bool has_improved = true; std::exchange(has_improved, false);) {
            for (std::size_t at = 0; at < shifts.size(); ++at) {
                const std::int64_t before = arrivals[at / nodes_.size()].cost;
                shift& arrival = arrivals[at % nodes_.size()];
                if (before != unreachable && shifts[at].cost != unreachable &&
                    before + shifts[at].cost < arrival.cost) {
                    arrival = {before + shifts[at].cost, shifts[at].item};
                    has_improved = true;
                }
            }
        }
        return arrivals;
    }

    void add_next_item() {
        const std::vector<shift> arrivals = cheapest_arrivals();
        const auto order = [&](std::size_t at) {
            return std::tuple(arrivals[at].cost == unreachable, loads_[at], arrivals[at].cost);
        };
        std::size_t node = 0;
        for (std::size_t other = 1; other < nodes_.size(); ++other) {
            node = order(other) < order(node) ? other : node;
        }
        ++loads_[node];
        while (arrivals[node].item != places_.size()) {
            std::swap(places_[arrivals[node].item], node);
        }
        places_.push_back(node);
    }

    std::vector<node_id> nodes_;
    std::vector<std::size_t> loads_;               // by index in nodes_
    std::vector<std::vector<std::int64_t>> costs_; // by item and node
    std::vector<std::size_t> places_;              // of the items that were added so far
};

class separation_search {
public:
    explicit separation_search(const std::vector<exclusive_item>& items)
        : items_(items), tried_(items.size()), best_(items.size()), fewest_left_(items.size()) {}

    std::vector<std::optional<node_id>> solve() {
        search(0, 0);
        return best_;
    }

private:
    // The first descent never backtracks, so it ends before the limit can stop it.
    void search(std::size_t item, std::size_t left_out) {
        if (left_out >= fewest_left_ || ++steps_ > items_.size() + separation_steps_max) {
            return;
        }
        if (item == items_.size()) {
            best_ = tried_;
            fewest_left_ = left_out;
            return;
        }
        for (const node_id node : items_[item].nodes) {
            if (std::ranges::none_of(items_[item].rivals,
                                     [&](std::size_t rival) { return tried_[rival] == node; })) {
                tried_[item] = node;
                search(item + 1, left_out);
            }
        }
        tried_[item].reset();
        search(item + 1, left_out + 1);
    }

    const std::vector<exclusive_item>& items_;
    std::vector<std::optional<node_id>> tried_;
    std::vector<std::optional<node_id>> best_;
    std::size_t fewest_left_;
    std::size_t steps_ = 0;
};

} // namespace

std::vector<node_id> balance(const std::vector<std::vector<priced_node>>& items, node_loads loads) {
    return balancer(items, std::move(loads)).solve();
}

std::vector<std::optional<node_id>> separate(const std::vector<exclusive_item>& items) {
    return separation_search(items).solve();
}

} // namespace lockstep::placement

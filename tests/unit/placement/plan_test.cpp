// The plan of a whole cluster: examples, and seeded clusters in which the nodes carry it out in any
// order.
#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "daemon/placement/plan.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::placement;
using counts = std::vector<std::size_t>;

struct cluster : cluster_input {
    explicit cluster(std::size_t count, node_id nodes = 3) {
        for (node_id node = 1; node <= nodes; ++node) {
            members.insert(node);
        }
        for (std::size_t at = 0; at < count; ++at) {
            resource_input& made = resources.emplace_back();
            made.name = "r" + std::to_string(100 + at);
            made.rules.is_automatic = true;
            made.record.in_sync = members;
            for (const node_id node : members) {
                made.replicas.push_back({node, true, 0, false, service_state::stopped});
            }
        }
    }

    void spread() {
        for (resource_input& each : resources) {
            each.rules.is_spread = true;
        }
    }
    const std::string& name(std::size_t at) const { return resources[at].name; }
    decision of(std::size_t at) const { return plan_cluster(*this).at(name(at)); }
    replica& on(std::size_t at, node_id node) {
        return *std::ranges::find(resources[at].replicas, node, &replica::node);
    }
    void set_primary(std::size_t at, std::optional<node_id> node) {
        resources[at].record.primary = node;
        resources[at].record.moving &= !node;
        for (replica& each : resources[at].replicas) {
            each.is_primary = each.node == node;
            each.services = each.is_primary ? service_state::running : service_state::stopped;
        }
    }
    void lose(node_id node) { static_cast<cluster_input&>(*this) = without(node); }

    // One demotion or promotion that the plan allows. False: there is none.
    bool step(std::mt19937& random) {
        const plan now = plan_cluster(*this);
        std::vector<std::pair<std::size_t, std::optional<node_id>>> possible;
        for (std::size_t at = 0; at < resources.size(); ++at) {
            const decision& its = now.at(name(at));
            const auto primary = online_primary(at);
            if (primary && (its.is_barred || its.chosen.node.value_or(*primary) != primary)) {
                possible.emplace_back(at, std::nullopt);
            } else if (!primary && its.chosen.node && its.follows.empty()) {
                possible.emplace_back(at, its.chosen.node);
            }
        }
        if (!possible.empty()) {
            const auto [at, node] = possible[random() % possible.size()];
            set_primary(at, node);
        }
        return !possible.empty();
    }
    std::size_t settle(unsigned seed = 1) {
        std::mt19937 random(seed);
        std::size_t steps = 0;
        while (step(random)) {
            assert_true(++steps <= 6 * resources.size());
        }
        return steps;
    }
    counts loads() const {
        counts all;
        for (const node_id node : members) {
            all.push_back(static_cast<std::size_t>(std::ranges::count_if(
                resources, [node](const auto& each) { return each.record.primary == node; })));
        }
        return all;
    }
    std::size_t rebalance() {
        const auto moves = plan_rebalance(*this);
        for (const auto& [resource, node] : moves) {
            resources[*index_of(resource)].record.moving = true;
            resources[*index_of(resource)].record.preferred = node;
        }
        settle();
        return moves.size();
    }
};

void without_spread_all_start_on_the_first_node(void**) {
    cluster all(6);
    all.settle();
    assert_true(all.loads() == (counts{6, 0, 0}));
}

void thirty_start_as_ten_each_and_are_fifteen_each_after_a_loss(void**) {
    for (unsigned seed = 0; seed < 20; ++seed) {
        cluster all(30);
        all.spread();
        assert_int_equal(all.settle(seed), 30);
        assert_true(all.loads() == (counts{10, 10, 10}));
        all.lose(1 + seed % 3);
        assert_int_equal(all.settle(seed), 10);
        assert_true(all.loads() == (counts{15, 15}));
    }
}

// A node that has claimed its share must not find that the plan has changed meanwhile.
void carrying_out_a_part_of_the_spread_changes_no_other_decision(void**) {
    std::mt19937 random(7);
    for (int round = 0; round < 40; ++round) {
        cluster all(24, 4);
        all.spread();
        for (resource_input& each : all.resources) {
            each.record.in_sync.erase(1 + random() % 6);
        }
        const plan first = plan_cluster(all);
        while (all.step(random)) {
            for (const auto& [name, now] : plan_cluster(all)) {
                assert_true(now.chosen.node == first.at(name).chosen.node);
            }
        }
    }
}

void prefer_comes_before_the_spread(void**) {
    cluster all(6);
    all.spread();
    for (std::size_t at = 0; at < 4; ++at) {
        all.on(at, 1).rank = all.on(at, 2).rank = 1;
    }
    all.settle();
    assert_true(all.loads() == (counts{1, 1, 4}));
    assert_int_equal(all.rebalance(), 0);
}

void rebalance_moves_as_few_as_needed(void**) {
    cluster all(30);
    for (std::size_t at = 0; at < 30; ++at) {
        all.set_primary(at, at < 15 ? 1 : 2);
    }
    assert_int_equal(all.settle(), 0);
    assert_int_equal(all.rebalance(), 10);
    assert_true(all.loads() == (counts{10, 10, 10}));
    assert_int_equal(all.rebalance(), 0);
}

void rebalance_finds_a_chain_of_moves_between_pairs(void**) {
    cluster all(3);
    all.resources[0].record.in_sync = all.resources[1].record.in_sync = {1, 2};
    all.resources[2].record.in_sync = {2, 3};
    all.set_primary(0, 1);
    all.set_primary(1, 1);
    all.set_primary(2, 2);
    assert_int_equal(all.rebalance(), 2);
    assert_true(all.loads() == (counts{1, 1, 1}));
}

void a_group_goes_where_all_its_replicas_are_in_sync(void**) {
    cluster all(2);
    all.resources[0].rules.with = {all.name(1)};
    all.resources[0].record.in_sync = {2, 3};
    all.resources[1].record.in_sync = {1, 3};
    assert_true(all.of(0).chosen.node == 3U && all.of(1).chosen.node == 3U);
    assert_string_equal(all.of(0).awaits.c_str(), all.name(1).c_str());
    all.settle();
    assert_string_equal(all.of(0).awaits.c_str(), "");
    all.lose(3); // the database runs without its application
    assert_true(all.of(1).chosen.node == 1U && all.of(1).will_run);
    assert_true(all.of(0).chosen == (choice{std::nullopt, rule::with}));
    assert_string_equal(all.of(0).related.c_str(), all.name(1).c_str());
}

void a_failed_application_moves_its_database_only_to_nodes_where_it_has_not_failed(void**) {
    cluster all(2, 2);
    all.resources[1].rules.with = {all.name(0)};
    all.settle();
    all.on(1, 1).is_able = false;
    assert_true(all.of(0).chosen == (choice{2, rule::with}));
    all.settle();
    all.on(1, 1).is_able = all.on(1, 1).is_doubted = true;
    all.on(1, 2).is_able = false;
    assert_true(all.of(0).chosen == (choice{2, rule::stays}));
}

void a_cancelled_move_or_a_hold_keeps_the_group(void**) {
    cluster all(2);
    all.resources[1].rules.with = {all.name(0)};
    all.settle();
    all.resources[0].record.moving = true;
    all.resources[0].record.preferred = 2;
    assert_true(all.of(1).chosen == (choice{2, rule::moved}));
    all.on(1, 1).is_pinned = true;
    assert_true(all.of(0).chosen == (choice{1, rule::stays}));
    all.on(0, 1).is_able = false; // a failure counts for more
    assert_true(all.of(0).chosen.node == 2U);
    all.resources[1].record.held = true;
    all.resources[0].record.moving = false;
    assert_true(all.of(0).chosen == (choice{1, rule::stays}));
}

void the_first_rival_leaves_room_for_one_with_a_single_node(void**) {
    cluster all(3, 2);
    all.resources[1].rules.apart = {all.name(0)};
    all.resources[1].record.in_sync = {1};
    all.resources[2].rules.after = {all.name(1)};
    all.settle();
    assert_true(all.online_primary(0) == 2U && all.online_primary(1) == 1U);
    const plan then = plan_cluster(all.without(2));
    assert_true(then.at(all.name(0)).chosen == (choice{std::nullopt, rule::apart}));
    assert_false(plan_cluster(all.without(1)).at(all.name(2)).will_run);
}

void rivals_that_both_run_are_parted_but_never_stopped(void**) {
    cluster all(2, 2);
    all.settle();
    all.resources[0].rules.apart = {all.name(1)};
    cluster alone = all;
    alone.lose(2);
    assert_int_equal(alone.settle(), 0);
    assert_string_equal(alone.of(1).shares_node.c_str(), all.name(0).c_str());
    assert_int_equal(all.settle(), 2);
    assert_true(all.loads() == (counts{1, 1}));
}

// Relations only lead to earlier resources, so there is no cycle.
cluster random_cluster(std::mt19937& random) {
    cluster all(1 + random() % 7, 2 + random() % 3);
    std::vector<std::size_t> group(all.resources.size());
    for (std::size_t at = 0; at < group.size(); ++at) {
        resource_input& each = all.resources[at];
        each.rules.is_spread = random() % 2 == 0;
        each.rules.moves_back = random() % 4 == 0;
        each.record.in_sync.erase(random() % 8);
        if (const node_id node = random() % 8; all.members.contains(node)) {
            each.record.preferred = node; // by an earlier manual move
        }
        for (replica& its : each.replicas) {
            its.rank = random() % 4 == 0 ? 1 : 0;
        }
        const auto earlier = [&] { return static_cast<std::size_t>(random() % at); };
        const std::size_t parent = at > 0 && random() % 3 == 0 ? earlier() : at;
        group[at] = parent == at ? at : group[parent];
        if (parent != at) {
            each.rules.with = {all.name(parent)};
        }
        if (const std::size_t rival = at > 0 ? earlier() : 0;
            random() % 3 == 0 && group[rival] != group[at]) {
            each.rules.apart = {all.name(rival)};
        }
    }
    return all;
}

bool can_run(const cluster& all, std::size_t at, node_id node) {
    const resource_input& its = all.resources[at];
    return its.on(node) != nullptr && its.on(node)->is_able && its.record.in_sync.contains(node);
}

std::size_t root_of(const cluster& all, std::size_t at) {
    const auto& parents = all.resources[at].rules.with;
    return parents.empty() ? at : root_of(all, *all.index_of(parents[0]));
}

bool has_rival_on(const cluster& all, std::size_t at, node_id node) {
    for (std::size_t one = 0; one < all.resources.size(); ++one) {
        for (const std::string& name : all.resources[one].rules.apart) {
            const std::size_t roots[] = {root_of(all, one), root_of(all, *all.index_of(name))};
            const std::size_t own = root_of(all, at);
            if ((roots[0] == own && all.online_primary(roots[1]) == node) ||
                (roots[1] == own && all.online_primary(roots[0]) == node)) {
                return true;
            }
        }
    }
    return false;
}

void check_settled(const cluster& all) {
    for (std::size_t at = 0; at < all.resources.size(); ++at) {
        const auto primary = all.online_primary(at);
        const auto& parents = all.resources[at].rules.with;
        const auto parent = parents.empty() ? std::nullopt : all.index_of(parents[0]);
        if (primary) {
            assert_false(has_rival_on(all, at, *primary));
            assert_true(!parent || all.online_primary(*parent).value_or(*primary) == primary);
            continue;
        }
        for (const node_id node : all.members) {
            bool has_parents = true;
            for (std::size_t each = at; !all.resources[each].rules.with.empty();) {
                each = *all.index_of(all.resources[each].rules.with[0]);
                has_parents &= all.online_primary(each) == node && can_run(all, each, node);
            }
            assert_false(has_parents && can_run(all, at, node) && !has_rival_on(all, at, node));
        }
    }
}

// settle() fails if the resources keep moving.
void relations_hold_nothing_circles_and_whatever_can_run_does(void**) {
    for (unsigned seed = 0; seed < 4000; ++seed) {
        std::mt19937 random(seed);
        cluster all = random_cluster(random);
        all.settle(seed);
        check_settled(all);
        for (int fault = 0; fault < 4; ++fault) {
            const std::size_t at = random() % all.resources.size();
            resource_input& its = all.resources[at];
            replica& there = its.replicas[random() % its.replicas.size()];
            if (const auto kind = random() % 4; kind == 0 && all.members.size() > 1) {
                all.lose(there.node);
            } else if (kind == 1) {
                all.rebalance();
            } else {
                there.is_able = !there.is_able;
            }
            all.settle(seed);
            check_settled(all);
        }
    }
}

void without_joint_rules_a_resource_is_placed_as_if_it_were_alone(void**) {
    std::mt19937 random(11);
    for (int round = 0; round < 200; ++round) {
        cluster all(8);
        for (std::size_t at = 0; at < all.resources.size(); ++at) {
            resource_input& each = all.resources[at];
            each.record.in_sync.erase(1 + random() % 6);
            each.rules.moves_back = random() % 2 == 0;
            for (replica& on_node : each.replicas) {
                on_node.rank = random() % 2;
                on_node.is_able = random() % 5 != 0;
            }
            if (const node_id node = random() % 4; node != 0) {
                all.set_primary(at, node);
            }
        }
        all.lose(1 + random() % 6);
        const plan joint = plan_cluster(all);
        for (const resource_input& each : all.resources) {
            assert_true(plan_cluster({{each}, all.members, all.all_reported}).at(each.name) ==
                        joint.at(each.name));
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(without_spread_all_start_on_the_first_node),
        cmocka_unit_test(thirty_start_as_ten_each_and_are_fifteen_each_after_a_loss),
        cmocka_unit_test(carrying_out_a_part_of_the_spread_changes_no_other_decision),
        cmocka_unit_test(prefer_comes_before_the_spread),
        cmocka_unit_test(rebalance_moves_as_few_as_needed),
        cmocka_unit_test(rebalance_finds_a_chain_of_moves_between_pairs),
        cmocka_unit_test(a_group_goes_where_all_its_replicas_are_in_sync),
        cmocka_unit_test(
            a_failed_application_moves_its_database_only_to_nodes_where_it_has_not_failed),
        cmocka_unit_test(a_cancelled_move_or_a_hold_keeps_the_group),
        cmocka_unit_test(the_first_rival_leaves_room_for_one_with_a_single_node),
        cmocka_unit_test(rivals_that_both_run_are_parted_but_never_stopped),
        cmocka_unit_test(relations_hold_nothing_circles_and_whatever_can_run_does),
        cmocka_unit_test(without_joint_rules_a_resource_is_placed_as_if_it_were_alone),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

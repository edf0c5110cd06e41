// On which node a resource is to be primary, and what a node does for that.
#include "daemon/placement/duty.hpp"
#include "daemon/placement/plan.hpp"
#include "daemon/placement/reports.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::placement;
using lockstep::arbiter::report;
using lockstep::arbiter::resource_record;

constexpr node_id a = 1;
constexpr node_id b = 2;
constexpr node_id voter = 3;

// Two nodes in sync that could run it, placed by the daemons; without a primary.
struct scene {
    scene() {
        record.in_sync = {a, b};
        for (const node_id each : {a, b}) {
            reports[each].able = true;
            reports[each].rank = each;
        }
    }
    choice chosen() const {
        resource_input input{"data", record, {}, {automatic, back}};
        for (const auto& [node, said] : reports) {
            input.replicas.push_back({node, said.able, said.rank});
        }
        return plan_cluster({{input}, members, all}).at("data").chosen;
    }
    void is(std::optional<node_id> node, rule because) const {
        assert_true(chosen() == (choice{node, because}));
    }

    resource_record record;
    node_set members = {a, b, voter};
    std::map<node_id, report::entry> reports;
    bool all = true;
    bool automatic = true;
    bool back = false;
};

void the_best_node_is_taken(void**) {
    scene now;
    now.is(a, rule::best);
    now.reports[a].rank = 9;
    now.is(b, rule::best);
    now.record.preferred = a; // a person's word counts for more
    now.is(a, rule::best);
    now.record.in_sync = {b};
    now.is(b, rule::best);
    now.reports[b].able = false;
    now.is(std::nullopt, rule::nobody);
}

void one_that_died_is_replaced_and_one_that_lives_is_not(void**) {
    scene now;
    now.record.primary = b;
    now.is(b, rule::stays);
    now.back = true;
    now.is(a, rule::back);
    now.reports[a].rank = now.reports[b].rank;
    now.is(b, rule::stays); // the lower number alone is no reason
    now.members = {a, voter};
    now.is(a, rule::best);
}

void it_leaves_a_node_that_cannot_run_it_if_another_can(void**) {
    scene now;
    now.record.primary = a;
    now.reports[a].able = false;
    now.is(b, rule::failed);
    now.reports[b].able = false;
    now.is(a, rule::stays);
}

void nothing_is_placed_against_a_persons_will(void**) {
    scene now;
    now.record.held = true;
    now.is(std::nullopt, rule::held);
    now.automatic = false;
    now.is(std::nullopt, rule::by_hand);
    now.record.primary = a;
    now.record.preferred = b;
    now.is(std::nullopt, rule::by_hand);
    now.record.moving = true; // that is his will, held or not
    now.is(b, rule::moved);
    now.reports[b].able = false;
    now.is(std::nullopt, rule::by_hand);
}

void nobody_decides_before_all_have_spoken(void**) {
    scene now;
    now.all = false;
    now.is(std::nullopt, rule::unknown_yet);
}

local_situation primary_here() {
    local_situation now;
    now.self = a;
    now.chosen = {a, rule::stays};
    now.majority = now.decided = now.holds = now.engine_primary = now.engine_connected = true;
    now.recorded = true;
    return now;
}

void a_primary_serves_where_it_is_to_be(void**) {
    local_situation now = primary_here();
    assert_true(duty_of(now) == (duty{false, true, false}));
    now.chosen = {b, rule::moved};
    assert_true(duty_of(now) == (duty{false, false, true}));
    now.chosen = {};
    now.asked_to_demote = true;
    assert_true(duty_of(now) == (duty{false, false, true}));
}

void who_is_demoted_by_hand_is_not_promoted_again_before_the_record_has_it(void**) {
    local_situation now = primary_here();
    now.engine_primary = false;
    assert_true(duty_of(now).want_primary);
    now.resigns = true;
    assert_false(duty_of(now).want_primary);
    now.asked_to_promote = true;
    assert_true(duty_of(now).want_primary);
}

void without_a_majority_nothing_is_handed_over(void**) {
    local_situation now = primary_here();
    now.chosen = {b, rule::moved};
    now.decided = now.holds = false;
    assert_true(duty_of(now) == (duty{false, true, false}));
}

void nothing_starts_before_the_resource_is_recorded(void**) {
    local_situation now = primary_here();
    now.chosen = {std::nullopt, rule::unknown_yet};
    now.decided = now.holds = now.recorded = false;
    assert_false(duty_of(now).serve); // somebody has promoted it by hand, for mkfs
    now.was_served = true;
    assert_true(duty_of(now).serve); // its record was removed: what runs goes on
}

void services_stop_only_where_another_node_may_start_them(void**) {
    local_situation now = primary_here();
    now.majority = now.decided = now.holds = false;
    assert_true(duty_of(now).serve); // the peer sees by the link that this one lives
    now.engine_connected = false;
    assert_false(duty_of(now).serve);
    now.majority = true;
    assert_true(duty_of(now).serve); // there was one a moment ago
    now.decided = true;
    assert_false(duty_of(now).serve); // it has another primary
}

void it_becomes_primary_by_the_placement_or_by_hand(void**) {
    local_situation now;
    now.self = a;
    now.majority = now.decided = true;
    assert_true(duty_of(now) == duty{});
    now.chosen = {a, rule::best};
    assert_true(duty_of(now) == (duty{true, false, false}));
    now.chosen = {b, rule::stays};
    assert_true(duty_of(now) == duty{});
    now.asked_to_promote = true;
    assert_true(duty_of(now) == (duty{true, false, false}));
    now.asked_to_promote = false;
    now.chosen = {std::nullopt, rule::unknown_yet};
    now.holds = now.was_wanted = true; // claimed, and not promoted yet
    assert_true(duty_of(now) == (duty{true, false, false}));
    now.asked_to_demote = true;
    assert_true(duty_of(now) == duty{});
}

report::entry entry_of(const char* resource, std::uint32_t rank) {
    report::entry made;
    made.resource = resource;
    made.rank = rank;
    return made;
}

void what_members_have_said_is_complete_again_after_each_change(void**) {
    reports all;
    assert_true(all.complete());
    all.configured({a, b});
    all.received(a, {true, {entry_of("data", 1), entry_of("logs", 1)}});
    all.received(b, {false, {entry_of("data", 2)}}); // of an earlier group
    assert_false(all.complete());
    all.received(b, {true, {entry_of("data", 3)}});
    assert_true(all.complete());
    assert_int_equal(all.of("data").at(b).rank, 3);
    all.received(a, {true, {entry_of("data", 4)}});
    assert_true(all.of("logs").empty());
    all.configured({a});
    assert_false(all.complete());
    assert_int_equal(all.of("data").size(), 1);
    all.received(b, {true, {}}); // not a member
    assert_false(all.complete());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_best_node_is_taken),
        cmocka_unit_test(one_that_died_is_replaced_and_one_that_lives_is_not),
        cmocka_unit_test(it_leaves_a_node_that_cannot_run_it_if_another_can),
        cmocka_unit_test(nothing_is_placed_against_a_persons_will),
        cmocka_unit_test(nobody_decides_before_all_have_spoken),
        cmocka_unit_test(a_primary_serves_where_it_is_to_be),
        cmocka_unit_test(who_is_demoted_by_hand_is_not_promoted_again_before_the_record_has_it),
        cmocka_unit_test(without_a_majority_nothing_is_handed_over),
        cmocka_unit_test(nothing_starts_before_the_resource_is_recorded),
        cmocka_unit_test(services_stop_only_where_another_node_may_start_them),
        cmocka_unit_test(it_becomes_primary_by_the_placement_or_by_hand),
        cmocka_unit_test(what_members_have_said_is_complete_again_after_each_change),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

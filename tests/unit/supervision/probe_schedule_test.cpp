// How long a resource waits for its probe, and how many probes a round has.
#include "daemon/supervision/probe_schedule.hpp"

#include <algorithm>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::supervision;
using enum probe_priority;

struct observed {
    std::size_t most_in_a_round = 0;
    std::vector<unsigned> longest_wait; // in rounds, by resource
};

observed observe(const std::vector<probe_priority>& resources, probe_schedule schedule = {}) {
    observed seen{0, std::vector<unsigned>(resources.size())};
    std::vector<unsigned> waits(resources.size());
    for (unsigned round = 0; round < 200; ++round) {
        for (std::size_t i = 0; i < waits.size(); ++i) {
            seen.longest_wait[i] = std::max(seen.longest_wait[i], ++waits[i]);
        }
        const std::vector<std::size_t> due = schedule.next_round(resources);
        seen.most_in_a_round = std::max(seen.most_in_a_round, due.size());
        for (const std::size_t index : due) {
            assert_int_not_equal(waits.at(index), 0);
            waits[index] = 0;
        }
    }
    return seen;
}

void up_to_a_hundred_resources_are_all_asked_in_each_round(void**) {
    assert_int_equal(observe({}).most_in_a_round, 0);
    std::vector<probe_priority> resources(100, idle);
    assert_int_equal(std::ranges::max(observe(resources).longest_wait), 1);
    resources[3] = active;
    resources[4] = suspect;
    assert_int_equal(std::ranges::max(observe(resources).longest_wait), 1);
}

void a_thousand_idle_resources_take_turns(void**) {
    const observed seen = observe(std::vector(1000, idle));
    assert_int_equal(seen.most_in_a_round, 25);
    assert_int_equal(std::ranges::max(seen.longest_wait), 40);
}

void active_resources_do_not_wait_for_idle_ones(void**) {
    std::vector<probe_priority> resources(1000, idle);
    for (std::size_t i = 7; i < resources.size(); i += 10) {
        resources[i] = active;
    }
    const observed seen = observe(resources);
    for (std::size_t i = 0; i < resources.size(); ++i) {
        assert_int_equal(seen.longest_wait[i], resources[i] == active ? 1 : 36);
    }
}

void a_suspect_does_not_wait_among_a_thousand_active_resources(void**) {
    std::vector<probe_priority> resources(1002, active);
    resources[500] = suspect;
    resources[501] = idle;
    const observed seen = observe(resources);
    assert_int_equal(seen.most_in_a_round, 102);
    assert_int_equal(seen.longest_wait[500], 1);
    assert_int_equal(std::ranges::max(seen.longest_wait), 10);
}

void the_turns_continue_after_resources_were_removed(void**) {
    probe_schedule schedule;
    for (unsigned round = 0; round < 30; ++round) {
        schedule.next_round(std::vector(1000, idle));
    }
    assert_int_equal(std::ranges::max(observe(std::vector(200, idle), schedule).longest_wait), 8);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(up_to_a_hundred_resources_are_all_asked_in_each_round),
        cmocka_unit_test(a_thousand_idle_resources_take_turns),
        cmocka_unit_test(active_resources_do_not_wait_for_idle_ones),
        cmocka_unit_test(a_suspect_does_not_wait_among_a_thousand_active_resources),
        cmocka_unit_test(the_turns_continue_after_resources_were_removed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Which network paths get a warning, and which node it names.
#include "daemon/supervision/path_quality.hpp"

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::supervision;
using grade = path_quality::grade;

struct path {
    grade after(unsigned seconds, unsigned answers_max = 100, instant per_byte = 0) {
        for (unsigned batch = 0; batch < 4 * seconds; ++batch) {
            std::vector<instant> round_trips;
            for (unsigned i = 0; i < quality.next_batch().count && i < answers_max; ++i) {
                round_trips.push_back(80 * millisecond + i * quality.next_batch().bytes * per_byte);
            }
            quality.note(round_trips, now += 250 * millisecond);
        }
        return quality.current(now);
    }

    path_quality quality;
    instant now = 0;
};

void a_firewall_that_drops_or_limits_requests_causes_no_warning(void**) {
    assert_true(path().after(60, 0) == grade::unknown);
    assert_true(path().after(60, 2) == grade::unknown);
}

void a_long_path_is_good_until_it_is_narrow_or_loses_packets(void**) {
    path it;
    assert_true(it.after(20, 100, 80) == grade::good); // 100 Mbit/s
    assert_true(it.after(5, 100, 8000) == grade::slow);
    assert_true(it.after(10) == grade::good);
    assert_true(it.after(1, 2) == grade::good);
    assert_true(it.after(4, 2) == grade::lossy);
}

void an_interruption_is_shown_for_a_minute_after_its_end(void**) {
    path it;
    it.after(2);
    assert_true(it.after(30, 0) == grade::good);
    assert_true(it.after(59) == grade::was_interrupted);
    assert_true(it.after(2) == grade::good);
}

void the_common_end_of_the_poor_paths_is_named(void**) {
    const auto named = [](grade second_node, grade third_node) {
        const auto all =
            network_warnings("replication", 1, {{2, second_node}, {3, third_node}}, "alpha");
        assert_int_equal(all.size(), 1);
        return all.front().node;
    };
    assert_int_equal(named(grade::lossy, grade::lossy), 1);
    assert_int_equal(named(grade::good, grade::slow), 3);
    assert_int_equal(named(grade::lossy, grade::unknown), 2);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_firewall_that_drops_or_limits_requests_causes_no_warning),
        cmocka_unit_test(a_long_path_is_good_until_it_is_narrow_or_loses_packets),
        cmocka_unit_test(an_interruption_is_shown_for_a_minute_after_its_end),
        cmocka_unit_test(the_common_end_of_the_poor_paths_is_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Which node attributes follow from the engines' promotion scores.
#include "daemon/pacemaker/scores/attributes.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::scores;

using all_changes = std::vector<attribute_change>;

void a_score_is_an_attribute_and_0_is_never(void**) {
    const auto wanted = parse_scores("r0 10102\nr1 0\n");
    assert_true(wanted.has_value());
    assert_true(changes(*wanted, {}) == (all_changes{{"drbd-promotion-score-r0", "10102"},
                                                     {"drbd-promotion-score-r1", "-1000000"}}));
}

void what_is_there_already_is_not_told_again(void**) {
    const cib::values present = {{"drbd-promotion-score-r0", "10102"},
                                 {"drbd-promotion-score-r1", "1"},
                                 {"master-r0", "10000"}};
    assert_true(changes({{"r0", 10102}, {"r1", 2}}, present) ==
                (all_changes{{"drbd-promotion-score-r1", "2"}}));
}

void of_a_resource_that_nobody_knows_it_is_removed(void**) {
    const cib::values present = {{"drbd-promotion-score-r0", "10102"}, {"master-r0", "10000"}};
    assert_true(changes({}, present) == (all_changes{{"drbd-promotion-score-r0", std::nullopt}}));
}

void a_line_that_says_something_else_is_named(void**) {
    for (const char* const text : {"r0 10102\nr1\n", "r0 10102\nr1 x\n", "r0 10102\nr1 1 2\n"}) {
        const auto read = parse_scores(text);
        assert_false(read.has_value());
        assert_string_equal(read.error().where.c_str(), "line 2");
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_score_is_an_attribute_and_0_is_never),
        cmocka_unit_test(what_is_there_already_is_not_told_again),
        cmocka_unit_test(of_a_resource_that_nobody_knows_it_is_removed),
        cmocka_unit_test(a_line_that_says_something_else_is_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

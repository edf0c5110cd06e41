// Against the containers of the standard library.
#include <map>
#include <random>

#include "daemon/arbiter/node_set.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;

void they_hold_what_a_map_holds_in_its_order(void**) {
    std::minstd_rand random(1);
    std::map<node_id, unsigned> expected;
    node_map<unsigned> map;
    node_set set;
    for (unsigned step = 0; step < 2000; ++step) {
        const auto node = static_cast<node_id>(random() % 12);
        assert_int_equal(set.contains(node), expected.contains(node));
        if (random() % 3 == 0) {
            assert_int_equal(set.erase(node), expected.erase(node));
            map.erase_if([node](const auto& each) { return each.first == node; });
        } else {
            assert_int_equal(set.insert(node).second, !expected.contains(node));
            map[node] += step;
            expected[node] += step;
            assert_int_equal(map.at(node), expected.at(node));
        }
        assert_true(
            std::ranges::equal(set, expected, {}, {}, [](const auto& each) { return each.first; }));
        assert_true(map == node_map<unsigned>(expected.rbegin(), expected.rend()));
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {cmocka_unit_test(they_hold_what_a_map_holds_in_its_order)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

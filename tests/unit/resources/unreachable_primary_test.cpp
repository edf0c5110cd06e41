// When the third host of a mesh disconnects from a Primary that only replication still reaches.
#include "daemon/resource/unreachable_primary.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using placement::rule;

constexpr arbiter::node_id alpha = 1;
constexpr arbiter::node_id beta = 2;

bool disconnects(std::optional<arbiter::node_id> recorded, const placement::choice& chosen,
                 arbiter::node_id engines_primary) {
    const std::vector<arbiter::mesh_host> hosts = {{alpha, 1U << alpha}, {beta, 1U << beta}};
    return daemon::is_primary_unreachable(recorded, chosen, {alpha}, hosts,
                                          {.primary = 1U << engines_primary});
}

void it_does_so_also_after_a_quicker_node_has_changed_the_record(void**) {
    assert_true(disconnects(alpha, {beta, rule::best}, alpha));
    assert_true(disconnects(beta, {beta, rule::stays}, alpha));
    assert_true(disconnects(std::nullopt, {beta, rule::best}, alpha));
}

void it_keeps_the_successor_and_a_primary_that_nobody_would_replace(void**) {
    assert_false(disconnects(beta, {beta, rule::stays}, beta));
    assert_false(disconnects(alpha, {std::nullopt, rule::held}, alpha));
    assert_false(disconnects(std::nullopt, {std::nullopt, rule::nobody}, alpha));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_does_so_also_after_a_quicker_node_has_changed_the_record),
        cmocka_unit_test(it_keeps_the_successor_and_a_primary_that_nobody_would_replace),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Which of two disks of a mesh is the newer one.
#include "kernel/state/lineage.hpp"

#include "unit/cmocka.hpp"

using namespace lockstep::state;

namespace {

kinship between(const lineage& one, const lineage& other) {
    return kinship_of({one, {}}, {other, {}});
}

lineage counted(const lineage& before, std::uint32_t node_id) {
    return continued(before, counted_after(before[0], node_id, 0));
}

void the_longer_of_two_counted_branches_is_newer_also_where_the_count_wraps(void**) {
    for (const std::uint64_t first : {0x1234'5678'9abc'def0UL, 0xffff'ffff'fe00'0000UL}) {
        const lineage shorter = counted({first}, 31);
        const lineage longer = counted(counted({first}, 1), 1);
        assert_true(between(longer, shorter) == kinship::newer);
        assert_true(between(shorter, longer) == kinship::older);
    }
}

void random_branches_have_diverged_or_are_unrelated(void**) {
    const lineage root{1UL << 60U};
    const lineage forced = continued(root, 5UL << 60U);
    assert_true(between(forced, root) == kinship::newer);
    assert_true(between(forced, counted(root, 0)) == kinship::diverged);
    assert_true(between(forced, {9UL << 60U}) == kinship::unrelated);
    assert_true(between(blank_lineage, forced) == kinship::older);
}

void a_history_that_was_stored_without_its_current_generation_is_cut(void**) {
    const std::array<std::uint64_t, 3> past{300, 200, 100};
    assert_true(stored_lineage(201, past) == (lineage{200, 100}));
    assert_true(stored_lineage(400, past) == (lineage{400, 300, 200, 100}));
}

void a_parent_finds_room_in_a_full_history(void**) {
    lineage line = blank_lineage;
    assert_true(with_parent(line, 500) == line);
    for (std::uint64_t each = 100; each <= 200; each += 2) {
        line = continued(line, each);
    }
    assert_true(with_parent(line, 0) == line && with_parent(line, 191) == line);
    const lineage next = with_parent(line, 501);
    assert_true(next[0] == 200 && next[1] == 500 && next[2] == 198);
}

void a_disk_that_was_cut_off_while_written_is_behind_all_that_know_their_position(void**) {
    for (const std::uint64_t random : {0UL, ~0UL}) {
        assert_in_range(position_at_attach(position_in_motion, {}, random), position_in_motion + 1,
                        position_origin - 1);
        assert_int_equal(position_at_attach(position_origin + 8, {}, random), position_origin + 8);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_parent_finds_room_in_a_full_history),
        cmocka_unit_test(the_longer_of_two_counted_branches_is_newer_also_where_the_count_wraps),
        cmocka_unit_test(random_branches_have_diverged_or_are_unrelated),
        cmocka_unit_test(a_history_that_was_stored_without_its_current_generation_is_cut),
        cmocka_unit_test(
            a_disk_that_was_cut_off_while_written_is_behind_all_that_know_their_position),
    };
    return cmocka_run_group_tests_name("state_lineage", tests, nullptr, nullptr);
}

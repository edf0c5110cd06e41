// A mesh with the DRBD 9 protocol becomes consistent again without an administrator.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace simulation;
using replica::milliseconds;
using replica::seconds;

// Node 0 loses a peer, stores a generation that no other node hears of, and crashes.
void crash_with_unconfirmed_generation(mesh_story& it, unsigned lost) {
    const auto made = it.watch_log(0, "new current UUID");
    it.nodes[lost]->crash(true);
    assert_true(it.run_until([&] { return *made > 0; }, seconds(5)));
    it.cut_off(0, true);
    it.run_for(milliseconds(100));
    it.kill(0);
    it.adjust(lost);
    it.calm_down();
}

void a_primary_that_dies_before_its_first_generation_leaves_a_source(void**) {
    mesh_story it(mixed(3, 1));
    assert_true(it.write(0) == fate::done);
    crash_with_unconfirmed_generation(it, 2);
    it.between(0, 3).faults.cut = false;
    it.adjust(0);
    it.calm_down();
    it.engine(1).primary(false, [](const replica::outcome&) {});
    assert_true(it.run_until([&] { return it.is_primary(1); }, seconds(5)));
    it.nodes[1]->data_disk(0).faults.hung = true;
    it.run_for(milliseconds(50));
    it.kill(1);
    it.nodes[1]->data_disk(0).faults = {};
    it.cut_off(0, false);
    it.adjust_all();
    it.run_for(seconds(30));
    it.all_equal();
}

void a_new_primary_outdates_a_distant_disk_before_its_first_write(void**) {
    mesh_story it(mixed(2, 1));
    it.demote(0);
    it.between(0, 1).faults.cut = true;
    it.calm_down();
    assert_done(it.promote(0));
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    assert_true(it.run_until([&] { return it.nodes[0]->requests_open() == 0; }, seconds(5)));
    assert_int_equal(it.errors(), 0);
    assert_int_equal(it.disk_of(1), state::disk::outdated);
}

void an_unconfirmed_generation_yields_when_no_side_has_quorum(void**) {
    for (const unsigned first : {0U, 1U}) {
        const unsigned next = 1 - first;
        mesh_story it(mixed(2, 1));
        it.demote(0);
        assert_done(it.promote(first));
        assert_true(it.write(first) == fate::done);
        const auto made = it.watch_log(first, "new current UUID");
        it.between(0, 1).faults.cut = true;
        it.peer(first, next).disconnect(true, [](const replica::outcome&) {});
        assert_true(it.run_until([&] { return *made > 0; }, seconds(5)));
        it.cut_off(first, true);
        it.run_for(milliseconds(100));
        it.kill(first);
        assert_done(it.promote(next));
        assert_true(it.write(next) == fate::done);
        it.kill(next);
        it.cut_off(first, false);
        it.adjust_all();
        it.all_equal();
    }
}

void a_host_between_two_survivors_makes_them_equal(void**) {
    for (const unsigned middle : {0U, 1U, 2U}) {
        const unsigned ahead = (middle + 1) % 3;
        const unsigned behind = (middle + 2) % 3;
        mesh_story it(mixed());
        it.demote(0);
        assert_done(it.promote(middle));
        assert_true(it.write(middle) == fate::done);
        it.cut_off(behind, true);
        it.submit(middle, 0, mesh_world::operation::write, 0, 8, true);
        it.run_for(milliseconds(100));
        it.kill(middle);
        it.between(middle, behind).faults.cut = false;
        it.adjust(middle);
        it.run_for(seconds(20));
        const auto resyncs = it.watch_log(middle, "Began resync");
        it.calm_down();
        assert_int_equal(*resyncs, 0);
        for (const unsigned id : {middle, ahead, behind}) {
            assert_int_equal(it.disk_of(id), state::disk::up_to_date);
        }
        compare_good_disks(it);
        assert_string_equal(it.failure().c_str(), "");
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_that_dies_before_its_first_generation_leaves_a_source),
        cmocka_unit_test(a_new_primary_outdates_a_distant_disk_before_its_first_write),
        cmocka_unit_test(an_unconfirmed_generation_yields_when_no_side_has_quorum),
        cmocka_unit_test(a_host_between_two_survivors_makes_them_equal),
    };
    return cmocka_run_group_tests_name("simulation_mixed_recovery", tests, nullptr, nullptr);
}

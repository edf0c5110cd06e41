// The states that status and events2 show while a mesh changes.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

state::peer_part shown(mesh_story& it, unsigned id, unsigned other) {
    return it.nodes[id]->status().volumes[0].at[it.engine(id).find_peer(other).value()].state;
}

void good_disks_stay_up_to_date_through_role_changes(void**) {
    mesh_story it(hosts(3, 1));
    const std::array changes{it.watch_log(0, "sk( "), it.watch_log(2, "sk( "),
                             it.watch_log(3, "sk( ")};
    for (unsigned turn = 0; turn < 8; ++turn) {
        assert_true(it.write(turn % 4) == fate::done);
        assert_done(it.await([&](const auto& done) { it.engine(turn % 4).secondary(done); }));
        assert_done(it.promote((turn + 1) % 4));
    }
    for (const auto& each : changes) {
        assert_int_equal(*each, 0);
    }
}

void an_old_disk_is_not_up_to_date_before_its_resync(void**) {
    mesh_story it;
    assert_done(it.detach(2));
    assert_true(it.write(0) == fate::done);
    const auto early = it.watch_log(2, "disk( Consistent -> UpToDate");
    it.adjust(2);
    it.all_equal();
    assert_int_equal(*early, 0);
}

void in_drbd_9_mode_a_peer_sees_an_io_error_but_no_detach_as_failed(void**) {
    mesh_story it;
    it.engine(2).report_as_drbd_9();
    const auto failures = it.watch_log(0, "-> Failed");
    assert_done(it.detach(2));
    it.adjust(2);
    it.all_equal();
    assert_int_equal(*failures, 0);
    it.nodes[2]->data_disk(0).faults.dead = true;
    assert_true(it.write(0) == fate::done);
    assert_int_equal(*failures, 1);
    assert_int_equal(shown(it, 0, 2).peer_disk, state::disk::diskless);
}

void a_disk_that_waits_for_the_resync_of_its_source_is_paused(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    for (const unsigned id : {1U, 2U}) {
        it.engine(id).report_as_drbd_9();
        it.cut_off(id, true);
    }
    it.run_for(replica::seconds(20));
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.cut_off(1, false);
    assert_true(it.run_until([&] { return it.link(1, 0) == state::connection::wf_bitmap_t; },
                             replica::seconds(20)));
    assert_done(it.await([&](const auto& done) { it.peer(1, 0).pause_sync(0, done); }));
    it.run_for(replica::seconds(20));
    assert_int_equal(shown(it, 1, 2).connection, state::connection::paused_sync_s);
    assert_int_equal(shown(it, 2, 1).connection, state::connection::paused_sync_t);
}

void a_node_without_its_disk_tells_of_newer_data(void**) {
    mesh_story it;
    it.cut_off(2, true);
    it.run_for(replica::seconds(20));
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.kill(1);
    it.nodes[1]->data_disk(0).faults.hung = true; // adjust() leaves it out
    it.adjust(1);
    it.between(1, 2).faults.cut = false;
    it.run_for(replica::seconds(20));
    assert_int_equal(it.disk_of(2), state::disk::outdated);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_node_without_its_disk_tells_of_newer_data),
        cmocka_unit_test(good_disks_stay_up_to_date_through_role_changes),
        cmocka_unit_test(an_old_disk_is_not_up_to_date_before_its_resync),
        cmocka_unit_test(in_drbd_9_mode_a_peer_sees_an_io_error_but_no_detach_as_failed),
        cmocka_unit_test(a_disk_that_waits_for_the_resync_of_its_source_is_paused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Which handlers a mesh calls, and what becomes of their answers. For fence-peer see
// mesh_fencing_test.cpp.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using options::node_count;
using state::connection;

namespace {

void quorum_lost_is_called_on_the_primary_alone(void**) {
    mesh_story it;
    it.kill(2);
    assert_int_equal(it.called(0, "quorum-lost"), 0);
    it.cut_off(0, true);
    it.calm_down();
    assert_int_equal(it.called(0, "quorum-lost"), 1);
    assert_int_equal(it.called(1, "quorum-lost"), 0);
}

void a_handler_forbids_a_resync(void**) {
    mesh_story it;
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.nodes[2]->helper_answers["before-resync-target"].exit_code = 1;
    it.adjust_all();
    assert_int_equal(it.link(2, 0), connection::standalone);
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    assert_int_equal(it.received_kib(2), 0);
}

// It may remove the snapshot that stands in for that disk.
void after_resync_target_is_called_when_the_disk_says_that_it_is_good(void**) {
    mesh_story it;
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    const unsigned before = it.called(2, "after-resync-target");
    it.adjust(2);
    assert_true(it.run_until([&] { return it.called(2, "after-resync-target") > before; },
                             replica::seconds(10)));
    it.kill(2);
    it.cut_off(2, true);
    it.adjust(2);
    assert_int_equal(it.disk_of(2), state::disk::up_to_date);
}

void a_survivor_is_not_up_to_date_before_it_has_the_last_write(void**) {
    mesh_story it;
    it.nodes[2]->helper_answers["before-resync-target"].delay = replica::seconds(8);
    it.between(0, 2).faults.cut = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8);
    it.run_for(replica::milliseconds(100));
    it.kill(0);
    assert_int_equal(it.disk_of(1), state::disk::up_to_date);
    assert_int_equal(it.disk_of(2), state::disk::consistent);
    it.calm_down();
    it.all_equal();
}

void a_primary_without_data_calls_its_handler_and_waits_until_resume_io(void**) {
    mesh_settings given = hosts(3, 0, node_count::off);
    given.each.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    mesh_story it(given);
    assert_done(it.detach(0));
    it.calm_down();
    for (unsigned times = 1; times <= 2; ++times) {
        it.cut_off(0, true);
        assert_true(it.write(0) == fate::waits);
        assert_true(it.nodes[0]->status().suspended_no_data);
        assert_int_equal(it.called(0, "pri-on-incon-degr"), times);
        assert_done(it.await([&](const auto& done) { it.engine(0).resume_io(done); }));
        it.calm_down();
        assert_int_equal(it.errors(), times);
        it.cut_off(0, false);
        it.calm_down();
        assert_true(it.write(0) == fate::done);
    }
}

void a_disk_that_fails_calls_its_handler_and_is_let_go(void**) {
    for (const unsigned id : {0U, 1U}) {
        mesh_settings given;
        given.each.disk.on_io_error = options::on_io_error::call_local_io_error;
        mesh_story it(given);
        it.nodes[id]->data_disk(0).faults.dead = true;
        assert_true(it.write(0) == fate::done);
        assert_int_equal(it.called(id, "local-io-error"), 1);
        assert_int_equal(it.disk_of(id), state::disk::diskless);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        in_both_languages(quorum_lost_is_called_on_the_primary_alone),
        in_both_languages(a_handler_forbids_a_resync),
        in_both_languages(after_resync_target_is_called_when_the_disk_says_that_it_is_good),
        cmocka_unit_test(a_survivor_is_not_up_to_date_before_it_has_the_last_write),
        cmocka_unit_test(a_primary_without_data_calls_its_handler_and_waits_until_resume_io),
        in_both_languages(a_disk_that_fails_calls_its_handler_and_is_let_go),
    };
    return cmocka_run_group_tests_name("simulation_mesh_handlers", tests, nullptr, nullptr);
}

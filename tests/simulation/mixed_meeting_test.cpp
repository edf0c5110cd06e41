// Two nodes connect in the language of DRBD 9, or say why they do not.
#include "wiretap.hpp"

#include "mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using state::connection;
using wire::command;

namespace {
void a_node_that_has_to_wait_says_why_once_and_asks_less_and_less_often(void**) {
    mesh_story it(mixed());
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    wiretap tap(it, 1, 2);
    const auto told =
        it.watch_log(1, "not connecting yet: the Primary has to sync one of them first");
    it.between(0, 2).faults.cut = true;
    it.adjust(2);
    it.run_for(replica::seconds(100));
    assert_int_equal(*told, 1);
    assert_in_range(tap.new_connections(), 10, 25);
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    it.demote(0);
    it.kill(0);
    it.calm_down();
    it.all_equal();
}

// It would change its bitmap by that.
void drbd_9_is_shown_nothing_while_it_has_to_wait(void**) {
    mesh_story it(mixed());
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    wiretap tap(it, 1, 2);
    tap.pass_for_drbd();
    it.between(0, 2).faults.cut = true;
    it.adjust(2);
    it.calm_down();
    assert_true(tap.said<wire::twopc_request>(command::twopc_abort).size() > 1);
    assert_true(tap.said<wire::uuids110>(command::uuids110).empty());
}

void drbd_9_with_the_newer_data_is_not_let_to_discard_them(void**) {
    mesh_story it(mixed());
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.kill(0);
    wiretap tap(it, 1, 2);
    tap.pass_for_drbd();
    assert_done(it.disconnect(2, 1));
    assert_done(it.connect(2, 1, true));
    const auto told = it.watch_log(1, "has --discard-my-data, but holds the current data");
    it.adjust(1);
    it.calm_down();
    assert_int_equal(*told, 1);
    assert_int_equal(it.link(1, 2), connection::wf_connection);
}

void a_peer_that_lacks_a_volume_is_named(void**) {
    mesh_settings given = mixed();
    given.each.volumes = 2;
    mesh_story it(given);
    const auto told = it.watch_log(0, "did not report all volumes");
    assert_done(it.await([&](const auto& done) { it.engine(2).detach(1, false, done); }));
    assert_done(it.await([&](const auto& done) { it.engine(2).remove_volume(1, done); }));
    it.run_for(replica::seconds(30));
    assert_int_equal(*told, 1);
    assert_true(it.write(0) == fate::done);
}

void of_data_that_have_diverged_those_with_a_quorum_count(void**) {
    for (const unsigned alone : {0U, 2U}) {
        mesh_story it(mixed());
        it.demote(0);
        it.calm_down();
        it.cut_off(alone, true);
        it.calm_down();
        assert_done(it.engine(alone).change_resource_options({}));
        assert_done(it.promote(alone));
        it.settings.each.resource.quorum =
            options::node_count::off; // the checker allows that write
        assert_true(it.write(alone) == fate::done);
        it.demote(alone);
        assert_done(it.engine(alone).change_resource_options(mixed().each.resource));
        assert_done(it.promote(1));
        assert_true(it.write(1) == fate::done);
        it.demote(1);
        it.cut_off(alone, false);
        it.all_equal();
    }
}

void a_primary_with_older_data_is_told_so_at_either_end(void**) {
    for (const unsigned old : {0U, 2U}) {
        mesh_story it(mixed());
        it.demote(0);
        assert_done(it.promote(old));
        it.cut_off(old, true);
        it.calm_down();
        assert_done(it.promote(1));
        assert_true(it.write(1) == fate::done);
        it.demote(1);
        it.cut_off(old, false);
        it.calm_down();
        assert_int_equal(it.parted(old, 1), replica::parting::superseded);
        assert_int_equal(it.link(1, old), connection::wf_connection);
        assert_int_equal(it.disk_of(old), state::disk::up_to_date);
    }
}

void a_primary_takes_no_disk_and_says_when_it_has_no_data(void**) {
    mesh_story it(mixed());
    assert_done(it.detach(0));
    it.calm_down();
    assert_true(says(it.await([&](const auto& done) { it.nodes[0]->attach(0, done); }),
                     "an attach at the Primary"));
    it.cut_off(0, true);
    it.calm_down();
    assert_int_equal(it.called(0, "pri-on-incon-degr"), 1);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_to_wait_says_why_once_and_asks_less_and_less_often),
        cmocka_unit_test(drbd_9_is_shown_nothing_while_it_has_to_wait),
        cmocka_unit_test(drbd_9_with_the_newer_data_is_not_let_to_discard_them),
        cmocka_unit_test(a_peer_that_lacks_a_volume_is_named),
        cmocka_unit_test(of_data_that_have_diverged_those_with_a_quorum_count),
        cmocka_unit_test(a_primary_with_older_data_is_told_so_at_either_end),
        cmocka_unit_test(a_primary_takes_no_disk_and_says_when_it_has_no_data),
    };
    return cmocka_run_group_tests_name("simulation_mixed_meeting", tests, nullptr, nullptr);
}

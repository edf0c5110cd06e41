// Planned changes of the hosts give the application no error, and no stale disk a majority.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

// Three hosts run with node 0 as Primary. The others are not configured yet.
struct three_hosts : mesh_story {
    static mesh_settings failing_fast(unsigned disks, unsigned clients) {
        mesh_settings given = hosts(disks, clients);
        given.each.resource.on_no_quorum = options::on_no_data::io_error;
        return given;
    }

    three_hosts(unsigned disks, unsigned clients, std::set<unsigned> later)
        : mesh_story(failing_fast(disks, clients), unstarted{}) {
        unconfigured = std::move(later);
        for (unsigned id = 0; id < size(); ++id) {
            if (!unconfigured.contains(id)) {
                adjust(id);
            }
        }
        calm_down();
        assert_done(promote(0, true));
        all_equal();
        unconfigured.clear();
    }

    void adjust_under_load(std::initializer_list<unsigned> order) {
        for (const unsigned id : order) {
            adjust(id);
            for (unsigned turn = 0; turn < 1000; ++turn) {
                submit(0, 0, operation::write, 0, 8, true);
                run_for(replica::milliseconds(3));
            }
            assert_true(write(0) == fate::done);
            assert_int_equal(errors(), 0);
        }
    }
};

void a_client_is_added_while_a_disk_is_down(void**) {
    three_hosts it(2, 2, {3});
    it.kill(1);
    it.adjust_under_load({0, 3, 2});
}

void a_client_that_is_added_after_the_primary_died_is_promoted(void**) {
    three_hosts it(2, 2, {3});
    it.kill(0);
    for (const unsigned id : {3U, 1U, 2U}) {
        it.adjust(id);
    }
    it.calm_down();
    assert_done(it.promote(3));
    assert_true(it.write(3) == fate::done);
}

void a_dead_host_is_replaced_and_the_new_one_votes(void**) {
    three_hosts it(4, 0, {3});
    it.kill(2);
    it.adjust_under_load({0, 1, 3});
    for (const unsigned id : {0U, 1U, 3U}) {
        assert_done(it.disconnect(id, 2));
        it.peer(id, 2).remove();
        assert_done(it.await([&](const auto& done) { it.engine(id).forget_peer(2, done); }));
    }
    it.all_equal();
    it.kill(0);
    assert_done(it.promote(3));
    assert_true(it.write(3) == fate::done);
}

void a_disk_is_added_to_the_last_one(void**) {
    three_hosts it(3, 1, {2});
    it.kill(1);
    it.kill(3);
    it.adjust_under_load({0, 2});
    it.all_equal();
}

void new_hosts_make_no_majority_with_a_stale_disk(void**) {
    three_hosts it(5, 0, {3, 4});
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.kill(0);
    it.kill(1);
    for (const unsigned id : {2U, 3U, 4U}) {
        it.adjust(id);
    }
    it.calm_down();
    assert_true(says(it.promote(2), "No quorum"));
    assert_true(says(it.promote(3), "No quorum"));
}

void hosts_get_their_votes_without_a_primary(void**) {
    three_hosts it(5, 0, {3, 4});
    it.demote(0);
    it.adjust_all();
    it.all_equal();
    it.kill(0);
    it.kill(1);
    assert_done(it.promote(3));
    assert_true(it.write(3) == fate::done);
}

void a_resize_that_would_stop_the_primary_is_refused(void**) {
    mesh_settings given = three_hosts::failing_fast(2, 1);
    given.each.resource.quorum_minimum_redundancy = options::node_count{2};
    mesh_story it(given);
    for (const unsigned id : {0U, 1U}) {
        it.nodes[id]->grow_device(0, 2048);
    }
    const auto resize = [&](const auto& done) {
        it.engine(1).resize(0, it.nodes[1]->properties_now(0), {}, done);
    };
    assert_true(says(it.await(resize), "quorum-minimum-redundancy"));
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.calm_down();
    assert_done(it.await(resize));
}

void a_diskless_primary_gets_a_disk_before_its_peers_are_adjusted(void**) {
    mesh_story it(three_hosts::failing_fast(2, 1));
    it.demote(0);
    assert_done(it.promote(2));
    assert_done(it.await([&](const auto& done) { it.nodes[2]->attach(0, done); }));
    for (const unsigned id : {1U, 0U}) {
        it.calm_down();
        assert_true(it.write(2) == fate::done);
        assert_done(it.peer(id, 2).change_volume_options(0, it.settings.each.disk, false));
    }
    it.settings.disks = 3;
    it.settings.clients = 0;
    it.all_equal();
}

void a_client_with_tiebreaker_no_is_neither_missed_nor_counted(void**) {
    for (const unsigned survivor : {2U, 3U}) {
        mesh_story it(three_hosts::failing_fast(2, 2));
        for (const unsigned id : {0U, 1U, 2U}) {
            assert_done(
                it.peer(id, 3).change_volume_options(0, it.settings.each.disk, true, false));
        }
        it.kill(5 - survivor);
        it.kill(0);
        assert_int_equal(it.promote(survivor).ok, survivor == 2);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_client_is_added_while_a_disk_is_down),
        cmocka_unit_test(a_client_that_is_added_after_the_primary_died_is_promoted),
        cmocka_unit_test(a_dead_host_is_replaced_and_the_new_one_votes),
        cmocka_unit_test(a_disk_is_added_to_the_last_one),
        cmocka_unit_test(new_hosts_make_no_majority_with_a_stale_disk),
        cmocka_unit_test(hosts_get_their_votes_without_a_primary),
        cmocka_unit_test(a_resize_that_would_stop_the_primary_is_refused),
        cmocka_unit_test(a_diskless_primary_gets_a_disk_before_its_peers_are_adjusted),
        cmocka_unit_test(a_client_with_tiebreaker_no_is_neither_missed_nor_counted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

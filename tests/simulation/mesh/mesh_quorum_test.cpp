// With whom a Primary of a mesh goes on, and what becomes of one that may not.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using options::node_count;

namespace {

mesh_settings with(unsigned disks, node_count quorum, unsigned clients = 0) {
    mesh_settings made = hosts(disks, clients, quorum);
    made.each.resource.on_no_quorum = options::on_no_data::io_error;
    return made;
}

unsigned fewest_that_write(const mesh_settings& given) {
    mesh_story it(given);
    unsigned alive = it.size();
    for (; alive > 1; --alive) {
        it.kill(alive - 1);
        if (const fate end = it.write(0); end != fate::done) {
            assert_true(end == fate::failed);
            break;
        }
    }
    for (unsigned id = 1; id < it.size(); ++id) {
        it.adjust(id);
    }
    it.all_equal();
    assert_true(it.write(0) == fate::done);
    return alive;
}

void quorum_is_a_majority_all_a_number_or_off(void**) {
    assert_int_equal(fewest_that_write(with(3, node_count::majority)), 2);
    assert_int_equal(fewest_that_write(with(4, node_count::majority)), 3);
    assert_int_equal(fewest_that_write(with(5, node_count::majority)), 3);
    assert_int_equal(fewest_that_write(with(5, node_count::all)), 5);
    assert_int_equal(fewest_that_write(with(5, node_count{4})), 4);
    assert_int_equal(fewest_that_write(with(5, node_count{2})), 2);
    assert_int_equal(fewest_that_write(with(5, node_count::off)), 1);
}

void minimum_redundancy_counts_only_disks_that_are_up_to_date(void**) {
    for (const node_count least : {node_count::off, node_count{2}}) {
        mesh_settings given = with(3, node_count::majority);
        given.each.resource.quorum_minimum_redundancy = least;
        mesh_story it(given);
        it.kill(2);
        assert_true(it.await([&](const auto& done) { it.peer(1, 0).pause_sync(0, done); }).ok);
        assert_true(it.await([&](const auto& done) { it.engine(1).invalidate(0, done); }).ok);
        it.calm_down();
        assert_true(it.write(0) == (least == node_count::off ? fate::done : fate::failed));
        assert_true(it.await([&](const auto& done) { it.peer(1, 0).resume_sync(0, done); }).ok);
        it.all_equal();
        assert_true(it.write(0) == fate::done);
    }
}

void beside_drbd_9_a_tie_breaker_cannot_restore_quorum(void**) {
    mesh_settings given = with(2, node_count::majority, 1);
    given.is_mixed = true;
    mesh_story it(given);
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    it.kill(2);
    assert_true(it.write(0) == fate::failed);
    it.adjust(2);
    it.calm_down();
    assert_true(it.write(0) == fate::failed);
    it.adjust(1);
    it.all_equal();
    assert_true(it.write(0) == fate::done);
}

void a_tie_breaker_remembers_which_disk_is_behind(void**) {
    mesh_story it(with(2, node_count::majority, 1));
    it.between(0, 1).faults.cut = true;
    assert_true(it.write(0) == fate::done);
    assert_false(it.promote(1).ok);
    it.kill(0);
    assert_false(it.promote(1).ok);
    assert_true(it.nodes[1]->state().disk == state::disk::outdated);
}

void replace_while_frozen(mesh_story& it) {
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    assert_true(it.promote(1).ok);
    assert_true(it.write(1, 5) == fate::done);
    it.cut_off(0, false);
    it.calm_down();
}

void an_outdated_primary_stands_alone_until_it_is_demoted(void**) {
    mesh_story it;
    replace_while_frozen(it);
    assert_true(it.is_primary(0));
    assert_true(it.nodes[0]->state().connection == state::connection::standalone);
    assert_int_equal(it.nodes[0]->requests_open(), 1);
    it.demote(0);
    assert_int_equal(it.errors(), 1);
    it.adjust(0);
    it.all_equal();
}

void force_secondary_demotes_an_outdated_primary(void**) {
    mesh_settings given;
    given.each.resource.on_suspended_primary_outdated =
        options::on_outdated_primary::force_secondary;
    mesh_story it(given);
    replace_while_frozen(it);
    assert_false(it.is_primary(0));
    assert_int_equal(it.errors(), 1);
    it.all_equal();
}

void without_quorum_a_split_brain_waits_for_the_administrator(void**) {
    mesh_story it(with(3, node_count::off));
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::done);
    assert_true(it.promote(1).ok);
    assert_true(it.write(1) == fate::done);
    it.demote(0);
    it.cut_off(0, false);
    it.calm_down();
    assert_true(it.nodes[0]->helpers_called.contains("split-brain"));
    assert_int_equal(it.received_kib(0), 0);
    for (const unsigned other : {1U, 2U}) {
        assert_true(it.connect(0, other, true).ok);
        it.adjust(other);
    }
    it.all_equal();
    assert_int_equal(it.received_kib(0), 4);
}

void a_peer_with_drbd_8_4_is_refused_and_the_others_go_on(void**) {
    mesh_story it;
    it.between(0, 2).dialect = {101, 15, false};
    it.between(0, 2).break_connection();
    std::string log;
    const auto keep = [&log](unsigned, std::string_view line) { log += line; };
    it.nodes[0]->on_log = it.nodes[2]->on_log = keep;
    assert_true(it.write(0) == fate::done);
    assert_true(log.find("in-kernel DRBD before 9.1.15") != std::string::npos);
    assert_true(it.peer(0, 2).state_of(0).connection < state::connection::connected);
    it.nodes[0]->on_log = it.nodes[2]->on_log = nullptr;
}

void the_last_node_is_forced_and_goes_on_without_quorum(void**) {
    mesh_story it;
    it.kill(0);
    it.kill(1);
    assert_false(it.promote(2).ok);
    assert_true(it.promote(2, true).ok);
    assert_true(it.write(2) == fate::waits);
    assert_true(it.engine(2).change_resource_options({}).ok);
    assert_true(it.write(2) == fate::done);
    it.adjust(0);
    it.adjust(1);
    it.all_equal();
}

void who_has_left_stays_outdated_whatever_an_old_report_says(void**) {
    mesh_story it(with(4, node_count::all));
    it.kill(3); // so the generation stays
    it.between(0, 2).faults.cut = true;
    it.calm_down();
    it.between(1, 2).faults.data_cut_from = {true, true};
    it.between(0, 2).faults.cut = false;
    assert_true(
        it.run_until([&] { return it.peer(0, 2).state_of(0).peer_disk == state::disk::up_to_date; },
                     replica::seconds(5)));
    assert_true(it.await([&](const auto& done) { it.peer(1, 0).disconnect(false, done); }).ok);
    it.run_for(replica::milliseconds(50));
    assert_true(it.nodes[1]->state().disk == state::disk::outdated);
}

void a_disk_that_fails_to_store_that_it_is_outdated_is_missed(void**) {
    for (const unsigned asker : {0U, 2U}) {
        mesh_story it;
        it.nodes[2]->data_disk(0).faults.dead = true;
        // Its vote overtakes the news of its disk.
        it.between(0, 2).faults.data_cut_from[1] = true;
        it.peer(asker, 2 - asker).disconnect(false, [](const auto&) {});
        it.run_for(replica::milliseconds(50));
        it.between(0, 2).faults = {};
        it.calm_down();
        assert_int_equal(it.link(asker, 2 - asker), state::connection::standalone);
        assert_done(it.disconnect(0, 1));
        assert_true(it.write(0) == fate::waits);
    }
}

void a_forced_disconnect_does_not_outdate_the_majority(void**) {
    mesh_story it;
    assert_true(it.write(0) == fate::done);
    it.cut_off(0, true);
    for (const unsigned id : {1U, 2U}) {
        assert_done(it.await([&](const auto& done) { it.peer(id, 0).disconnect(true, done); }));
    }
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
}

void a_chain_of_hosts_has_one_primary(void**) {
    for (const unsigned length : {4U, 6U}) {
        mesh_story it(with(length, node_count::off));
        it.demote(0);
        for (unsigned id = 0; id < length; ++id) {
            for (unsigned other = id + 2; other < length; ++other) {
                assert_done(it.disconnect(id, other));
            }
        }
        assert_done(it.promote(0));
        assert_true(it.write(0) == fate::done);
        for (unsigned id = 2; id < length; ++id) {
            assert_int_not_equal(it.disk_of(id), state::disk::up_to_date);
            assert_true(says(it.promote(id), "Multiple primaries"));
        }
        it.demote(0);
        it.calm_down();
        assert_done(it.promote(length - 1));
        it.submit(length - 1, 0, mesh_world::operation::read, 0, 8);
        assert_true(it.write(length - 1, 1) == fate::done);
    }
}

void the_only_current_disk_needs_no_tie_breaker(void**) {
    mesh_story it(with(2, node_count::majority, 1));
    it.kill(1);
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.kill(0);
    it.adjust(0);
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
    it.cut_off(0, true);
    it.adjust_all();
    assert_false(it.promote(1).ok);
    it.cut_off(0, false);
    it.all_equal();
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::failed);
}

void a_tie_breaker_that_kept_running_restores_quorum(void**) {
    mesh_story it(with(2, node_count::majority, 1));
    it.cut_off(0, true);
    it.kill(1);
    assert_true(it.write(0) == fate::failed);
    it.cut_off(0, false);
    it.calm_down();
    assert_true(it.write(0) == fate::done);
}

void a_secondary_loses_quorum_when_the_tie_breaker_changes_sides(void**) {
    mesh_story it(with(2, node_count::majority, 1));
    it.cut_off(0, true);
    it.calm_down();
    it.cut_off(0, false);
    it.cut_off(1, true);
    it.calm_down();
    assert_true(it.write(0) == fate::done);
    assert_true(says(it.promote(1), "quorum"));
}

// Node 0 never notices a loss of quorum: node 1 is back before the link to node 2 times out.
void a_generation_of_an_unnoticed_rival_does_not_outrank_later_writes(void**) {
    mesh_settings given = hosts(3);
    given.each.net.ping_int_s = 100;
    given.each.net.ko_count = 0;
    mesh_story it(given);
    const auto drop = [&it](unsigned id, unsigned other) {
        assert_done(it.await([&](const auto& done) { it.peer(id, other).disconnect(true, done); }));
    };
    it.between(0, 2).faults.cut = true;
    drop(2, 0);
    drop(1, 0);
    it.nodes[2]->on_log = [&it](unsigned, std::string_view line) {
        it.between(1, 2).faults.cut |= line.find("new current UUID") != std::string_view::npos;
    };
    it.engine(2).primary(false, [](const auto&) {});
    it.calm_down();
    assert_true(it.generation(2) != it.generation(1));
    it.nodes[2]->on_log = nullptr;
    drop(1, 2);
    it.kill(2);
    it.connect(0, 1);
    it.connect(1, 0);
    it.calm_down();
    drop(0, 2);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.cut_off(2, false);
    it.adjust_all();
    it.all_equal();
}

void a_hung_disk_does_not_disconnect_a_healthy_peer(void**) {
    for (const unsigned hung : {0U, 2U}) {
        mesh_story it(with(3, node_count::majority));
        assert_true(it.write(0) == fate::done);
        const auto lost = it.watch_log(1, "node 0: connection lost");
        it.nodes[hung]->data_disk(0).faults.hung = true;
        assert_true(it.write(0) == (hung == 0 ? fate::waits : fate::done));
        assert_int_equal(*lost, 0);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        in_both_languages(quorum_is_a_majority_all_a_number_or_off),
        in_both_languages(minimum_redundancy_counts_only_disks_that_are_up_to_date),
        cmocka_unit_test(beside_drbd_9_a_tie_breaker_cannot_restore_quorum),
        in_both_languages(a_tie_breaker_remembers_which_disk_is_behind),
        in_both_languages(an_outdated_primary_stands_alone_until_it_is_demoted),
        in_both_languages(force_secondary_demotes_an_outdated_primary),
        in_both_languages(without_quorum_a_split_brain_waits_for_the_administrator),
        in_both_languages(a_peer_with_drbd_8_4_is_refused_and_the_others_go_on),
        in_both_languages(the_last_node_is_forced_and_goes_on_without_quorum),
        in_both_languages(who_has_left_stays_outdated_whatever_an_old_report_says),
        in_both_languages(a_disk_that_fails_to_store_that_it_is_outdated_is_missed),
        in_both_languages(a_forced_disconnect_does_not_outdate_the_majority),
        cmocka_unit_test(a_chain_of_hosts_has_one_primary),
        cmocka_unit_test(the_only_current_disk_needs_no_tie_breaker),
        cmocka_unit_test(a_tie_breaker_that_kept_running_restores_quorum),
        cmocka_unit_test(a_secondary_loses_quorum_when_the_tie_breaker_changes_sides),
        cmocka_unit_test(a_generation_of_an_unnoticed_rival_does_not_outrank_later_writes),
        cmocka_unit_test(a_hung_disk_does_not_disconnect_a_healthy_peer),
    };
    return cmocka_run_group_tests_name("simulation_mesh_quorum", tests, nullptr, nullptr);
}

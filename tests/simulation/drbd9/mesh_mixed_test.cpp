// A mesh in the language of DRBD 9, among nodes of our own.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

replica::outcome resize(mesh_story& it) {
    return it.await([&](const auto& done) {
        it.engine(0).resize(0, it.nodes[0]->properties_now(0), {}, done);
    });
}

void leave(mesh_story& it, unsigned id) {
    for (unsigned other = 0; other < it.size(); ++other) {
        assert_true(other == id || it.await([&](const auto& done) {
                                         it.peer(id, other).disconnect(false, done);
                                     }).ok);
    }
}

void the_survivor_that_is_ahead_gives_the_last_write_to_the_other(void**) {
    for (const unsigned behind : {1U, 2U}) {
        mesh_story it(mixed());
        const auto before = it.received_kib(behind);
        it.between(0, behind).faults.cut = true;
        it.submit(0, 0, mesh_world::operation::write, 0, 8);
        it.run_for(replica::milliseconds(100));
        it.kill(0);
        it.all_equal();
        assert_int_equal(it.received_kib(behind) - before, 4);
    }
}

void a_node_that_was_away_gets_what_it_lacks_once(void**) {
    mesh_story it(mixed());
    it.cut_off(2, true);
    it.calm_down();
    const auto before = it.received_kib(2);
    assert_true(it.write(0, 3) == fate::done && it.write(0, 9) == fate::done);
    it.demote(0);
    it.cut_off(2, false);
    it.all_equal();
    assert_int_equal(it.received_kib(2) - before, 8);
}

void a_disk_that_was_restored_from_a_copy_gets_everything(void**) {
    mesh_story it(mixed());
    it.demote(0);
    it.calm_down();
    disk& device = it.nodes[2]->data_disk(0);
    std::vector<std::byte> copy(device.sectors() * sector_bytes);
    device.read_now(0, copy);
    it.kill(1);
    assert_true(it.promote(0).ok && it.write(0) == fate::done);
    it.kill(2);
    device.write_now(0, copy);
    it.adjust(2);
    it.all_equal();
    assert_int_equal(it.received_kib(2), it.nodes[0]->device_size(0) / 2);
}

void through_a_node_without_a_disk_the_lost_one_learns_that_it_is_outdated(void**) {
    mesh_story it(mixed(2, 1));
    it.between(0, 1).faults.cut = true;
    assert_true(it.write(0) == fate::done);
    assert_true(it.nodes[1]->state().disk == state::disk::outdated);
    it.kill(0);
    assert_false(it.promote(1).ok);
}

void the_last_node_goes_on_when_the_others_have_left_in_order(void**) {
    mesh_story it(mixed());
    leave(it, 1);
    leave(it, 2);
    assert_true(it.write(0) == fate::done);
    it.connect(1, 2);
    it.connect(2, 1);
    it.calm_down();
    assert_false(it.promote(1).ok || it.promote(2).ok);
}

void a_primary_that_was_replaced_stands_alone(void**) {
    mesh_story it(mixed());
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    assert_true(it.promote(1).ok && it.write(1) == fate::done);
    it.cut_off(0, false);
    it.calm_down();
    assert_true(it.peer(0, 1).state_of(0).connection == state::connection::standalone);
    it.demote(0);
    it.adjust(0);
    it.calm_down();
    it.all_equal();
}

void what_is_not_possible_is_refused_by_name(void**) {
    mesh_story it(mixed(3, 1));
    assert_true(says(resize(it), "a resize is not possible in a mesh with DRBD 9"));
    assert_true(says(it.await([&](const auto& done) { it.engine(0).invalidate(0, done); }),
                     "invalidate at the Primary"));
    it.demote(0);
    assert_true(says(it.promote(3), "a Primary without a disk"));
    leave(it, 2);
    it.settings.distant_protocol = options::protocol::a;
    assert_true(says(it.connect(2, 0), "protocol A or B"));
}

void the_disks_remember_the_language_until_all_are_lockstep_and_at_rest(void**) {
    for (const bool is_at_rest : {false, true}) {
        mesh_story it(mixed());
        it.settings.is_mixed = false;
        assert_true(it.write(0) == fate::done);
        if (is_at_rest) {
            it.demote(0);
        }
        it.calm_down();
        for (const auto& each : it.nodes) {
            each->crash(true);
        }
        for (unsigned id = 0; id < it.size(); ++id) {
            it.adjust(id);
        }
        it.calm_down();
        it.all_equal();
        assert_true(!is_at_rest ||
                    it.received_kib(0) + it.received_kib(1) + it.received_kib(2) == 0);
        assert_true(it.promote(0).ok);
        it.calm_down();
        assert_true(resize(it).ok == is_at_rest);
    }
}

void a_plain_mesh_takes_up_the_language_when_it_has_no_primary(void**) {
    mesh_story it;
    it.kill(2);
    mark_as_mixed(it.nodes[2]->metadata_at(0));
    it.adjust(2);
    it.calm_down();
    assert_true(it.peer(0, 2).state_of(0).connection == state::connection::standalone);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.adjust(0);
    it.adjust(1);
    it.calm_down();
    it.all_equal();
    assert_true(says(resize(it), "DRBD 9"));
}

void a_secondary_keeps_its_marks_for_one_that_has_not_noticed_the_loss_of_the_primary(void**) {
    mesh_settings given = mixed();
    given.each.resource.quorum = options::node_count::all; // so that no generation tells of it
    given.each.net.ping_int_s = 10;
    given.each.net.timeout_ds = 60;
    mesh_story it(given);
    assert_true(it.write(0) == fate::done);
    it.between(0, 2).faults.cut = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8);
    it.peer(0, 2).check_peer([](const replica::outcome&) {});
    it.run_for(replica::seconds(3));
    it.kill(0);
    it.run_for(replica::seconds(20));
    it.all_equal();
}

void a_disk_that_has_crashed_is_synced_from_one_that_has_not(void**) {
    for (const unsigned survivor : {1U, 2U}) {
        mesh_story it(mixed());
        const auto before = it.received_kib(survivor);
        it.submit(0, 0, mesh_world::operation::write, 0, 8);
        it.run_for(replica::milliseconds(20));
        it.nodes[3 - survivor]->crash(false);
        it.kill(0);
        it.adjust(3 - survivor);
        it.all_equal();
        assert_int_equal(it.received_kib(survivor) - before, 4);
    }
}

void disks_that_differ_are_synced_also_where_the_language_cannot_be_taken_up(void**) {
    mesh_story it(mixed());
    assert_true(it.write(0) == fate::done);
    it.cut_off(2, true);
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    it.run_for(replica::milliseconds(100));
    it.kill(0);
    it.cut_off(2, false);
    it.settings.distant_protocol = options::protocol::a;
    for (const unsigned id : {1U, 2U}) {
        it.nodes[id]->crash(true);
        it.nodes[id]->start();
        assert_true(it.nodes[id]->add_peer(3 - id, it.between(1, 2)).ok);
        assert_true(it.connect(id, 3 - id).ok);
    }
    it.adjust(1);
    it.adjust(2);
    it.all_equal();
}

void a_verify_finds_a_difference(void**) {
    mesh_settings given;
    given.is_mixed = true;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    it.spoil_block_and_verify();
    assert_int_equal(it.marked_kib(0, 2), 4);
}

void who_leaves_while_the_disk_of_the_primary_fails_is_not_outdated(void**) {
    for (unsigned moment = 0; moment < 40; ++moment) {
        mesh_story it(mixed());
        it.nodes[0]->data_disk(0).faults.dead = true; // the next generation finds that out
        it.nodes[1]->crash(true);
        it.run_for(moment * replica::milliseconds(1) / 8);
        it.disconnect(2, 0);
        it.calm_down();
        it.demote(0);
        it.nodes[0]->data_disk(0).faults = {};
        it.adjust_all();
        it.all_equal();
    }
}

void a_primary_without_a_disk_gives_its_generation_to_the_others(void**) {
    mesh_story it(mixed());
    const auto before = it.generation(1);
    assert_done(it.detach(0));
    assert_true(it.write(0) == fate::done);
    assert_int_not_equal(it.generation(1), before);
    assert_int_equal(it.generation(1), it.generation(2));
}

void hosts_that_have_left_count_again_after_a_demotion(void**) {
    mesh_story it(mixed());
    assert_done(it.disconnect(1, 0));
    assert_done(it.disconnect(2, 0));
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    assert_int_equal(it.promote(0).code, state::verdict::no_quorum);
}

void a_survivor_is_consistent_until_it_has_heard_the_other(void**) {
    mesh_story it(mixed());
    it.between(1, 2).faults.cut = true;
    it.nodes[0]->crash(true);
    it.run_for(replica::milliseconds(200));
    assert_int_equal(it.disk_of(1), state::disk::consistent);
    it.between(1, 2).faults.cut = false;
    it.all_equal();
}

void a_disk_remembers_its_crash_until_it_is_synced(void**) {
    for (const unsigned crashed : {0U, 1U}) {
        mesh_story it(mixed());
        it.demote(0);
        assert_done(it.promote(crashed));
        assert_true(it.write(crashed) == fate::done);
        it.kill(crashed);
        it.cut_off(crashed, true);
        it.adjust(crashed);
        it.calm_down();
        assert_done(it.detach(crashed));
        it.adjust(crashed);
        it.cut_off(crashed, false);
        it.all_equal();
        assert_true(it.received_kib(crashed) > 0);
    }
}

void protocol_a_keeps_a_mesh_from_taking_up_the_language(void**) {
    mesh_settings given = hosts(3);
    given.distant_protocol = options::protocol::a;
    mesh_story it(given);
    it.demote(0);
    it.kill(1);
    const auto told = it.watch_log(0, "protocol A or B");
    it.settings.is_mixed = true;
    it.adjust(1);
    it.calm_down();
    assert_true(*told > 0);
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
}

void a_promotion_that_waits_does_not_keep_a_disk_from_its_language(void**) {
    mesh_story it(mixed());
    for (const unsigned id : {0U, 1U, 2U}) {
        it.kill(id);
    }
    it.nodes[0]->start();
    for (const unsigned other : {1U, 2U}) {
        assert_done(it.nodes[0]->add_peer(other, it.between(0, other)));
    }
    it.nodes[0]->attach(0, [](const auto&) {});
    assert_done(it.promote(0, true));
    it.adjust_all();
    it.all_equal();
}

void the_vote_of_a_primary_that_has_died_since_outdates_no_survivor(void**) {
    for (unsigned moment = 0; moment < 100; ++moment) {
        mesh_story it(mixed(4));
        const auto outdated = it.watch_log(2, "disk( Consistent -> Outdated )");
        it.between(1, 2).faults.delay_max = replica::milliseconds(4);
        it.between(1, 2).break_connection(); // their reconnect is a transaction of all nodes
        const auto greeted = it.watch_log(1, "Handshake successful");
        while (*greeted == 0) {
            it.run_for(replica::milliseconds(1) / 10);
        }
        it.run_for(moment * replica::milliseconds(1) / 5);
        it.kill(0);
        assert_int_equal(*outdated, 0);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_survivor_that_is_ahead_gives_the_last_write_to_the_other),
        cmocka_unit_test(a_node_that_was_away_gets_what_it_lacks_once),
        cmocka_unit_test(a_disk_that_was_restored_from_a_copy_gets_everything),
        cmocka_unit_test(through_a_node_without_a_disk_the_lost_one_learns_that_it_is_outdated),
        cmocka_unit_test(the_last_node_goes_on_when_the_others_have_left_in_order),
        cmocka_unit_test(a_primary_that_was_replaced_stands_alone),
        cmocka_unit_test(what_is_not_possible_is_refused_by_name),
        cmocka_unit_test(the_disks_remember_the_language_until_all_are_lockstep_and_at_rest),
        cmocka_unit_test(a_plain_mesh_takes_up_the_language_when_it_has_no_primary),
        cmocka_unit_test(
            a_secondary_keeps_its_marks_for_one_that_has_not_noticed_the_loss_of_the_primary),
        cmocka_unit_test(a_disk_that_has_crashed_is_synced_from_one_that_has_not),
        cmocka_unit_test(disks_that_differ_are_synced_also_where_the_language_cannot_be_taken_up),
        cmocka_unit_test(a_verify_finds_a_difference),
        cmocka_unit_test(who_leaves_while_the_disk_of_the_primary_fails_is_not_outdated),
        cmocka_unit_test(a_primary_without_a_disk_gives_its_generation_to_the_others),
        cmocka_unit_test(hosts_that_have_left_count_again_after_a_demotion),
        cmocka_unit_test(a_survivor_is_consistent_until_it_has_heard_the_other),
        cmocka_unit_test(a_disk_remembers_its_crash_until_it_is_synced),
        cmocka_unit_test(protocol_a_keeps_a_mesh_from_taking_up_the_language),
        cmocka_unit_test(a_promotion_that_waits_does_not_keep_a_disk_from_its_language),
        cmocka_unit_test(the_vote_of_a_primary_that_has_died_since_outdates_no_survivor),
    };
    return cmocka_run_group_tests_name("simulation_mesh_mixed", tests, nullptr, nullptr);
}

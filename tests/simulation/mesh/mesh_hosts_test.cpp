// Hosts that come to a mesh, that leave it, and that do not fit.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using options::node_count;
using state::connection;
using state::verdict;

namespace {

replica::outcome forget(mesh_story& it, unsigned id, unsigned other) {
    assert_done(it.disconnect(id, other));
    it.peer(id, other).remove();
    return it.await([&](const auto& done) { it.engine(id).forget_peer(other, done); });
}

void begin_as_pair(mesh_story& it) {
    it.adjust(0, 2);
    it.adjust(1, 2);
    it.calm_down();
    assert_done(it.promote(0, true));
    assert_true(it.write(0) == fate::done);
    it.all_equal();
    assert_false(it.nodes[0]->status().is_mesh);
}

void a_pair_becomes_a_mesh_below_its_primary(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    const auto before = it.received_kib(1);
    it.adjust(0);
    assert_true(it.write(0, 1) == fate::done);
    it.adjust_all();
    it.all_equal();
    assert_true(it.received_kib(1) <= before + 8);
    assert_int_equal(it.received_kib(2), it.nodes[0]->device_size(0) / 2);
}

void a_pair_becomes_a_mesh_while_its_io_is_suspended(void**) {
    for (const bool peer_comes_first : {true, false}) {
        mesh_story it(hosts(3, 0, node_count::off), {});
        begin_as_pair(it);
        const auto before = it.received_kib(1);
        assert_done(it.await([&](const auto& done) { it.engine(0).suspend_io(done); }));
        it.adjust(0);
        assert_true(it.nodes[0]->status().is_mesh);
        peer_comes_first ? it.adjust(1) : it.kill(1);
        it.calm_down();
        assert_true(it.nodes[0]->status().suspended_user);
        assert_done(it.await([&](const auto& done) { it.engine(0).resume_io(done); }));
        assert_true(it.write(0, 1) == fate::done);
        it.adjust_all();
        it.all_equal();
        assert_true(!peer_comes_first || it.received_kib(1) <= before + 4);
    }
}

void a_primary_that_lives_on_its_peer_stays_in_its_pair(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    assert_done(it.detach(0));
    it.calm_down();
    assert_true(says(it.engine(0).add_peer(2), "depends on its peer"));
    assert_true(it.write(0) == fate::done);
}

void a_host_that_is_forgotten_has_no_vote_and_gets_everything_if_it_returns(void**) {
    mesh_story it(hosts(4));
    it.kill(3);
    for (unsigned id = 0; id < 3; ++id) {
        assert_done(forget(it, id, 3));
    }
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.kill(0);
    it.adjust(0, 3);
    it.calm_down();
    assert_done(it.promote(0));
    assert_true(it.write(0, 1) == fate::done);
    it.adjust(2, 3); // or node 3 may first sync from this stale disk
    it.all_equal();
    it.adjust_all();
    it.all_equal();
    assert_int_equal(it.received_kib(3), it.nodes[0]->device_size(0) / 2);
}

void a_host_for_which_the_metadata_have_no_room_is_refused(void**) {
    mesh_settings given = hosts(4);
    given.each.v09_bitmaps = 2;
    mesh_story it(given, {});
    it.adjust(0, 3);
    assert_done(it.nodes[0]->add_peer(3, it.between(0, 3)));
    assert_true(says(it.connect(0, 3), "Not enough free bitmap slots"));
    assert_done(it.detach(0));
    assert_true(says(it.await([&](const auto& done) { it.nodes[0]->attach(0, done); }),
                     "Not enough free bitmap slots"));
}

void hosts_leave_one_by_one_and_the_last_writes_on_also_after_a_restart(void**) {
    mesh_story it;
    for (const unsigned id : {2U, 1U}) {
        assert_done(it.disconnect(id, 0));
        assert_int_equal(it.disk_of(id), state::disk::outdated);
        it.kill(id);
        assert_true(it.write(0, id) == fate::done);
    }
    it.demote(0);
    it.kill(0);
    it.adjust(0);
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
    it.adjust_all();
    it.all_equal();
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    it.kill(0);
    it.adjust(0);
    assert_int_equal(it.promote(0).code, verdict::no_quorum);
}

void a_host_that_has_left_counts_again_when_a_good_disk_is_lost(void**) {
    mesh_story it(hosts(4));
    assert_done(it.disconnect(3, 0));
    assert_true(it.write(0) == fate::done);
    it.between(0, 2).faults.cut = true;
    assert_true(it.write(0) == fate::waits);
}

void a_disk_with_unrelated_data_is_left_as_it_is(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    it.cut_off(2, true);
    it.adjust_all();
    for (const unsigned id : {0U, 2U}) {
        assert_done(it.promote(id, true));
        it.calm_down();
    }
    it.demote(2);
    it.cut_off(2, false);
    it.calm_down();
    assert_int_equal(it.link(2, 0), connection::standalone);
    assert_int_equal(it.parted(2, 0), replica::parting::refused);
    assert_int_equal(it.received_kib(2), 0);
    assert_true(it.write(0) == fate::done);
}

void a_host_with_a_disk_that_is_configured_without_one_is_refused(void**) {
    mesh_story it(hosts(2, 1));
    assert_done(it.await([&](const auto& done) { it.nodes[2]->attach(0, done); }));
    it.calm_down();
    assert_int_equal(it.link(0, 2), connection::standalone);
    assert_true(it.write(0) == fate::done);
}

void two_primaries_part_also_if_one_has_no_disk(void**) {
    mesh_story it(hosts(2, 1, node_count::off));
    it.cut_off(0, true);
    it.calm_down();
    assert_done(it.promote(2));
    it.between(0, 2).faults.cut = false;
    it.calm_down();
    assert_int_equal(it.link(0, 2), connection::standalone);
}

void enlarge_blank_disk(mesh_story& it, unsigned id) {
    it.nodes[id]->grow_device(0, 2 * it.settings.each.device_sectors);
}

mesh_settings with_external_metadata() {
    mesh_settings made;
    made.each.external_metadata = true;
    return made;
}

void blank_disks_agree_on_the_smallest(void**) {
    mesh_story it(with_external_metadata(), {});
    enlarge_blank_disk(it, 0);
    it.adjust_all();
    assert_done(it.promote(0, true));
    it.all_equal();
    assert_int_equal(it.nodes[0]->device_size(0), it.settings.each.device_sectors);
}

void a_disk_that_is_too_small_for_the_data_is_refused(void**) {
    mesh_story it(with_external_metadata(), {});
    for (const unsigned id : {0U, 1U}) {
        enlarge_blank_disk(it, id);
        it.adjust(id);
    }
    it.calm_down();
    assert_done(it.promote(0, true));
    it.adjust_all();
    assert_int_equal(it.link(2, 0), connection::standalone);
    assert_int_equal(it.nodes[0]->device_size(0), 2 * it.settings.each.device_sectors);
    assert_true(it.write(0) == fate::done);
}

void a_host_without_a_disk_is_not_promoted_on_older_data_than_it_has_seen(void**) {
    mesh_story it(hosts(2, 1, node_count::off));
    it.kill(1);
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.adjust(2);
    it.calm_down();
    it.kill(0);
    it.adjust(1);
    it.calm_down();
    assert_int_equal(it.promote(2).code, verdict::no_up_to_date_disk);
}

void a_primary_that_would_fence_its_peer_stays_in_its_pair(void**) {
    mesh_settings given = hosts(3, 0, node_count::off);
    given.fencing = given.each.disk.fencing = options::fencing::resource_only;
    mesh_story it(given, {});
    begin_as_pair(it);
    assert_true(says(it.engine(0).add_peer(2), "would fence its peer"));
    it.demote(0);
    it.calm_down();
    assert_done(it.nodes[0]->add_peer(2, it.between(0, 2)));
}

void what_a_crashed_pair_differs_in_is_copied_when_it_comes_up_as_a_mesh(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    it.cut_off(0, true);
    it.submit(0, 0, mesh_world::operation::write, 8, 8, true);
    it.run_for(replica::milliseconds(100));
    it.nodes[0]->crash(false);
    it.kill(1);
    it.cut_off(0, false);
    it.adjust_all();
    it.all_equal();
}

void what_one_of_a_pair_wrote_alone_is_copied_when_it_comes_up_as_a_mesh(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    it.kill(1);
    assert_true(it.write(0, 1) == fate::done);
    it.demote(0);
    assert_done(it.detach(0));
    it.kill(0);
    it.adjust_all();
    it.all_equal();
}

void a_volume_is_removed_from_one_host_and_added_again(void**) {
    mesh_settings given;
    given.each.volumes = 2;
    mesh_story it(given);
    assert_done(it.await([&](const auto& done) { it.engine(2).detach(1, false, done); }));
    assert_done(it.await([&](const auto& done) { it.engine(2).remove_volume(1, done); }));
    it.calm_down();
    assert_int_equal(it.peer(0, 2).state_of(1).peer_disk, state::disk::unknown);
    it.submit(0, 1, mesh_world::operation::write, 0, 8, true);
    assert_true(it.write(0) == fate::done);
    assert_true(it.nodes[2]->add_volume(1));
    it.adjust(2);
    it.calm_down();
    it.all_equal();
}

void a_host_without_a_disk_takes_the_block_size_of_the_data(void**) {
    mesh_story it(hosts(2, 1), {});
    it.nodes[0]->settings().block_bytes = it.nodes[1]->settings().block_bytes = 4096;
    it.adjust_all();
    assert_done(it.promote(0, true));
    it.all_equal();
    assert_int_equal(it.nodes[2]->status().volumes[0].logical_block_bytes, 4096);
}

void a_primary_without_a_disk_does_not_go_on_with_disks_that_have_lost_their_caches(void**) {
    for (const bool is_flushed : {false, true}) {
        mesh_story it(hosts(2, 1));
        it.demote(0);
        assert_done(it.promote(2));
        it.calm_down();
        it.submit(2, 0, mesh_world::operation::write, 0, 8);
        assert_true(it.run_until([&] { return it.completed() == 1; }, replica::seconds(1)));
        if (is_flushed) {
            it.submit(2, 0, mesh_world::operation::flush, 0, 0);
            it.calm_down();
        }
        it.nodes[0]->crash(true);
        it.kill(1);
        it.adjust_all();
        assert_int_equal(it.nodes[2]->status().volumes[0].lacks_data, !is_flushed);
    }
}

void a_new_disk_that_is_larger_takes_the_size_of_the_data(void**) {
    for (const unsigned late : {0U, 2U}) {
        mesh_story it(with_external_metadata(), {});
        enlarge_blank_disk(it, late);
        it.adjust(1);
        it.adjust(2 - late);
        it.calm_down();
        assert_done(it.promote(1, true));
        assert_true(it.write(1) == fate::done);
        it.adjust(late);
        it.all_equal();
        assert_int_equal(it.nodes[late]->device_size(0), it.settings.each.device_sectors);
    }
}

void a_new_disk_takes_that_size_from_a_sync_target_too(void**) {
    mesh_settings given = with_external_metadata();
    given.each.resource.quorum = options::node_count::off;
    given.each.disk.c_plan_ahead_ds = 0;
    given.each.disk.resync_rate_kib = 40;
    mesh_story it(given, {});
    enlarge_blank_disk(it, 2);
    it.cut_off(2, true);
    it.adjust_all();
    assert_done(it.promote(0, true));
    it.between(1, 2).faults.cut = false;
    assert_true(
        it.run_until([&] { return it.nodes[2]->device_size(0) == given.each.device_sectors; },
                     replica::seconds(60)));
    assert_int_equal(it.disk_of(1), state::disk::inconsistent);
}

void metadata_of_v08_are_refused(void**) {
    mesh_settings given;
    given.each.v09_bitmaps = 0;
    mesh_story it(given, {});
    it.adjust(0);
    assert_true(says(it.await([&](const auto& done) { it.nodes[0]->attach(0, done); }),
                     "need metadata of v09"));
}

void a_pair_becomes_no_mesh_during_an_attach(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    assert_done(it.detach(1));
    it.nodes[1]->attach(0, [](const auto&) {});
    assert_true(says(it.engine(1).add_peer(2), "another command is under way"));
    it.all_equal();
}

void a_new_host_that_was_synced_by_the_older_one_of_a_pair_has_no_split_brain(void**) {
    mesh_story it(hosts(3, 0, node_count::off), {});
    begin_as_pair(it);
    it.cut_off(0, true);
    it.calm_down();
    assert_true(it.write(0, 1) == fate::done);
    it.adjust_all();
    assert_int_equal(it.disk_of(2), state::disk::up_to_date);
    it.cut_off(2, true);
    it.between(0, 1).faults.cut = false;
    it.run_for(replica::seconds(15));
    const auto before = it.received_kib(2);
    it.cut_off(2, false);
    it.all_equal();
    assert_true(it.received_kib(2) > before);
}

void a_host_that_gives_up_its_disk_for_good_loses_its_vote(void**) {
    mesh_story it(hosts(4));
    it.demote(0);
    it.kill(3);
    it.settings.disks = 3;
    it.settings.clients = 1;
    for (const unsigned id : {0U, 1U, 2U}) {
        it.kill(id);
    }
    it.adjust(0);
    it.adjust(1);
    it.calm_down();
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
}

void a_host_is_forgotten_on_disk_when_the_command_has_ended(void**) {
    mesh_story it(hosts(4));
    it.demote(0);
    it.kill(3);
    it.kill(2);
    assert_done(forget(it, 0, 3));
    assert_done(forget(it, 1, 3));
    it.nodes[1]->crash(true);
    it.adjust(1, 3);
    it.calm_down();
    assert_done(it.promote(1));
}

void a_frozen_primary_goes_on_when_a_lost_host_is_forgotten(void**) {
    mesh_story it(hosts(4));
    it.kill(3);
    it.kill(2);
    assert_true(it.write(0) == fate::waits);
    assert_done(forget(it, 0, 3));
    assert_true(it.write(0, 1) == fate::done);
}

void a_new_host_takes_the_bitmap_of_a_forgotten_one(void**) {
    mesh_settings given = hosts(4);
    given.each.v09_bitmaps = 2;
    mesh_story it(given, {});
    for (unsigned id = 0; id < 3; ++id) {
        it.adjust(id, 3);
    }
    it.calm_down();
    assert_done(it.promote(0, true));
    it.all_equal();
    it.demote(0);
    it.kill(2);
    assert_done(forget(it, 0, 2));
    assert_done(it.nodes[0]->add_peer(3, it.between(0, 3)));
    assert_done(it.connect(0, 3));
    it.calm_down();
    const auto all_kib = it.nodes[0]->device_size(0) / 2;
    assert_int_equal(it.marked_kib(0, 3), all_kib);
    it.kill(0);
    it.nodes[0]->start();
    for (const unsigned other : {1U, 3U}) {
        assert_done(it.nodes[0]->add_peer(other, it.between(0, other)));
    }
    assert_done(it.await([&](const auto& done) { it.nodes[0]->attach(0, done); }));
    assert_int_equal(it.marked_kib(0, 3), all_kib);
    assert_int_equal(it.marked_kib(0, 1), 0);
}

void what_a_verify_has_found_in_a_pair_is_copied_when_it_comes_up_as_a_mesh(void**) {
    mesh_settings given = hosts(3, 0, node_count::off);
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given, {});
    begin_as_pair(it);
    it.demote(0);
    it.nodes[1]->data_disk(0).write_now(8192, std::vector(4096, std::byte{1}));
    assert_done(it.await([&](const auto& done) { it.peer(0, 1).verify(0, 0, 256, done); }));
    it.calm_down();
    assert_int_equal(it.marked_kib(0, 1), 4);
    assert_done(it.disconnect(0, 1));
    it.calm_down();
    it.kill(0);
    it.kill(1);
    it.adjust(0);
    it.adjust(1);
    it.calm_down();
    assert_int_equal(it.received_kib(0) + it.received_kib(1), 4);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_becomes_a_mesh_below_its_primary),
        cmocka_unit_test(a_pair_becomes_a_mesh_while_its_io_is_suspended),
        cmocka_unit_test(a_primary_that_lives_on_its_peer_stays_in_its_pair),
        in_both_languages(a_host_that_is_forgotten_has_no_vote_and_gets_everything_if_it_returns),
        in_both_languages(a_host_for_which_the_metadata_have_no_room_is_refused),
        cmocka_unit_test(hosts_leave_one_by_one_and_the_last_writes_on_also_after_a_restart),
        in_both_languages(a_host_that_has_left_counts_again_when_a_good_disk_is_lost),
        in_both_languages(a_disk_with_unrelated_data_is_left_as_it_is),
        in_both_languages(a_host_with_a_disk_that_is_configured_without_one_is_refused),
        cmocka_unit_test(two_primaries_part_also_if_one_has_no_disk),
        in_both_languages(blank_disks_agree_on_the_smallest),
        in_both_languages(a_disk_that_is_too_small_for_the_data_is_refused),
        cmocka_unit_test(a_host_without_a_disk_is_not_promoted_on_older_data_than_it_has_seen),
        cmocka_unit_test(a_primary_that_would_fence_its_peer_stays_in_its_pair),
        cmocka_unit_test(what_a_crashed_pair_differs_in_is_copied_when_it_comes_up_as_a_mesh),
        cmocka_unit_test(what_one_of_a_pair_wrote_alone_is_copied_when_it_comes_up_as_a_mesh),
        in_both_languages(a_volume_is_removed_from_one_host_and_added_again),
        in_both_languages(a_host_without_a_disk_takes_the_block_size_of_the_data),
        cmocka_unit_test(
            a_primary_without_a_disk_does_not_go_on_with_disks_that_have_lost_their_caches),
        in_both_languages(a_new_disk_that_is_larger_takes_the_size_of_the_data),
        cmocka_unit_test(a_new_disk_takes_that_size_from_a_sync_target_too),
        cmocka_unit_test(metadata_of_v08_are_refused),
        cmocka_unit_test(a_pair_becomes_no_mesh_during_an_attach),
        cmocka_unit_test(a_new_host_that_was_synced_by_the_older_one_of_a_pair_has_no_split_brain),
        in_both_languages(a_host_that_gives_up_its_disk_for_good_loses_its_vote),
        in_both_languages(a_host_is_forgotten_on_disk_when_the_command_has_ended),
        in_both_languages(a_frozen_primary_goes_on_when_a_lost_host_is_forgotten),
        in_both_languages(a_new_host_takes_the_bitmap_of_a_forgotten_one),
        cmocka_unit_test(what_a_verify_has_found_in_a_pair_is_copied_when_it_comes_up_as_a_mesh),
    };
    return cmocka_run_group_tests_name("simulation_mesh_hosts", tests, nullptr, nullptr);
}

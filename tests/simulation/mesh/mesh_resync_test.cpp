// How a disk of a mesh catches up, and how much is copied for that.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

void the_last_write_of_a_lost_primary_reaches_all_survivors(void**) {
    mesh_story it;
    const auto before = it.received_kib(2);
    it.between(0, 2).faults.cut = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8);
    it.run_for(replica::milliseconds(100));
    it.kill(0);
    it.all_equal();
    assert_int_equal(it.received_kib(2) - before, 4);
}

void a_secondary_knows_what_another_has_missed(void**) {
    mesh_story it;
    it.cut_off(2, true);
    it.calm_down();
    const auto before = it.received_kib(2);
    assert_true(it.write(0, 3) == fate::done && it.write(0, 9) == fate::done);
    it.kill(0);
    it.cut_off(2, false);
    it.all_equal();
    assert_int_equal(it.received_kib(2) - before, 8);
}

void the_end_of_a_chain_is_outdated_until_the_primary_is_demoted(void**) {
    mesh_story it;
    it.between(0, 2).faults.cut = true;
    assert_true(it.write(0) == fate::done);
    assert_true(it.nodes[2]->state().disk == state::disk::outdated);
    assert_false(it.promote(2).ok);
    it.demote(0);
    it.calm_down();
    assert_true(it.nodes[2]->state().disk == state::disk::up_to_date);
    it.kill(0);
    it.all_equal();
}

void a_node_that_was_away_for_longer_than_the_history_gets_only_what_has_changed(void**) {
    for (const auto quorum : {options::node_count::majority, options::node_count::off}) {
        mesh_settings given;
        given.each.resource.quorum = quorum;
        mesh_story it(given);
        it.demote(0);
        it.calm_down();
        it.kill(2);
        for (unsigned turn = 0; turn < 40; ++turn) {
            assert_true(it.promote(turn % 2).ok);
            assert_true(it.write(turn % 2, turn) == fate::done);
            it.demote(turn % 2);
        }
        it.adjust(2);
        it.all_equal();
        assert_int_equal(it.received_kib(2), 40 * 4);
    }
}

void a_disk_that_was_restored_from_a_copy_gets_everything(void**) {
    mesh_story it;
    it.demote(0);
    it.calm_down();
    disk& device = it.nodes[2]->data_disk(0);
    std::vector<std::byte> copy(device.sectors() * sector_bytes);
    device.read_now(0, copy);
    assert_true(it.promote(0).ok && it.write(0) == fate::done);
    it.kill(2);
    device.write_now(0, copy);
    // An earlier release stored no checkpoints, so only the generation reveals the restore.
    write_checkpoints(it.nodes[2]->metadata_at(0), {});
    it.adjust(2);
    it.all_equal();
    assert_int_equal(it.received_kib(2), it.nodes[0]->device_size(0) / 2);
}

void invalidate_mends_what_a_verify_has_found_and_no_marks_stay(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.calm_down();
    it.nodes[2]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
    assert_true(it.await([&](const auto& done) { it.peer(1, 2).verify(0, 0, 256, done); }).ok);
    it.calm_down();
    assert_false(it.is_in_sync());
    assert_true(it.await([&](const auto& done) { it.engine(2).invalidate(0, done); }).ok);
    it.all_equal();
}

void a_new_disk_gets_everything(void**) {
    mesh_story it;
    assert_true(it.write(0) == fate::done);
    it.kill(2);
    it.nodes[2]->data_disk(0).replace();
    create_metadata(it.nodes[2]->metadata_at(0));
    it.adjust(2);
    it.all_equal();
    assert_int_equal(it.received_kib(2), it.nodes[0]->device_size(0) / 2);
}

void a_node_that_is_back_before_the_peer_ack_gets_the_write_that_it_has_missed(void**) {
    mesh_settings given;
    given.clients = 1;
    mesh_story it(given);
    it.demote(0);
    assert_true(it.promote(3).ok);
    it.all_equal();
    it.nodes[2]->data_disk(0).faults.hung = true; // holds the PEER_ACK up
    it.between(1, 3).faults.cut = true;
    it.submit(3, 0, mesh_world::operation::write, 0, 8, true);
    it.run_for(replica::milliseconds(20));
    it.between(1, 3).break_connection();
    it.between(1, 3).faults.cut = false;
    it.calm_down();
    it.kill(2);
    it.all_equal();
}

void both_ends_show_a_pause_until_it_is_lifted(void**) {
    mesh_story it;
    assert_done(it.await([&](const auto& done) { it.peer(0, 2).pause_sync(0, done); }));
    assert_done(it.invalidate(2));
    it.calm_down();
    assert_int_equal(it.link(2, 0), state::connection::paused_sync_t);
    assert_int_equal(it.link(0, 2), state::connection::paused_sync_s);
    assert_done(it.await([&](const auto& done) { it.peer(0, 2).resume_sync(0, done); }));
    it.all_equal();
}

void what_is_known_of_a_node_that_is_away_outlives_restarts(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    it.demote(0);
    it.calm_down();
    it.kill(2);
    for (unsigned turn = 0; turn < 40; ++turn) {
        assert_done(it.promote(0));
        assert_true(it.write(0, turn) == fate::done);
        it.demote(0);
    }
    it.calm_down();
    it.kill(0);
    it.kill(1);
    it.adjust_all();
    it.all_equal();
    assert_int_equal(it.received_kib(2), 40 * 4);
}

void what_a_verify_has_found_outlives_the_connection(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    it.spoil_block_and_verify();
    assert_int_equal(it.marked_kib(0, 2), 4);
    assert_done(it.disconnect(0, 2));
    it.adjust_all();
    it.all_equal();
}

void what_is_written_while_a_resync_begins_is_copied_too(void**) {
    for (const char* handler : {"before-resync-source", "before-resync-target"}) {
        mesh_story it;
        it.kill(2);
        assert_true(it.write(0) == fate::done);
        for (auto& each : it.nodes) {
            each->helper_answers[handler].delay = replica::seconds(2);
        }
        const auto begun = it.called(2, "before-resync-target");
        it.adjust(2);
        for (std::uint64_t block = 1; block < 30; ++block) {
            it.submit(0, 0, mesh_world::operation::write, block * 8, 8, true);
            it.run_for(replica::milliseconds(100));
        }
        it.all_equal();
        assert_int_equal(it.called(2, "before-resync-target"), begun + 1);
    }
}

void a_target_is_inconsistent_also_after_a_crash_and_both_ends_log_the_resync(void**) {
    mesh_settings given;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given);
    it.kill(2);
    it.between(1, 2).faults.cut = true;
    for (std::uint64_t block = 0; block < 64; ++block) {
        it.submit(0, 0, mesh_world::operation::write, block * 8, 8, true);
    }
    it.calm_down();
    const auto begun = it.watch_log(2, "Began resync as SyncTarget (will sync 256 KB");
    it.adjust(2);
    assert_true(it.run_until([&] { return it.received_kib(2) > 0; }, replica::seconds(5)));
    assert_int_equal(*begun, 1);
    it.kill(2);
    it.adjust(2);
    assert_int_equal(it.disk_of(2), state::disk::inconsistent);
    const auto at_source = it.watch_log(0, "Resync done");
    const auto at_target = it.watch_log(2, "Resync done");
    it.calm_down();
    assert_int_equal(*at_source, 1);
    assert_int_equal(*at_target, 1);
    it.cut_off(2, false);
    it.all_equal();
}

void a_target_takes_the_block_size_of_the_data(void**) {
    mesh_story it(hosts(3), {});
    it.nodes[0]->settings().block_bytes = 4096;
    it.adjust_all();
    assert_done(it.promote(0, true));
    it.all_equal();
    assert_int_equal(it.nodes[2]->status().volumes[0].logical_block_bytes, 4096);
}

void invalidate_during_a_resync_begins_it_anew(void**) {
    mesh_settings given;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given);
    assert_true(it.write(0) == fate::done);
    const auto before = it.received_kib(2);
    assert_done(it.invalidate(2));
    assert_true(
        it.run_until([&] { return it.received_kib(2) > before + 100; }, replica::seconds(5)));
    it.nodes[2]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
    assert_done(it.invalidate(2));
    it.calm_down();
    it.all_equal();
}

void a_difference_that_was_mended_keeps_no_later_marks(void**) {
    for (const unsigned invalidated : {1U, 2U}) {
        mesh_settings given;
        given.each.net.verify_alg = "crc32c";
        mesh_story it(given);
        it.demote(0);
        it.calm_down();
        it.nodes[invalidated]->data_disk(0).write_now(0, std::vector(4096, std::byte{1}));
        assert_done(it.await([&](const auto& done) { it.peer(1, 2).verify(0, 0, 256, done); }));
        it.calm_down();
        assert_done(it.invalidate(invalidated));
        it.all_equal();
        assert_done(it.promote(0));
        it.cut_off(2, true);
        assert_true(it.write(0) == fate::done);
        it.between(0, 2).faults.cut = false;
        it.calm_down();
        it.cut_off(2, false);
        it.all_equal();
    }
}

void a_difference_between_secondaries_stays_marked_when_they_connect_again(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    it.demote(0);
    it.calm_down();
    it.nodes[2]->data_disk(0).write_now(0, std::vector(4096, std::byte{1}));
    assert_done(it.await([&](const auto& done) { it.peer(1, 2).verify(0, 0, 256, done); }));
    it.calm_down();
    it.between(1, 2).break_connection();
    it.calm_down();
    assert_int_equal(it.marked_kib(1, 2), 4);
}

void a_target_is_good_only_when_it_has_the_writes_that_its_source_has_had(void**) {
    mesh_settings given = hosts(3, 1);
    given.each.disk.resync_rate_kib = 500;
    mesh_story it(given);
    it.demote(0);
    assert_done(it.promote(3));
    it.calm_down();
    assert_done(it.invalidate(2));
    it.run_for(replica::milliseconds(300));
    it.between(2, 3).faults.data_cut_from[1] = true;
    it.submit(3, 0, mesh_world::operation::write, 0, 8);
    it.submit(3, 0, mesh_world::operation::write, 800, 8);
    it.run_for(replica::seconds(3));
    assert_int_equal(it.marked_kib(2, 0), 0);
    assert_int_equal(it.disk_of(2), state::disk::inconsistent);
    it.between(2, 3).faults = {};
    it.all_equal();
}

void a_survivor_that_loses_its_source_is_not_overwritten_from_a_crashed_disk(void**) {
    for (const bool is_invalidated : {false, true}) {
        mesh_story it;
        it.between(0, 2).faults.cut = true;
        it.submit(0, 0, mesh_world::operation::write, 0, 8);
        it.run_for(replica::milliseconds(100));
        it.nodes[0]->crash(true);
        for (int ms = 0; ms < 5000 && it.link(2, 1) != state::connection::sync_target; ++ms) {
            it.run_for(replica::milliseconds(1));
        }
        assert_int_equal(it.disk_of(2), state::disk::inconsistent);
        if (is_invalidated) {
            assert_done(it.invalidate(2));
        }
        it.kill(1);
        assert_int_equal(it.disk_of(2),
                         is_invalidated ? state::disk::inconsistent : state::disk::outdated);
        it.between(0, 2).faults.cut = false;
        it.adjust(0);
        it.calm_down();
        assert_int_equal(it.disk_of(2), state::disk::up_to_date);
        assert_int_equal(it.received_kib(0) == 0, is_invalidated);
        it.adjust(1);
        it.all_equal();
    }
}

void a_difference_ends_when_both_disks_were_resynced_from_a_third(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.calm_down();
    it.nodes[2]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
    assert_done(it.await([&](const auto& done) { it.peer(1, 2).verify(0, 0, 256, done); }));
    it.calm_down();
    assert_done(it.promote(0));
    assert_done(it.disconnect(1, 2));
    for (const unsigned id : {1U, 2U}) {
        assert_int_not_equal(it.marked_kib(2, 1), 0);
        assert_done(it.disconnect(id, 0));
        assert_true(it.write(0, 5) == fate::done);
        it.between(1, 2).faults.cut = true;
        it.adjust_all();
    }
    it.between(1, 2).faults.cut = false;
    it.calm_down();
    it.all_equal();
}

void a_stale_disk_is_never_shown_as_up_to_date(void**) {
    mesh_story it;
    const auto attached = it.watch_log(0, "disk( Attaching -> UpToDate )");
    const auto met = it.watch_log(1, "pdsk( DUnknown -> UpToDate )");
    assert_done(it.detach(0));
    assert_true(it.write(0) == fate::done);
    it.adjust_all();
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.between(0, 2).faults.cut = true;
    it.adjust_all();
    assert_int_equal(*attached, 0);
    assert_int_equal(*met, 0);
    assert_int_equal(it.disk_of(2), state::disk::up_to_date);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_last_write_of_a_lost_primary_reaches_all_survivors),
        in_both_languages(a_secondary_knows_what_another_has_missed),
        in_both_languages(the_end_of_a_chain_is_outdated_until_the_primary_is_demoted),
        in_both_languages(
            a_node_that_was_away_for_longer_than_the_history_gets_only_what_has_changed),
        cmocka_unit_test(a_disk_that_was_restored_from_a_copy_gets_everything),
        in_both_languages(invalidate_mends_what_a_verify_has_found_and_no_marks_stay),
        in_both_languages(a_new_disk_gets_everything),

        cmocka_unit_test(a_node_that_is_back_before_the_peer_ack_gets_the_write_that_it_has_missed),
        in_both_languages(both_ends_show_a_pause_until_it_is_lifted),
        in_both_languages(what_is_known_of_a_node_that_is_away_outlives_restarts),
        in_both_languages(what_a_verify_has_found_outlives_the_connection),
        in_both_languages(what_is_written_while_a_resync_begins_is_copied_too),
        in_both_languages(a_target_is_inconsistent_also_after_a_crash_and_both_ends_log_the_resync),
        in_both_languages(a_target_takes_the_block_size_of_the_data),
        in_both_languages(invalidate_during_a_resync_begins_it_anew),
        in_both_languages(a_difference_that_was_mended_keeps_no_later_marks),
        cmocka_unit_test(a_difference_between_secondaries_stays_marked_when_they_connect_again),
        cmocka_unit_test(a_target_is_good_only_when_it_has_the_writes_that_its_source_has_had),
        cmocka_unit_test(a_survivor_that_loses_its_source_is_not_overwritten_from_a_crashed_disk),
        cmocka_unit_test(a_difference_ends_when_both_disks_were_resynced_from_a_third),
        cmocka_unit_test(a_stale_disk_is_never_shown_as_up_to_date),
    };
    return cmocka_run_group_tests_name("simulation_mesh_resync", tests, nullptr, nullptr);
}

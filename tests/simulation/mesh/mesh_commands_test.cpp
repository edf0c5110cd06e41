// What the commands of an administrator do to a mesh, and when they are refused.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using options::node_count;
using state::connection;
using state::verdict;

namespace {

void the_last_good_disk_is_not_given_up(void**) {
    mesh_story it(hosts(3, 0, node_count::off));
    assert_done(it.detach(0));
    assert_done(it.detach(2));
    assert_true(it.write(0) == fate::done);
    assert_int_equal(it.detach(1).code, verdict::no_up_to_date_disk);
    assert_int_equal(it.invalidate(1).code, verdict::no_up_to_date_disk);
    assert_int_equal(it.disconnect(1, 0).code, verdict::no_up_to_date_disk);
    assert_int_equal(it.disconnect(0, 1).code, verdict::no_up_to_date_disk);
    assert_int_equal(it.invalidate(2).code, replica::no_disk().code);
    assert_true(it.write(0) == fate::done);
    it.adjust_all();
    it.all_equal();
}

void a_primary_without_a_disk_does_not_leave_both_of_its_peers_at_once(void**) {
    mesh_story it(hosts(3, 0, node_count::off));
    assert_done(it.detach(0));
    it.calm_down();
    it.peer(0, 1).disconnect(false, [](const auto&) {});
    assert_int_equal(it.disconnect(0, 2).code, verdict::no_up_to_date_disk);
    assert_true(it.write(0) == fate::done);
}

void only_a_disk_that_is_apart_is_outdated_and_stays_so(void**) {
    mesh_story it;
    assert_int_equal(it.outdate(2).code, verdict::connected_outdates);
    it.demote(0);
    it.cut_off(2, true);
    it.calm_down();
    assert_done(it.outdate(2));
    it.kill(2);
    it.adjust(2);
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    assert_done(it.detach(2));
    assert_int_equal(it.outdate(2).code, verdict::is_diskless);
}

void an_outdated_disk_is_good_again_by_one_with_the_same_data(void**) {
    mesh_story it;
    it.demote(0);
    it.calm_down();
    it.kill(0);
    it.cut_off(2, true);
    it.calm_down();
    assert_done(it.outdate(2));
    it.cut_off(2, false);
    it.all_equal();
}

void disks_that_are_all_outdated_are_good_again_when_none_is_missing(void**) {
    mesh_story it;
    it.demote(0);
    it.calm_down();
    it.cut_off(0, true);
    it.cut_off(1, true);
    it.calm_down();
    for (unsigned id = 0; id < it.size(); ++id) {
        assert_done(it.outdate(id));
    }
    it.between(0, 1).faults.cut = false;
    it.calm_down();
    assert_int_equal(it.disk_of(0), state::disk::outdated);
    it.cut_off(2, false);
    it.all_equal();
}

void invalidate_fetches_everything_in_either_role(void**) {
    for (const unsigned id : {0U, 1U}) {
        mesh_story it;
        assert_true(it.write(0) == fate::done);
        it.nodes[id]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
        const auto before = it.received_kib(id);
        it.engine(id).invalidate(0, [](const auto&) {});
        it.submit(0, 0, mesh_world::operation::read, 0, 8);
        it.all_equal();
        const unsigned read_from_peer = id == 0 ? 4 : 0;
        assert_int_equal(it.received_kib(id) - before,
                         it.nodes[0]->device_size(0) / 2 + read_from_peer);
    }
}

void only_the_first_sync_is_skipped(void**) {
    for (const bool is_mixed : {false, true}) {
        mesh_settings given;
        given.is_mixed = is_mixed;
        mesh_story it(given, {});
        it.adjust_all();
        it.calm_down();
        assert_int_equal(
            it.await([&](const auto& done) { it.engine(0).new_current_uuid(0, false, done); }).code,
            151);
        assert_done(it.skip_first_sync(0));
        it.all_equal();
        assert_int_equal(it.received_kib(1) + it.received_kib(2), 0);
        assert_true(is_mixed || it.called(1, "before-resync-target") == 0);
        assert_true(says(it.skip_first_sync(0), "on a used disk"));
    }
}

void writes_wait_between_suspend_io_and_resume_io(void**) {
    mesh_story it;
    assert_done(it.await([&](const auto& done) { it.engine(0).suspend_io(done); }));
    assert_true(it.write(0) == fate::waits);
    assert_done(it.await([&](const auto& done) { it.engine(0).resume_io(done); }));
    it.all_equal();
    assert_int_equal(it.completed(), 1);
}

void a_primary_whose_device_is_open_or_frozen_stays_one(void**) {
    mesh_story it;
    const auto secondary = [&](unsigned id) {
        return it.await([&](const auto& done) { it.engine(id).secondary(done); });
    };
    it.nodes[0]->device_in_use = it.nodes[1]->device_in_use = true;
    assert_int_equal(secondary(0).code, verdict::device_in_use);
    assert_done(secondary(1));
    it.nodes[0]->device_in_use = false;
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    assert_true(secondary(0).remedy.find("secondary --force") != std::string::npos);
    it.cut_off(0, false);
    it.all_equal();
    assert_int_equal(it.completed(), 1);
}

void of_two_candidates_the_lower_node_id_wins_at_once(void**) {
    mesh_story it;
    it.demote(0);
    it.calm_down();
    it.engine(2).primary(false, [](const auto&) {});
    it.engine(1).primary(false, [](const auto&) {});
    it.run_for(replica::milliseconds(200));
    assert_true(it.is_primary(1));
    it.calm_down();
    assert_false(it.is_primary(2));
}

void a_candidate_does_not_wait_for_the_next_ping_to_a_dead_primary(void**) {
    mesh_settings given;
    given.each.net.ping_int_s = 120;
    mesh_story it(given);
    it.cut_off(0, true);
    assert_done(it.promote(1));
}

void a_candidate_hears_of_a_primary_that_it_does_not_reach(void**) {
    mesh_story it;
    it.between(0, 2).faults.cut = true;
    it.calm_down();
    assert_int_equal(it.promote(2, true).code, verdict::two_primaries);
}

void a_verify_says_what_it_lacks(void**) {
    const auto verify = [](mesh_story& it, unsigned id, unsigned other) {
        return it.await([&](const auto& done) { it.peer(id, other).verify(0, 0, 256, done); });
    };
    mesh_story plain;
    assert_int_equal(verify(plain, 0, 1).code, verdict::no_verify_algorithm);
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    assert_true(says(verify(it, 1, 2), "two Secondaries"));
    assert_done(it.detach(2));
    it.calm_down();
    assert_int_equal(verify(it, 0, 2).code, verdict::no_up_to_date_disk);
}

void a_verify_between_secondaries_ends_when_a_third_node_is_promoted(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    given.each.device_sectors = 16384;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given, {});
    it.adjust_all();
    assert_done(it.skip_first_sync(0));
    it.all_equal();
    assert_done(it.await([&](const auto& done) { it.peer(1, 2).verify(0, 0, 16000, done); }));
    it.calm_down();
    assert_int_equal(it.link(2, 1), connection::verify_t);
    assert_done(it.promote(0));
    it.all_equal();
}

void the_options_of_a_pair_are_refused_by_name(void**) {
    mesh_story it;
    assert_done(it.disconnect(1, 2));
    const auto connect = [&](auto change) {
        replica::connect_arguments given{it.settings.each.net, false, false, {}};
        change(given);
        return it.peer(1, 2).connect(given);
    };
    assert_true(says(connect([](auto& given) {
                         given.net.after_sb_0pri = options::after_split_brain::discard_local;
                     }),
                     "after-sb"));
    assert_true(
        says(connect([](auto& given) { given.net.rr_conflict = options::rr_conflict::violently; }),
             "rr-conflict"));
    it.adjust_all();
    it.all_equal();
}

void no_answer_is_owed_after_a_disconnect(void**) {
    mesh_story it;
    const auto unacked = [&it] {
        return it.nodes[2]->status().volumes[0].at[*it.engine(2).find_peer(0)].unacked;
    };
    it.nodes[2]->data_disk(0).faults.hung = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    it.run_for(replica::milliseconds(100));
    assert_int_equal(unacked(), 1);
    assert_done(it.await([&](const auto& done) { it.peer(2, 0).disconnect(true, done); }));
    assert_int_equal(unacked(), 0);
    it.nodes[2]->data_disk(0).unhang();
    it.adjust_all();
    it.all_equal();
}

void a_tentative_connect_names_the_resync_and_changes_nothing(void**) {
    mesh_story it;
    assert_done(it.disconnect(2, 0));
    assert_done(it.disconnect(2, 1));
    assert_true(it.write(0) == fate::done);
    const std::uint64_t generation = it.generation(2);
    for (const auto& [asker, other, words] :
         {std::tuple(2U, 0U, "would become SyncTarget, doing a bitmap-based"),
          std::tuple(0U, 2U, "would become SyncSource, doing a bitmap-based")}) {
        const auto verdicts = it.watch_log(asker, words);
        it.disconnect(asker, other);
        assert_done(it.peer(asker, other).connect({it.settings.each.net, false, true, {}}));
        it.connect(other, asker);
        it.calm_down();
        assert_int_equal(*verdicts, 1);
        assert_int_equal(it.link(asker, other), connection::standalone);
        assert_int_equal(it.generation(2), generation);
        assert_int_equal(it.marked_kib(0, 2), 4);
    }
    it.adjust_all();
    it.all_equal();
}

void a_disconnect_from_a_silent_peer_ends_after_timeout(void**) {
    mesh_settings given;
    given.each.net.ping_int_s = 120;
    mesh_story it(given);
    it.between(1, 2).faults.cut = true;
    const auto begun = it.events.now();
    assert_done(it.disconnect(1, 2));
    assert_true(it.events.now() - begun < replica::seconds(2));
    assert_int_equal(it.disconnect(1, 2).code, verdict::nothing_to_do);
}

void force_is_added_to_a_promotion_that_waits(void**) {
    mesh_story it(hosts(3), {});
    it.adjust_all();
    it.engine(0).primary(false, [](const auto&) {});
    assert_done(it.promote(0, true));
    it.all_equal();
    assert_int_equal(it.peer(1, 0).state_of(0).peer_role, state::role::primary);
}

void a_resync_waits_for_the_device_that_resync_after_names(void**) {
    mesh_settings given;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given);
    options::disk_options wanted = given.each.disk;
    wanted.resync_after = 7;
    assert_done(it.engine(2).change_disk_options(0, wanted));
    it.nodes[2]->busy_elsewhere.insert(7);
    assert_done(it.invalidate(2));
    it.calm_down();
    assert_int_equal(it.link(0, 2), connection::paused_sync_s);
    assert_true(it.nodes[0]->shown_busy.contains(0));
    it.nodes[2]->busy_elsewhere.clear();
    it.calm_down();
    it.all_equal();
    assert_true(it.nodes[0]->shown_busy.empty());
}

void a_verify_of_the_second_volume_ends_at_both_nodes(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    given.each.volumes = 2;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given);
    const auto verify = [&] {
        return it.await([&](const auto& done) { it.peer(0, 1).verify(1, 0, 800, done); });
    };
    const auto told = it.watch_log(1, "Online verify");
    assert_done(verify());
    it.run_for(replica::milliseconds(300));
    assert_int_equal(it.peer(1, 0).state_of(1).connection, connection::verify_t);
    assert_int_equal(verify().code, verdict::resync_running);
    it.all_equal();
    assert_int_equal(*told, 1);
    it.kill(1);
    assert_int_equal(verify().code, verdict::need_connection);
}

void a_primary_that_disconnects_its_peers_outdates_them_and_goes_on(void**) {
    mesh_story it;
    const auto lost = it.watch_log(1, "connection lost");
    const auto parted = it.watch_log(1, "-> TearDown");
    assert_done(it.disconnect(1, 2));
    const auto begun = it.events.now();
    for (const unsigned other : {1U, 2U}) {
        assert_done(it.disconnect(0, other));
        it.run_for(replica::milliseconds(50));
        assert_int_equal(it.disk_of(other), state::disk::outdated);
    }
    assert_true(it.events.now() - begun < replica::milliseconds(450));
    assert_true(it.write(0) == fate::done);
    assert_int_equal(*lost, 0);
    assert_int_equal(*parted, 1);
}

void hosts_that_leave_at_once_are_not_missed(void**) {
    mesh_story it(hosts(4));
    for (const unsigned id : {2U, 3U}) {
        it.peer(id, 0).disconnect(false, [](const auto&) {});
    }
    it.calm_down();
    assert_true(it.write(0) == fate::done);
}

void the_log_tells_of_roles_lost_connections_and_who_gets_the_writes(void**) {
    mesh_story it;
    const auto lost = it.watch_log(0, "connection lost: PingAck");
    const auto members = it.watch_log(0, "this node, node 1 in sync; none resyncing");
    const auto retried = it.watch_log(0, "Unconnected -> WFConnection");
    const auto demoted = it.watch_log(0, "role( Primary -> Secondary )");
    it.cut_off(2, true);
    it.calm_down();
    assert_int_equal(it.peer(2, 0).state_of(0).peer_role, state::role::unknown);
    it.demote(0);
    assert_int_equal(*lost, 1);
    assert_int_equal(*members, 1);
    assert_int_equal(*retried, 1);
    assert_int_equal(*demoted, 1);
}

void connect_is_refused_during_an_attach(void**) {
    mesh_story it;
    assert_done(it.disconnect(1, 2));
    assert_done(it.detach(1));
    it.nodes[1]->attach(0, [](const auto&) {});
    assert_true(says(it.connect(1, 2), "a disk is being attached"));
    it.calm_down();
    assert_done(it.connect(1, 2));
    it.all_equal();
}

void a_skipped_sync_clears_the_marks_at_once(void**) {
    mesh_story it(hosts(3), {});
    it.adjust_all();
    assert_done(it.skip_first_sync(0));
    assert_int_equal(it.marked_kib(0, 1), 0);
    assert_true(it.run_until([&] { return it.disk_of(1) == state::disk::up_to_date; },
                             replica::seconds(1)));
    assert_int_equal(it.marked_kib(1, 0), 0);
}

void a_pause_lasts_through_a_new_connection_and_a_lost_peer_has_none(void**) {
    for (const unsigned pauser : {0U, 2U}) {
        mesh_story it;
        const unsigned other = 2 - pauser;
        assert_done(
            it.await([&](const auto& done) { it.peer(pauser, other).pause_sync(0, done); }));
        it.calm_down();
        it.cut_off(2, true);
        assert_true(it.write(0) == fate::done);
        assert_false(it.peer(other, pauser).state_of(0).sync_paused_peer);
        const auto before = it.received_kib(2);
        it.cut_off(2, false);
        it.calm_down();
        assert_int_equal(it.link(2, 0), state::connection::paused_sync_t);
        assert_int_equal(it.received_kib(2), before);
    }
}

void the_host_hears_of_roles_and_gets_a_detached_disk_back(void**) {
    mesh_story it;
    assert_int_equal(it.nodes[0]->told_role, state::role::primary);
    it.demote(0);
    assert_int_equal(it.nodes[0]->told_role, state::role::secondary);
    const unsigned before = it.nodes[1]->disks_released;
    assert_done(it.detach(1));
    it.calm_down();
    assert_int_equal(it.nodes[1]->disks_released, before + 1);
    assert_int_equal(it.invalidate(1).code, 138);
}

void peers_with_other_digests_for_a_verify_do_not_connect(void**) {
    for (const unsigned odd : {0U, 2U}) {
        mesh_settings given;
        given.each.net.verify_alg = "crc32c";
        mesh_story it(given, {});
        it.nodes[odd]->settings().net.verify_alg = "sha1";
        const auto told = it.watch_log(1, "verify-alg");
        const auto told_there = it.watch_log(odd, "verify-alg");
        it.adjust_all();
        assert_true(*told + *told_there > 0);
        assert_true(it.link(1, odd) < state::connection::connected);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_last_good_disk_is_not_given_up),
        in_both_languages(a_primary_without_a_disk_does_not_leave_both_of_its_peers_at_once),
        in_both_languages(only_a_disk_that_is_apart_is_outdated_and_stays_so),
        in_both_languages(an_outdated_disk_is_good_again_by_one_with_the_same_data),
        cmocka_unit_test(disks_that_are_all_outdated_are_good_again_when_none_is_missing),
        cmocka_unit_test(invalidate_fetches_everything_in_either_role),
        cmocka_unit_test(only_the_first_sync_is_skipped),
        in_both_languages(writes_wait_between_suspend_io_and_resume_io),
        in_both_languages(a_primary_whose_device_is_open_or_frozen_stays_one),
        cmocka_unit_test(of_two_candidates_the_lower_node_id_wins_at_once),
        in_both_languages(a_candidate_does_not_wait_for_the_next_ping_to_a_dead_primary),
        in_both_languages(a_candidate_hears_of_a_primary_that_it_does_not_reach),
        in_both_languages(a_verify_says_what_it_lacks),
        in_both_languages(a_verify_between_secondaries_ends_when_a_third_node_is_promoted),
        cmocka_unit_test(the_options_of_a_pair_are_refused_by_name),
        cmocka_unit_test(no_answer_is_owed_after_a_disconnect),
        cmocka_unit_test(a_tentative_connect_names_the_resync_and_changes_nothing),
        in_both_languages(a_disconnect_from_a_silent_peer_ends_after_timeout),
        in_both_languages(force_is_added_to_a_promotion_that_waits),
        in_both_languages(a_resync_waits_for_the_device_that_resync_after_names),
        in_both_languages(a_verify_of_the_second_volume_ends_at_both_nodes),
        in_both_languages(a_primary_that_disconnects_its_peers_outdates_them_and_goes_on),
        in_both_languages(hosts_that_leave_at_once_are_not_missed),
        in_both_languages(the_log_tells_of_roles_lost_connections_and_who_gets_the_writes),
        in_both_languages(connect_is_refused_during_an_attach),
        in_both_languages(a_skipped_sync_clears_the_marks_at_once),
        in_both_languages(a_pause_lasts_through_a_new_connection_and_a_lost_peer_has_none),
        in_both_languages(the_host_hears_of_roles_and_gets_a_detached_disk_back),
        in_both_languages(peers_with_other_digests_for_a_verify_do_not_connect),
    };
    return cmocka_run_group_tests_name("simulation_mesh_commands", tests, nullptr, nullptr);
}

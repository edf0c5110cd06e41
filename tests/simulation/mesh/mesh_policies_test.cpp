// rr-conflict, after-sb, on-congestion and the commands that start a resync, in a mesh.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

using state::connection;

struct superseded_primary : mesh_story {
    explicit superseded_primary(const mesh_settings& given) : mesh_story(given) {
        cut_off(0, true);
        calm_down();
        assert_done(promote(1));
        assert_true(write(1) == fate::done);
        cut_off(0, false);
        calm_down();
    }
};

void retry_connect_rejoins_after_the_demotion_and_blocks_no_promotion(void**) {
    mesh_settings given;
    given.each.net.rr_conflict = options::rr_conflict::retry_connect;
    superseded_primary it(given);
    assert_int_equal(it.link(0, 1), connection::wf_connection);
    it.demote(1);
    assert_done(it.promote(2));
    it.demote(0);
    it.all_equal();
}

void call_pri_lost_calls_the_handler_for_each_peer(void**) {
    mesh_settings given;
    given.each.net.rr_conflict = options::rr_conflict::call_pri_lost;
    superseded_primary it(given);
    assert_int_equal(it.called(0, "pri-lost"), 2);
    assert_int_equal(it.link(0, 1), connection::standalone);
}

void consensus_discards_only_an_unchanged_secondary(void**) {
    for (const bool has_written : {false, true}) {
        mesh_settings given = hosts(3, 0, options::node_count::off);
        given.each.net.after_sb_0pri = options::after_split_brain::discard_zero_changes;
        given.each.net.after_sb_1pri = options::after_split_brain::consensus;
        mesh_story it(given);
        it.cut_off(2, true);
        assert_true(it.write(0) == fate::done);
        assert_done(it.promote(2));
        assert_true(!has_written || it.write(2, 1) == fate::done);
        it.demote(2);
        it.cut_off(2, false);
        it.calm_down();
        assert_int_equal(it.is_in_sync(), !has_written);
        assert_int_not_equal(it.called(2, "initial-split-brain"), 0);
    }
}

void call_pri_lost_after_sb_demotes_the_unchanged_primary_or_calls_the_handler(void**) {
    for (const bool is_open : {false, true}) {
        mesh_settings given = hosts(3, 0, options::node_count::off);
        given.each.net.after_sb_0pri = options::after_split_brain::discard_zero_changes;
        given.each.net.after_sb_2pri = options::after_split_brain::call_pri_lost;
        given.each.net.after_sb_1pri = options::after_split_brain::call_pri_lost;
        mesh_story it(given);
        it.cut_off(2, true);
        assert_true(it.write(0) == fate::done);
        assert_done(it.promote(2));
        it.nodes[2]->device_in_use = is_open;
        it.cut_off(2, false);
        it.calm_down();
        assert_int_equal(it.is_primary(2), is_open);
        assert_int_equal(it.is_in_sync(), !is_open);
        assert_int_equal(it.called(2, "pri-lost-after-sb") != 0, is_open);
        assert_true(it.is_primary(0));
    }
}

mesh_settings congested(options::on_congestion policy) {
    mesh_settings given;
    given.distant_protocol = options::protocol::a;
    given.distant_congestion = policy;
    given.each.net.congestion_fill_sectors = 32;
    given.each.net.ko_count = 0;
    return given;
}

// More than the engine has requests for.
bool writes_past_stalled_peer(mesh_story& it) {
    it.between(0, 2).faults.data_cut_from[0] = true;
    for (std::uint64_t each = 0; each < 400; ++each) {
        it.submit(0, 0, mesh_world::operation::write, each % 50 * 8, 8);
        if (!it.run_until([&it] { return it.nodes[0]->requests_open() == 0; },
                          replica::seconds(1))) {
            return false;
        }
    }
    return it.errors() == 0;
}

void a_primary_pulls_ahead_of_a_congested_peer_and_resyncs_it(void**) {
    mesh_story it(congested(options::on_congestion::pull_ahead));
    assert_true(writes_past_stalled_peer(it));
    assert_int_equal(it.nodes[0]->status().volumes[0].at.values[1].state.connection,
                     connection::ahead);
    it.between(0, 2).faults = {};
    it.all_equal();
}

void on_congestion_disconnect_drops_only_that_peer(void**) {
    mesh_story it(congested(options::on_congestion::disconnect));
    assert_true(writes_past_stalled_peer(it));
    assert_int_equal(it.link(0, 2), connection::standalone);
    assert_int_equal(it.link(0, 1), connection::connected);
}

void a_congested_peer_stays_while_the_quorum_needs_it(void**) {
    mesh_story it(congested(options::on_congestion::disconnect));
    it.kill(1);
    assert_false(writes_past_stalled_peer(it));
    it.between(0, 2).faults = {};
    it.all_equal();
}

void a_stalled_peer_shows_as_lag_on_both_sides(void**) {
    mesh_story it(congested(options::on_congestion::block));
    const auto seen_by = [&it](unsigned id, unsigned slot) {
        return it.nodes[id]->status().volumes[0].at.values[slot];
    };
    it.between(0, 2).faults.data_cut_from[0] = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8);
    it.run_for(replica::seconds(4));
    for (const auto& each : {seen_by(0, 1), seen_by(2, 0)}) {
        assert_int_equal(each.lag_bytes, 4096);
        assert_in_range(each.lag_ms, 2500, 4500);
    }
    it.between(0, 2).faults = {};
    it.all_equal();
    it.run_for(replica::seconds(2));
    assert_int_equal(seen_by(0, 1).lag_bytes + seen_by(2, 0).lag_bytes, 0);
}

void a_rollback_point_survives_a_crash_and_ends_with_the_resync(void**) {
    mesh_story it(congested(options::on_congestion::block));
    const auto target = [&it] { return it.nodes[2]->status().volumes[0]; };
    it.cut_off(2, true);
    it.calm_down();
    for (std::uint64_t block = 0; block < 40; ++block) {
        assert_true(it.write(0, block) == fate::done);
    }
    const std::uint64_t written = target().written_kib;
    it.cut_off(2, false);
    assert_true(it.run_until([&] { return target().written_kib > written; }, replica::seconds(60)));
    assert_true(target().rollback_id != 0);
    const std::uint64_t id = target().rollback_id;
    it.cut_off(2, true);
    it.kill(2);
    it.adjust(2);
    it.calm_down();
    assert_int_equal(target().rollback_id, id);
    it.cut_off(2, false);
    it.all_equal();
    assert_int_equal(target().rollback_id, 0);
    assert_true(it.nodes[2]->rollback_files.empty());
}

void only_a_host_with_the_data_of_the_distant_copy_may_lack_writes(void**) {
    for (const bool was_connected : {true, false}) {
        mesh_story it(congested(options::on_congestion::block));
        it.cut_off(1, !was_connected);
        it.calm_down();
        assert_true(it.write(0) == fate::done);
        it.kill(0);
        it.cut_off(1, false);
        it.calm_down();
        assert_int_equal(it.nodes[1]->status().volumes[0].may_lack_writes, !was_connected);
    }
}

void invalidate_remote_overwrites_the_peer_from_this_node(void**) {
    mesh_story it;
    assert_true(it.write(0) == fate::done);
    it.nodes[2]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
    const auto sent = [&] { return it.nodes[1]->status().volumes[0].at.values[1].sent_kib; };
    const auto before = sent();
    assert_done(it.await([&](const auto& done) { it.peer(1, 2).invalidate_remote(0, done); }));
    it.all_equal();
    assert_true(sent() > before);
}

void two_nodes_cannot_invalidate_each_other(void**) {
    mesh_story it(hosts(2));
    it.demote(0);
    it.calm_down();
    it.peer(0, 1).invalidate_remote(0, [](const auto&) {});
    assert_true(says(it.await([&](const auto& done) { it.peer(1, 0).invalidate_remote(0, done); }),
                     "has not invalidated"));
    it.all_equal();
}

void force_resync_starts_only_the_first_sync(void**) {
    mesh_story it({}, {});
    it.adjust_all();
    const auto force = [&](const auto& done) { it.engine(1).force_resync(0, done); };
    assert_done(it.await(force));
    it.all_equal();
    assert_int_not_equal(it.received_kib(0), 0);
    assert_true(says(it.await(force), "all Inconsistent"));
}

void new_current_uuid_on_the_primary_reaches_all_disks(void**) {
    mesh_story it;
    const std::uint64_t before = it.generation(0);
    assert_done(it.await([&](const auto& done) { it.engine(0).new_current_uuid(0, false, done); }));
    assert_int_not_equal(it.generation(0), before);
    it.all_equal();
    assert_int_equal(it.generation(2), it.generation(0));
}

void new_current_uuid_on_a_secondary_needs_no_copying(void**) {
    mesh_story it;
    const auto renew = [&](const auto& done) { it.engine(1).new_current_uuid(0, false, done); };
    assert_true(says(it.await(renew), "only a Primary"));
    it.demote(0);
    it.all_equal();
    const auto before = std::pair(it.generation(0), it.received_kib(0));
    assert_done(it.await(renew));
    it.all_equal();
    assert_int_not_equal(it.generation(0), before.first);
    assert_int_equal(it.received_kib(0), before.second);
}

void after_clear_bitmap_a_stale_or_diverged_disk_gets_a_full_sync(void**) {
    for (const bool has_diverged : {false, true}) {
        mesh_story it(hosts(3, 0, options::node_count::off));
        assert_true(says(it.skip_first_sync(0), "with a Primary"));
        it.kill(2);
        it.cut_off(1, true);
        assert_true(it.write(0, 5) == fate::done);
        it.demote(0);
        if (has_diverged) {
            assert_done(it.promote(1));
            it.demote(1);
        }
        assert_done(it.skip_first_sync(0));
        assert_int_equal(it.marked_kib(0, 1), 0);
        it.kill(0);
        it.adjust(0);
        assert_int_equal(it.marked_kib(0, 1), 0);
        // No bitmap has ever marked this block.
        it.nodes[1]->data_disk(0).write_now(100 << 12, std::vector(4096, std::byte{7}));
        it.cut_off(1, false);
        it.adjust(2);
        it.all_equal();
    }
}

void an_idle_primary_without_quorum_option_retries_until_it_is_demoted(void**) {
    mesh_settings given = hosts(3, 0, options::node_count::off);
    given.each.net.rr_conflict = options::rr_conflict::retry_connect;
    mesh_story it(given);
    it.cut_off(0, true);
    it.calm_down();
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
    it.cut_off(0, false);
    it.calm_down();
    it.demote(0);
    it.all_equal();
    assert_int_equal(it.called(0, "split-brain") + it.called(1, "split-brain"), 0);
}

void retry_connect_reconnects_after_a_forced_demotion(void**) {
    mesh_settings given;
    given.each.net.rr_conflict = options::rr_conflict::retry_connect;
    given.each.resource.on_suspended_primary_outdated =
        options::on_outdated_primary::force_secondary;
    mesh_story it(given);
    it.cut_off(0, true);
    it.calm_down();
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
    const auto parted = it.watch_log(0, "-> TearDown");
    it.cut_off(0, false);
    it.all_equal();
    assert_int_not_equal(*parted, 0);
    assert_int_equal(it.nodes[0]->state().role, state::role::secondary);
}

void a_larger_size_takes_effect_at_up_and_a_smaller_one_does_not(void**) {
    mesh_settings given;
    given.each.disk.size_sectors = 256;
    mesh_story it(given);
    const auto restart_with = [&it](std::uint64_t sectors) {
        assert_true(it.write(0) == fate::done);
        for (const auto& each : it.nodes) {
            each->crash(true);
            each->settings().disk.size_sectors = sectors;
        }
        it.adjust_all();
        assert_done(it.promote(0));
        it.all_equal();
    };
    restart_with(384);
    const auto warnings = it.watch_log(1, "the device stays at 192 KiB");
    restart_with(128);
    assert_int_equal(*warnings, 1);
    for (const auto& each : it.nodes) {
        assert_int_equal(each->device_size(0), 384);
    }
}

void invalidate_takes_the_named_source(void**) {
    for (const unsigned target : {0U, 1U, 2U}) {
        for (const unsigned source : {(target + 1) % 3, (target + 2) % 3}) {
            mesh_story it;
            const auto began = it.watch_log(source, "Began resync as SyncSource");
            const auto command = [&](const auto& done) {
                it.peer(target, source).invalidate_local(0, done);
            };
            assert_done(it.await(command));
            it.all_equal();
            assert_int_equal(*began, 1);
            assert_done(it.detach(source));
            it.calm_down();
            assert_false(it.await(command).ok);
            assert_int_equal(it.disk_of(target), state::disk::up_to_date);
        }
    }
}

void invalidate_remote_repairs_only_what_a_verify_has_marked(void**) {
    mesh_settings given;
    given.each.net.verify_alg = "crc32c";
    mesh_story it(given);
    it.spoil_block_and_verify();
    const auto began = it.watch_log(2, "will sync 4 KB");
    assert_done(
        it.await([&](const auto& done) { it.peer(0, 2).invalidate_remote(0, done, false); }));
    it.all_equal();
    assert_int_equal(*began, 1);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(invalidate_takes_the_named_source),
        cmocka_unit_test(invalidate_remote_repairs_only_what_a_verify_has_marked),
        cmocka_unit_test(retry_connect_rejoins_after_the_demotion_and_blocks_no_promotion),
        cmocka_unit_test(call_pri_lost_calls_the_handler_for_each_peer),
        cmocka_unit_test(consensus_discards_only_an_unchanged_secondary),
        cmocka_unit_test(call_pri_lost_after_sb_demotes_the_unchanged_primary_or_calls_the_handler),
        cmocka_unit_test(a_primary_pulls_ahead_of_a_congested_peer_and_resyncs_it),
        cmocka_unit_test(on_congestion_disconnect_drops_only_that_peer),
        cmocka_unit_test(a_congested_peer_stays_while_the_quorum_needs_it),
        cmocka_unit_test(a_stalled_peer_shows_as_lag_on_both_sides),
        cmocka_unit_test(a_rollback_point_survives_a_crash_and_ends_with_the_resync),
        cmocka_unit_test(only_a_host_with_the_data_of_the_distant_copy_may_lack_writes),
        cmocka_unit_test(invalidate_remote_overwrites_the_peer_from_this_node),
        cmocka_unit_test(two_nodes_cannot_invalidate_each_other),
        cmocka_unit_test(a_larger_size_takes_effect_at_up_and_a_smaller_one_does_not),
        cmocka_unit_test(force_resync_starts_only_the_first_sync),
        cmocka_unit_test(new_current_uuid_on_the_primary_reaches_all_disks),
        cmocka_unit_test(new_current_uuid_on_a_secondary_needs_no_copying),
        cmocka_unit_test(after_clear_bitmap_a_stale_or_diverged_disk_gets_a_full_sync),
        cmocka_unit_test(an_idle_primary_without_quorum_option_retries_until_it_is_demoted),
        cmocka_unit_test(retry_connect_reconnects_after_a_forced_demotion),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

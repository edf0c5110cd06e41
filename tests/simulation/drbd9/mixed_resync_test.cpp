// Resyncs in the language of DRBD 9.
#include "simulation/world/wiretap.hpp"

#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using state::connection;
using wire::command;

namespace {

// A full resync takes minutes.
mesh_settings large() {
    mesh_settings given = mixed();
    given.each.device_sectors = 1U << 18U;
    given.each.disk.resync_rate_kib = 250;
    return given;
}

struct large_story : mesh_story {
    large_story() : mesh_story(large(), unstarted{}) {
        adjust_all();
        assert_done(skip_first_sync(0));
        calm_down();
        assert_done(promote(0));
    }
};

void a_primary_that_returns_does_not_wait_for_a_resync_between_its_secondaries(void**) {
    for (const unsigned primary : {0U, 2U}) {
        large_story it;
        it.demote(0);
        assert_done(it.promote(primary));
        it.cut_off(primary, true);
        it.calm_down();
        assert_done(it.invalidate(1));
        assert_true(it.write(primary) == fate::waits);
        assert_true(it.link(1, 2 - primary) == connection::sync_target);
        it.cut_off(primary, false);
        assert_true(it.write(primary, 1) == fate::done);
        assert_true(it.link(1, primary) == connection::sync_target);
    }
}

void a_skipped_sync_is_skipped_between_the_two_others_as_well(void**) {
    mesh_story it(mixed(), mesh_story::unstarted{});
    it.adjust_all();
    assert_done(it.skip_first_sync(0));
    it.run_for(milliseconds(50));
    it.kill(0);
    it.all_equal();
    assert_int_equal(it.received_kib(1) + it.received_kib(2), 0);
}

// DRBD 9 does not remember the generation that it had before a resync.
void a_target_that_has_had_blocks_from_another_source_gets_no_full_sync(void**) {
    mesh_story it(mixed());
    wiretap tap(it, 0, 2);
    tap.pass_for_drbd();
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    tap.rewrite = [&tap](wiretap::packet& each) {
        if (each.head.code == command::rs_write_ack && tap.new_connections() == 1) {
            each.bytes.clear();
        } else if (each.head.code == command::uuids110 && each.from == 2) {
            auto said = each.as<wire::uuids110>();
            said.history_count = 0;
            said.records = 0;
            each.become(said);
        }
    };
    it.adjust(2);
    it.all_equal();
    assert_int_equal(tap.new_connections(), 2);
    assert_int_equal(it.received_kib(2), 8);
}

// DRBD 9 does that when a Primary comes, and takes no other source while that connection lasts.
void a_target_that_breaks_off_a_resync_loses_the_connection(void**) {
    large_story it;
    it.demote(0);
    it.cut_off(0, true);
    assert_done(it.invalidate(2));
    it.calm_down();
    assert_done(it.await([&](const auto& done) { it.peer(2, 1).pause_sync(0, done); }));
    it.calm_down();
    wiretap tap(it, 1, 2);
    state::volume_state said = it.peer(2, 1).state_of(0);
    said.connection = connection::connected;
    tap.say(command::uuids110, wire::uuids110{.current = it.generation(1), .nodes = 1});
    tap.say(command::state, wire::state_word{state::pack_numbered(said)});
    it.calm_down();
    assert_int_equal(tap.new_connections(), 1);
}

void survivors_are_made_equal_in_the_connection_that_they_have(void**) {
    for (const unsigned behind : {0U, 1U, 2U}) {
        mesh_story it(mixed());
        wiretap tap(it, 1, 2);
        for (unsigned round = 0; round < 2; ++round) {
            const unsigned before = tap.new_connections();
            if (behind != 0) {
                it.between(0, behind).faults.cut = true;
            }
            it.submit(0, 0, mesh_world::operation::write, 0, 8);
            it.run_for(milliseconds(100));
            it.kill(0);
            it.all_equal();
            assert_int_equal(tap.new_connections(), before);
            it.cut_off(0, false);
            it.adjust(0);
            it.all_equal();
            assert_done(it.promote(0));
            it.all_equal();
        }
    }
}

void a_full_sync_that_is_interrupted_goes_on_where_it_was(void**) {
    large_story it;
    it.kill(2);
    create_metadata(it.nodes[2]->metadata_at(0));
    it.adjust(2);
    it.run_for(replica::seconds(20));
    const auto left = it.marked_kib(0, 2);
    assert_true(left < it.nodes[0]->device_size(0) / 2 - 2000);
    it.between(0, 2).break_connection();
    it.calm_down();
    assert_true(it.marked_kib(0, 2) < left);
}

void a_promotion_takes_over_a_resync_between_the_two_others(void**) {
    large_story it;
    it.demote(0);
    it.between(0, 2).faults.cut = true;
    it.calm_down();
    assert_done(it.invalidate(2));
    it.calm_down();
    assert_int_equal(it.link(2, 1), connection::sync_target);
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
    assert_int_equal(it.link(2, 1), connection::wf_connection);
    it.cut_off(2, false);
    it.calm_down();
    assert_int_equal(it.link(2, 0), connection::sync_target);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_that_returns_does_not_wait_for_a_resync_between_its_secondaries),
        cmocka_unit_test(a_skipped_sync_is_skipped_between_the_two_others_as_well),
        cmocka_unit_test(a_target_that_has_had_blocks_from_another_source_gets_no_full_sync),
        cmocka_unit_test(a_target_that_breaks_off_a_resync_loses_the_connection),
        cmocka_unit_test(survivors_are_made_equal_in_the_connection_that_they_have),
        cmocka_unit_test(a_full_sync_that_is_interrupted_goes_on_where_it_was),
        cmocka_unit_test(a_promotion_takes_over_a_resync_between_the_two_others),
    };
    return cmocka_run_group_tests_name("simulation_mixed_resync", tests, nullptr, nullptr);
}

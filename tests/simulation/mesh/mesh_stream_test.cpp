// Writes that some nodes of a mesh have and others not yet: what is kept of them, and for how long.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

constexpr std::uint64_t extent = format::al_extent_sectors;
constexpr std::uint64_t extents = 5;

void begin_without_a_sync(mesh_story& it) {
    it.adjust_all();
    it.calm_down();
    assert_done(it.skip_first_sync(0));
    it.calm_down();
    assert_done(it.promote(0));
    it.all_equal();
}

// Node 2 is not waited for, so the log of node 1 moves on.
void a_secondary_marks_an_open_write_before_its_log_forgets_it(void**) {
    mesh_settings given;
    given.distant_protocol = options::protocol::a;
    given.each.device_sectors = (extents + 1) * extent;
    mesh_story it(given, {});
    it.nodes[1]->settings().log_slots_max = 2;
    begin_without_a_sync(it);
    it.between(0, 2).faults.data_cut_from = {true, true};
    for (std::uint64_t at = 0; at < extents; ++at) {
        it.submit(0, 0, mesh_world::operation::write, at * extent, 8, true);
        it.run_for(replica::milliseconds(50));
    }
    assert_int_equal(it.completed(), extents);
    assert_int_equal(it.marked_kib(1, 2), 3 * 4);
    it.nodes[1]->crash(false);
    it.kill(0);
    it.adjust(1);
    it.calm_down();
    it.all_equal();
}

void a_secondary_whose_peer_acks_are_held_up_takes_any_number_of_writes(void**) {
    for (const bool is_mixed : {false, true}) {
        mesh_settings given;
        given.is_mixed = is_mixed;
        given.each.net.ping_int_s = 120;
        given.each.net.timeout_ds = 600;
        mesh_story it(given, {});
        begin_without_a_sync(it);
        it.between(0, 1).faults.meta_cut_from[0] = true;
        constexpr std::uint64_t writes = 1000; // more than it keeps track of
        for (std::uint64_t done = 0; done < writes; done += 100) {
            for (std::uint64_t at = 0; at < 100; ++at) {
                it.submit(0, 0, mesh_world::operation::write, 8 * at, 1);
            }
            it.run_for(replica::milliseconds(100));
        }
        it.between(0, 1).faults = {};
        it.calm_down();
        assert_int_equal(it.completed(), writes);
        assert_int_equal(it.nodes[0]->status().volumes[0].written_kib, writes / 2);
        it.demote(0);
        it.calm_down();
        it.all_equal();
    }
}

void a_node_whose_metadata_hang_does_not_hold_the_others_up_for_ever(void**) {
    mesh_settings given = hosts(5);
    given.each.external_metadata = true;
    given.each.net.ping_int_s = 120;
    mesh_story it(given);
    it.nodes[3]->metadata_disk(0).faults.hung = true;
    it.kill(4);
    assert_true(it.write(0) == fate::done);
    it.nodes[3]->metadata_disk(0).unhang();
    it.all_equal();
}

void marks_that_were_cleared_do_not_come_back_with_a_restart(void**) {
    mesh_story it;
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.calm_down();
    assert_int_equal(it.marked_kib(1, 2), 4);
    it.adjust(2);
    it.all_equal();
    it.cut_off(2, true);
    for (const unsigned id : {0U, 1U}) {
        it.nodes[id]->crash(false);
    }
    for (const unsigned id : {0U, 1U}) {
        it.adjust(id);
        assert_int_equal(it.marked_kib(id, 2), 0);
    }
}

// The slots are held by writes that wait for the end of that resync.
void writes_that_wait_for_the_log_hold_up_no_resync(void**) {
    for (const bool is_mixed : {false, true}) {
        mesh_settings given;
        given.is_mixed = is_mixed;
        given.each.resource.quorum = options::node_count::majority;
        given.each.resource.quorum_minimum_redundancy = options::node_count::majority;
        given.each.device_sectors = (extents + 1) * extent;
        given.each.log_slots_max = 2;
        mesh_story it(given, {});
        begin_without_a_sync(it);
        const auto write_to_each_extent = [&] {
            for (std::uint64_t at = 0; at < extents; ++at) {
                it.submit(0, 0, mesh_world::operation::write, at * extent, 8, true);
            }
            it.calm_down();
        };
        it.kill(2);
        write_to_each_extent();
        it.nodes[1]->data_disk(0).faults.hung = true;
        write_to_each_extent();
        it.kill(1);
        assert_int_equal(it.completed(), extents);
        it.adjust(2);
        it.calm_down();
        it.all_equal();
        assert_int_equal(it.completed(), 2 * extents);
    }
}

void a_write_that_was_refused_stays_marked_though_the_disk_still_seems_good(void**) {
    mesh_story it;
    it.between(0, 2).faults.data_cut_from[1] = true;
    it.nodes[2]->data_disk(0).faults.dead = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    assert_true(it.run_until([&] { return it.completed() == 1; }, replica::seconds(1)));
    assert_int_equal(it.peer(0, 2).state_of(0).peer_disk,
                     every_mesh_is_mixed ? state::disk::up_to_date : state::disk::consistent);
    assert_int_equal(it.marked_kib(0, 2), 4);
    it.between(0, 2).faults = {};
    it.nodes[2]->data_disk(0).faults = {};
    it.calm_down();
    it.adjust(2);
    it.all_equal();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_secondary_marks_an_open_write_before_its_log_forgets_it),
        cmocka_unit_test(a_secondary_whose_peer_acks_are_held_up_takes_any_number_of_writes),
        in_both_languages(a_node_whose_metadata_hang_does_not_hold_the_others_up_for_ever),
        in_both_languages(marks_that_were_cleared_do_not_come_back_with_a_restart),
        cmocka_unit_test(writes_that_wait_for_the_log_hold_up_no_resync),
        in_both_languages(a_write_that_was_refused_stays_marked_though_the_disk_still_seems_good),
    };
    return cmocka_run_group_tests_name("simulation_mesh_stream", tests, nullptr, nullptr);
}

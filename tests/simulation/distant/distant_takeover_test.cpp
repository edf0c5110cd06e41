// What a takeover finds on a distant copy. takeover_checker also judges each event of these
// stories.
#include "simulation/world/checks.hpp"
#include "simulation/world/takeover.hpp"

#include "simulation/stories/mesh_story.hpp"

namespace lockstep::simulation {
namespace {

using replica::milliseconds;
using replica::seconds;
using state::copy_state;

mesh_settings two_sites(unsigned disks, volume_number volumes) {
    mesh_settings made =
        hosts(disks, 0, disks > 2 ? options::node_count::majority : options::node_count::off);
    made.distant_protocol = options::protocol::a;
    made.distant_congestion = options::on_congestion::pull_ahead;
    made.each.net.congestion_fill_sectors = 64;
    made.each.disk.resync_rate_kib = 300;
    made.each.volumes = volumes;
    return made;
}

struct sites : mesh_story {
    sites(unsigned disks, volume_number count) : mesh_story(two_sites(disks, count)) {}

    void wait(const std::function<bool()>& condition) {
        const bool is_reached = run_until(condition);
        assert_string_equal(failure().c_str(), "");
        assert_string_equal(is_reached ? "" : describe().c_str(), "");
    }
    void write_blocks(volume_number volume, std::uint64_t first, std::uint64_t count) {
        for (std::uint64_t block = first; block < first + count; ++block) {
            checker.write(0, volume, block);
            wait([this] { return quiet(); });
        }
    }
    // Only volume 0 falls behind.
    void burst() {
        between(0, far).faults.delay_max = milliseconds(100);
        write_blocks(0, 0, 60);
        between(0, far).faults.delay_max = milliseconds(1);
    }
    void wait_for_some_resync() {
        wait([this] { return disk_of(far) == state::disk::inconsistent; });
        const std::uint64_t written = nodes[far]->data_disk(0).counters.writes;
        wait([&] {
            return nodes[far]->data_disk(0).counters.writes > written &&
                   nodes[far]->rollback_files.contains(0) &&
                   !nodes[far]->rollback_files.at(0).blocks.empty();
        });
    }
    void lose_site() {
        for (unsigned id = 0; id < far; ++id) {
            nodes[id]->data_disk(0).write_back();
            nodes[id]->crash(true);
        }
        calm_down();
    }
    void take_over() {
        assert_true(checker.take_over());
        assert_string_equal(checker.broken_order(far, false).c_str(), "");
        calm_down();
        assert_true(nodes[far]->rollback_files.empty());
    }
    replica::peer_status seen_by(unsigned id, unsigned other) {
        return nodes[id]->status().peers[*find_peer(id, other)];
    }
    disk::image data_of(unsigned id) {
        disk::image all = nodes[id]->data_disk(0).snapshot();
        all.erase(all.lower_bound(60), all.end());
        return all;
    }

    unsigned far = size() - 1;
    takeover_checker checker{*this, far};
};

void a_resync_after_pull_ahead_can_be_rolled_back(void**) {
    for (const unsigned disks : {2U, 3U}) {
        sites it(disks, 1);
        it.burst();
        it.wait_for_some_resync();
        it.lose_site();
        assert_true(it.checker.copy() == copy_state::has_rollback);
        it.take_over();
    }
}

void all_volumes_return_to_one_moment(void**) {
    for (const unsigned disks : {2U, 3U}) {
        for (const bool has_begun_resync : {false, true}) {
            sites it(disks, 2);
            it.nodes[it.far]->helper_answers["before-resync-target"].hangs = !has_begun_resync;
            it.burst();
            it.write_blocks(1, 0, 3);
            has_begun_resync ? it.wait_for_some_resync() : it.run_for(seconds(2));
            it.lose_site();
            it.nodes[it.far]->crash(false);
            it.adjust(it.far);
            assert_true(it.checker.copy() == copy_state::has_rollback);
            it.take_over();
        }
    }
}

void the_sync_of_an_added_part_saves_nothing_and_can_be_rolled_back(void**) {
    for (const unsigned disks : {2U, 3U}) {
        sites it(disks, 1);
        it.write_blocks(0, 0, 4);
        it.calm_down();
        it.nodes[it.far]->rollback_blocks_max = 4;
        for (auto& each : it.nodes) {
            each->grow_device(0, 4096);
        }
        it.engine(0).resize(0, it.nodes[0]->properties_now(0), {}, it.tracked(0));
        const std::uint64_t before = it.received_kib(it.far);
        it.wait([&] { return it.received_kib(it.far) > before + 64; });
        assert_true(it.checker.copy() == copy_state::has_rollback);
        it.lose_site();
        assert_true(it.disk_of(it.far) == state::disk::inconsistent);
        it.take_over();
    }
}

void both_sites_know_that_a_resync_may_not_fit_and_since_when_it_does_not(void**) {
    for (const unsigned disks : {2U, 3U}) {
        sites it(disks, 2);
        it.nodes[it.far]->rollback_blocks_max = 30;
        it.burst();
        it.wait(
            [&] { return it.seen_by(0, it.far).peer_copy.state == copy_state::rollback_at_risk; });
        it.wait([&] { return it.seen_by(0, it.far).peer_copy.state == copy_state::undo_failed; });
        const state::copy_status unusable = it.seen_by(0, it.far).peer_copy;
        assert_int_equal(unusable.since, it.nodes[0]->unix_time());
        it.cut_off(it.far, true);
        it.calm_down();
        it.nodes[it.far]->crash(false);
        it.adjust(it.far);
        assert_true(it.nodes[it.far]->status().copy == unusable);
        assert_false(it.checker.take_over());
        it.cut_off(it.far, false);
        it.wait([&] { return it.seen_by(0, it.far).peer_copy.state == copy_state::consistent; });
        it.all_equal();
    }
}

void a_volume_that_was_detached_makes_the_copy_unusable_until_it_is_in_sync(void**) {
    sites it(3, 2);
    it.checker.excuse(copy_state::disk_was_missing);
    assert_done(it.detach(it.far));
    it.write_blocks(0, 0, 1);
    it.write_blocks(1, 0, 1);
    it.calm_down();
    it.cut_off(it.far, true);
    it.calm_down();
    it.adjust(it.far);
    assert_true(it.checker.copy() == copy_state::disk_was_missing);
    it.cut_off(it.far, false);
    it.wait([&] { return it.checker.copy() == copy_state::consistent; });
}

void the_lost_site_keeps_its_writes_until_it_discards_them(void**) {
    for (const unsigned disks : {2U, 3U}) {
        sites it(disks, 1);
        it.cut_off(it.far, true);
        it.write_blocks(0, 0, 4);
        it.lose_site();
        it.take_over();
        it.checker.is_paused = true;
        assert_true(it.write(it.far, 9) == fate::done);
        const disk::image last = it.data_of(0);
        for (auto& each : it.nodes) {
            each->settings().net.after_sb_1pri = options::after_split_brain::discard_secondary;
        }
        it.kill(it.far);
        it.adjust(it.far);
        assert_done(it.promote(it.far, true));
        it.cut_off(it.far, false);
        if (disks == 3) {
            it.nodes[1]->replace_disk(0); // it gets the new data, and could pass them on
            it.adjust(1);
            it.calm_down();
        }
        it.adjust_all();
        it.adjust_all();
        it.calm_down();
        assert_true(it.data_of(0) == last);
        assert_true(it.seen_by(it.far, 0).awaits_discard);
        assert_true(disks == 2 || it.disk_of(1) == state::disk::up_to_date);
        assert_done(it.disconnect(0, it.far));
        assert_done(it.connect(0, it.far, true));
        it.adjust_all();
        it.wait([&] { return it.is_in_sync(); });
        assert_true(it.data_of(0) != last);
        compare_good_disks(it);
        it.calm_down();
        assert_false(it.seen_by(it.far, 0).awaits_discard);
    }
}

} // namespace
} // namespace lockstep::simulation

int main() {
    using namespace lockstep::simulation;
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_resync_after_pull_ahead_can_be_rolled_back),
        cmocka_unit_test(all_volumes_return_to_one_moment),
        cmocka_unit_test(the_sync_of_an_added_part_saves_nothing_and_can_be_rolled_back),
        cmocka_unit_test(both_sites_know_that_a_resync_may_not_fit_and_since_when_it_does_not),
        cmocka_unit_test(a_volume_that_was_detached_makes_the_copy_unusable_until_it_is_in_sync),
        cmocka_unit_test(the_lost_site_keeps_its_writes_until_it_discards_them),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

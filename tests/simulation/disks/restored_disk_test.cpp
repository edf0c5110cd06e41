// Disks that are restored from a snapshot of the current generation, in a pair and in a mesh.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

constexpr std::uint64_t extent_blocks = 1024;

// The activity log must not cover the later writes, so each goes to an extent of its own.
struct restoring : mesh_story {
    static mesh_settings wide(unsigned disks) {
        mesh_settings given =
            hosts(disks, 0, disks == 2 ? options::node_count::off : options::node_count::majority);
        given.each.device_sectors = 5 * extent_blocks * 8;
        given.each.log_slots_max = 2;
        given.each.disk.rs_discard_granularity = 1U << 20U;
        return given;
    }

    explicit restoring(unsigned disks, std::uint64_t seed = 1)
        : mesh_story(wide(disks), unstarted{}, seed) {
        adjust_all();
        assert_done(skip_first_sync(0));
        calm_down();
        assert_done(promote(0));
        assert_true(write(0) == fate::done);
    }

    disk::image snapshot_then_write(unsigned id) {
        disk::image taken = nodes[id]->data_disk(0).snapshot();
        for (const std::uint64_t extent : {1, 2, 3, 4}) {
            assert_true(write(0, extent * extent_blocks) == fate::done);
        }
        return taken;
    }

    void power_off() {
        for (auto& each : nodes) {
            each->crash(false);
        }
    }
};

void a_restored_secondary_gets_a_full_resync_each_time(void**) {
    for (const unsigned disks : {2U, 3U}) {
        restoring it(disks);
        const auto warned = it.watch_log(1, "restored to an earlier state");
        const disk::image old = it.snapshot_then_write(1);
        for (const unsigned time : {1U, 2U}) {
            it.kill(1);
            it.nodes[1]->data_disk(0).restore(old);
            it.adjust(1);
            it.all_equal();
            assert_true(*warned >= time);
        }
        it.kill(1);
        const unsigned before = *warned;
        it.adjust(1);
        it.all_equal();
        assert_int_equal(*warned, before);
    }
}

void the_newest_disk_wins_after_a_power_failure(void**) {
    for (const unsigned disks : {2U, 3U}) {
        for (unsigned newest = 0; newest < disks; ++newest) {
            restoring it(disks, newest + 1);
            std::map<unsigned, disk::image> old;
            for (unsigned id = 0; id < disks; ++id) {
                old[id] = it.snapshot_then_write(id);
            }
            old[newest] = it.nodes[newest]->data_disk(0).snapshot();
            it.power_off();
            for (const auto& [id, image] : old) {
                it.nodes[id]->data_disk(0).restore(image);
            }
            it.adjust_all();
            it.all_equal();
        }
    }
}

void a_checkpoint_covers_the_last_moment_before_a_node_leaves(void**) {
    for (const unsigned disks : {2U, 3U}) {
        restoring it(disks);
        const disk::image old = it.nodes[1]->data_disk(0).snapshot();
        it.submit(0, 0, mesh_world::operation::write, extent_blocks * 8, 8, true);
        it.run_for(replica::milliseconds(100));
        it.await([&](const auto& done) { it.engine(1).checkpoint([done] { done({}); }); });
        it.kill(1);
        it.nodes[1]->data_disk(0).restore(old);
        it.adjust(1);
        it.all_equal();
    }
}

void a_restored_disk_of_a_pair_that_went_on_alone_is_a_split_brain(void**) {
    restoring it(2);
    const disk::image old = it.snapshot_then_write(1);
    it.demote(0);
    it.power_off();
    it.nodes[1]->data_disk(0).restore(old);
    it.adjust(1);
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
    it.adjust_all();
    assert_true(it.called(0, "split-brain") + it.called(1, "split-brain") > 0);
    assert_int_equal(it.received_kib(0), 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_secondary_gets_a_full_resync_each_time),
        cmocka_unit_test(the_newest_disk_wins_after_a_power_failure),
        cmocka_unit_test(a_checkpoint_covers_the_last_moment_before_a_node_leaves),
        cmocka_unit_test(a_restored_disk_of_a_pair_that_went_on_alone_is_a_split_brain),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

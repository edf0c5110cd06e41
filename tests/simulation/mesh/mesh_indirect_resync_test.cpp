// Node 2 reaches the Secondary 1, but not the Primary 0.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

constexpr std::uint64_t missed_blocks = 40;

struct chain : mesh_story {
    explicit chain(const mesh_settings& given = {}) : mesh_story(given) {
        cut_off(2, true);
        calm_down();
        for (std::uint64_t block = 0; block < missed_blocks; ++block) {
            submit(0, 0, operation::write, block * 8, 8, true);
        }
        calm_down();
    }

    void reach_secondary() { between(1, 2).faults.cut = false; }
    bool becomes(state::disk wanted) {
        return run_until([&] { return disk_of(2) == wanted; }, replica::seconds(60));
    }
    bool has_data_of_secondary() {
        const auto data = [this](unsigned id) {
            std::vector<std::byte> bytes(nodes[id]->device_size(0) * 512);
            nodes[id]->data_disk(0).read_now(0, bytes);
            return bytes;
        };
        return data(1) == data(2);
    }
};

mesh_settings slow_resync() {
    mesh_settings given;
    given.each.disk.c_plan_ahead_ds = 0;
    given.each.disk.resync_rate_kib = 250;
    return given;
}

void it_gets_a_consistent_copy_and_later_only_the_rest(void**) {
    chain it;
    it.reach_secondary();
    assert_true(it.becomes(state::disk::inconsistent) && it.becomes(state::disk::outdated));
    assert_true(it.has_data_of_secondary());
    assert_false(it.promote(2).ok);
    const auto before = it.received_kib(2);
    assert_true(it.write(0, 50) == fate::done);
    it.run_for(replica::seconds(60));
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    it.cut_off(2, false);
    it.all_equal();
    assert_int_equal(it.received_kib(2) - before, 4);
}

void writes_during_a_pass_are_copied_by_the_next(void**) {
    chain it(slow_resync());
    it.reach_secondary();
    assert_true(it.becomes(state::disk::inconsistent));
    for (std::uint64_t count = 0; count < 2000; ++count) {
        it.submit(0, 0, mesh_world::operation::write, count * 7 % missed_blocks * 8, 8, true);
        it.run_for(replica::milliseconds(3));
        assert_int_equal(it.disk_of(2), state::disk::inconsistent);
    }
    assert_true(it.becomes(state::disk::outdated));
    assert_true(it.has_data_of_secondary());
    it.kill(0);
    it.all_equal();
}

void its_copy_does_not_outrank_crashed_disks_with_later_writes(void**) {
    chain it;
    it.reach_secondary();
    assert_true(it.becomes(state::disk::inconsistent) && it.becomes(state::disk::outdated));
    assert_true(it.write(0, 3) == fate::done);
    it.nodes[0]->crash(false);
    it.nodes[1]->crash(false);
    it.cut_off(2, false);
    it.adjust_all();
    it.all_equal();
}

void a_node_that_only_loses_the_primary_keeps_its_consistent_data(void**) {
    mesh_story it;
    const unsigned before = it.called(2, "before-resync-target");
    it.between(0, 2).faults.cut = true;
    it.calm_down();
    assert_true(it.write(0) == fate::done);
    it.run_for(replica::seconds(60));
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    assert_int_equal(it.called(2, "before-resync-target"), before);
}

void the_primary_may_connect_during_a_pass(void**) {
    for (instant delay = 0; delay < replica::milliseconds(900);
         delay += replica::milliseconds(70)) {
        chain it(slow_resync());
        it.reach_secondary();
        assert_true(it.becomes(state::disk::inconsistent));
        it.run_for(delay);
        it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
        it.cut_off(2, false);
        it.all_equal();
    }
}

void a_new_disk_gets_one_full_sync(void**) {
    mesh_story it({}, {});
    it.cut_off(2, true);
    it.adjust_all();
    assert_done(it.promote(0, true));
    assert_true(it.write(0) == fate::done);
    it.between(1, 2).faults.cut = false;
    it.run_for(replica::seconds(60));
    const std::uint64_t whole_kib = it.nodes[0]->device_size(0) / 2;
    assert_int_equal(it.received_kib(2), whole_kib);
    it.cut_off(2, false);
    it.all_equal();
    assert_int_equal(it.received_kib(2), whole_kib);
}

// Without quorum, node 2 starts a generation when it loses its peers.
struct replaced_primary : mesh_story {
    replaced_primary(const mesh_settings& given, bool writes_alone) : mesh_story(given) {
        demote(0);
        assert_done(promote(2));
        calm_down();
        cut_off(2, true);
        calm_down();
        assert_true(!writes_alone || write(2, 7) == fate::done);
        demote(2);
        assert_done(promote(0));
        assert_true(write(0) == fate::done);
        between(1, 2).faults.cut = false;
    }
};

void an_idle_former_primary_gets_a_copy_and_meets_the_new_one_at_any_moment(void**) {
    for (const unsigned delay_ms : {0U, 1U, 2U, 5U, 20U, 200U, 30000U}) {
        replaced_primary it(hosts(3, 0, options::node_count::off), false);
        assert_true(it.run_until([&it] { return it.disk_of(2) == state::disk::inconsistent; },
                                 replica::seconds(60)));
        it.run_for(replica::milliseconds(delay_ms));
        assert_true(delay_ms < 30000 || it.disk_of(2) == state::disk::outdated);
        it.cut_off(2, false);
        it.all_equal();
        assert_int_equal(it.called(0, "initial-split-brain") + it.called(2, "initial-split-brain"),
                         0);
    }
}

void a_former_primary_keeps_what_it_wrote_alone(void**) {
    replaced_primary it(hosts(3, 0, options::node_count::off), true);
    it.run_for(replica::seconds(60));
    assert_int_equal(it.disk_of(2), state::disk::up_to_date);
    assert_int_equal(it.called(2, "split-brain"), 1);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_gets_a_consistent_copy_and_later_only_the_rest),
        cmocka_unit_test(writes_during_a_pass_are_copied_by_the_next),
        cmocka_unit_test(its_copy_does_not_outrank_crashed_disks_with_later_writes),
        cmocka_unit_test(a_node_that_only_loses_the_primary_keeps_its_consistent_data),
        cmocka_unit_test(the_primary_may_connect_during_a_pass),
        cmocka_unit_test(a_new_disk_gets_one_full_sync),
        cmocka_unit_test(an_idle_former_primary_gets_a_copy_and_meets_the_new_one_at_any_moment),
        cmocka_unit_test(a_former_primary_keeps_what_it_wrote_alone),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

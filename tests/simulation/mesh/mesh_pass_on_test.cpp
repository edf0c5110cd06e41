// on-io-error pass_on in a mesh.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

struct failing_disks : mesh_story {
    static mesh_settings passing_on(mesh_settings given) {
        given.each.disk.on_io_error = options::on_io_error::pass_on;
        given.each.resource.on_no_quorum = options::on_no_data::io_error;
        return given;
    }
    explicit failing_disks(const mesh_settings& given = {}) : mesh_story(passing_on(given)) {}

    void set_errors(unsigned id, bool of_reads, bool of_writes) {
        nodes[id]->data_disk(0).faults = {.read_error_permille = of_reads ? 1000U : 0,
                                          .write_error_permille = of_writes ? 1000U : 0,
                                          .spares_metadata = true};
    }
    bool reads(unsigned id) {
        const auto before = completed();
        submit(id, 0, operation::read, 0, 8);
        calm_down();
        assert_int_equal(nodes[id]->requests_open(), 0);
        return completed() > before;
    }
};

void a_failing_disk_stays_attached_and_is_repaired_when_it_works_again(void**) {
    for (const unsigned bad : {0U, 2U}) {
        failing_disks it;
        it.set_errors(bad, false, true);
        assert_true(it.write(0) == fate::done);
        assert_int_equal(it.disk_of(bad), state::disk::inconsistent);
        assert_true(it.reads(0));
        it.run_for(replica::seconds(60));
        assert_in_range(it.called(bad, "before-resync-target"), 5, 9);
        it.set_errors(bad, false, false);
        it.run_for(replica::seconds(70));
        it.all_equal();
    }
}

void an_unreadable_block_is_read_from_a_peer_and_rewritten(void**) {
    failing_disks it;
    assert_true(it.write(0) == fate::done);
    it.nodes[0]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
    it.set_errors(0, true, false);
    assert_true(it.reads(0));
    it.all_equal();
}

void the_errors_of_the_last_disk_reach_the_application(void**) {
    for (const unsigned primary : {0U, 1U}) {
        failing_disks it(hosts(1, 1));
        it.demote(0);
        assert_done(it.promote(primary));
        it.submit(primary, 0, mesh_world::operation::write, 8, 8);
        it.calm_down();
        it.set_errors(0, true, true);
        assert_false(it.reads(primary));
        assert_true(it.write(primary) == fate::failed);
        it.set_errors(0, false, false);
        assert_true(it.write(primary) == fate::done);
        assert_true(it.reads(primary));
    }
}

void a_write_that_all_disks_fail_leaves_one_of_them_usable(void**) {
    failing_disks it;
    for (unsigned id = 0; id < 3; ++id) {
        it.set_errors(id, false, true);
    }
    assert_true(it.write(0) == fate::failed);
    for (unsigned id = 0; id < 3; ++id) {
        it.set_errors(id, false, false);
    }
    it.run_for(replica::seconds(20));
    assert_true(it.write(0) == fate::done);
    it.all_equal();
}

void a_disk_that_waits_for_its_resync_has_no_vote(void**) {
    failing_disks it;
    it.set_errors(2, false, true);
    assert_true(it.write(0) == fate::done);
    it.kill(1);
    assert_false(it.nodes[0]->status().volumes[0].has_quorum);
}

void a_write_that_only_the_failing_primary_has_is_resynced_after_its_crash(void**) {
    failing_disks it;
    it.cut_off(0, true);
    it.submit(0, 0, mesh_world::operation::write, 80, 8, true);
    it.run_for(replica::milliseconds(50));
    it.set_errors(0, false, true);
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    it.run_for(replica::milliseconds(100));
    it.kill(0);
    it.set_errors(0, false, false);
    it.cut_off(0, false);
    it.adjust_all();
    it.all_equal();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_failing_disk_stays_attached_and_is_repaired_when_it_works_again),
        cmocka_unit_test(an_unreadable_block_is_read_from_a_peer_and_rewritten),
        cmocka_unit_test(the_errors_of_the_last_disk_reach_the_application),
        cmocka_unit_test(a_write_that_all_disks_fail_leaves_one_of_them_usable),
        cmocka_unit_test(a_disk_that_waits_for_its_resync_has_no_vote),
        cmocka_unit_test(a_write_that_only_the_failing_primary_has_is_resynced_after_its_crash),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

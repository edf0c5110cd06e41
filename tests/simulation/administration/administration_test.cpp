// Commands around snapshots and failed disks, in a pair and in a mesh.
#include "simulation/world/mesh_world.hpp"
#include "simulation/world/pair_world.hpp"

// Last: these make a macro of the name fail.
#include "simulation/stories/mesh_story.hpp"
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

// suspend-io on node 0, while a write waits for the disk of one node.
struct stalled_write : mesh_story {
    std::optional<replica::outcome> answer;

    stalled_write(const mesh_settings& given, unsigned stalled) : mesh_story(given) {
        assert_true(write(0) == fate::done);
        nodes[stalled]->data_disk(0).faults.hung = true;
        submit(0, 0, operation::write, 0, 8);
        run_for(replica::seconds(1));
        engine(0).suspend_io([this](const replica::outcome& end) { answer = end; });
        run_for(replica::seconds(1));
        assert_false(answer.has_value());
    }
    std::vector<std::byte> block_on(unsigned id) {
        std::vector<std::byte> block(4096);
        nodes[id]->data_disk(0).read_now(0, block);
        return block;
    }
};

void suspend_io_returns_when_all_disks_are_equal(void**) {
    for (mesh_settings given : {hosts(2, 0, options::node_count::off), hosts(3)}) {
        for (const auto protocol : {options::protocol::a, options::protocol::c}) {
            for (const unsigned stalled : {0U, given.disks - 1}) {
                given.distant_protocol = protocol;
                stalled_write it(given, stalled);
                it.nodes[stalled]->data_disk(0).unhang();
                assert_true(
                    it.run_until([&] { return it.answer.has_value(); }, replica::seconds(1)));
                assert_done(*it.answer);
                assert_true(it.block_on(0) == it.block_on(given.disks - 1));
            }
        }
    }
}

void suspend_io_names_a_local_disk_that_hangs(void**) {
    stalled_write it(hosts(3), 0);
    it.run_for(replica::seconds(60));
    assert_true(it.answer && says(*it.answer, "the local disk has not completed"));
    assert_true(it.nodes[0]->status().suspended_user);
}

void suspend_io_fails_if_io_is_resumed_first(void**) {
    stalled_write it(hosts(3), 2);
    assert_done(it.await([&](const auto& done) { it.engine(0).resume_io(done); }));
    assert_true(it.answer && says(*it.answer, "was resumed"));
}

void a_primary_attaches_its_disk_again_after_it_failed_as_sync_source(void**) {
    node_settings settings = story::small_pair();
    settings.node_id = 0;
    settings.v09_bitmaps = 1;
    settings.disk.on_io_error = options::on_io_error::detach;
    story it(settings);
    it.disconnect(it.a);
    it.write(it.a, 0, 0, 1024, true);
    it.wait_quiet();
    it.net.dialect = {122, 0x7f, false};
    it.break_reads(it.a);
    it.connect_both();
    it.wait([&] { return it.disk_of(it.a) == state::disk::diskless; }, "the source's disk fails");
    it.run_for(second);
    it.break_reads(it.a, false);
    it.expect(it.attach(it.a), "the only good disk is accepted");
    it.converge();
}

void there_is_no_split_brain_if_only_one_side_wrote(void**) {
    for (const unsigned disks : {2U, 3U}) {
        for (const unsigned writer : {0U, 1U}) {
            mesh_story it(hosts(disks, 0, options::node_count::off));
            it.cut_off(0, true);
            it.calm_down();
            assert_done(it.promote(1));
            assert_true(it.write(writer) == fate::done);
            it.demote(1 - writer);
            it.cut_off(0, false);
            it.all_equal();
            assert_int_equal(
                it.called(0, "initial-split-brain") + it.called(1, "initial-split-brain"), 0);
        }
    }
}

// Node 0 is isolated as Primary, or is promoted while isolated, and then loses power.
void a_crash_is_a_split_brain_only_after_a_write(void**) {
    constexpr auto off = options::node_count::off;
    for (const mesh_settings& given : {hosts(2, 0, off), hosts(2, 1, off), hosts(3, 0, off)}) {
        for (const unsigned variant : {0U, 1U, 2U}) {
            const bool is_promoted_late = variant == 1;
            const bool writes = variant == 2;
            mesh_story it(given);
            assert_true(it.write(0) == fate::done);
            if (is_promoted_late) {
                it.demote(0);
            }
            it.cut_off(0, true);
            it.calm_down();
            assert_done(it.promote(0));
            it.calm_down();
            assert_true(!writes || it.write(0, 1) == fate::done);
            it.kill(0);
            assert_done(it.promote(it.size() - 1));
            assert_true(it.write(it.size() - 1, 2) == fate::done);
            it.cut_off(0, false);
            it.adjust_all();
            assert_int_equal(it.called(0, "split-brain") != 0, writes);
            if (!writes) {
                it.all_equal();
            }
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(suspend_io_returns_when_all_disks_are_equal),
        cmocka_unit_test(suspend_io_names_a_local_disk_that_hangs),
        cmocka_unit_test(suspend_io_fails_if_io_is_resumed_first),
        cmocka_unit_test(a_primary_attaches_its_disk_again_after_it_failed_as_sync_source),
        cmocka_unit_test(there_is_no_split_brain_if_only_one_side_wrote),
        cmocka_unit_test(a_crash_is_a_split_brain_only_after_a_write),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

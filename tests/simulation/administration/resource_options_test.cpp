// What the options of options {} and startup {} go by, seen from outside.
#include "simulation/stories/option_story.hpp"

namespace {

using namespace lockstep;
using simulation::option_pair;
using simulation::option_story;
using simulation::second;
using state::connection;
using state::disk;

// --- on-no-data-accessible ---

// The peer is gone, and then the disk.
void lose_all_data(option_story& it) {
    it.up_and_synced();
    it.write_one(0, 0);
    it.nodes[1]->crash(true);
    it.wait([&] { return it.connection(0) == connection::wf_connection; }, "the peer is lost");
    it.run_for(second); // the new generation is stored
    it.nodes[0]->data_disk(0).faults.dead = true;
    it.flush(0, 0);
    it.wait([&] { return it.disk_of(0) == disk::diskless; }, "the disk is lost");
}

void on_no_data_accessible_freezes_or_fails(void**) {
    for (const auto policy : {options::on_no_data::io_error, options::on_no_data::suspend_io}) {
        auto settings = option_pair();
        settings.resource.on_no_data_accessible = policy;
        settings.external_metadata = true;
        option_story it(settings);
        lose_all_data(it);
        it.write(0, 0, 8, 8);
        it.read(0, 0, 0, 8);
        it.run_for(10 * second);
        if (policy == options::on_no_data::io_error) {
            assert_true(it.quiet());
            assert_int_equal(it.writes_failed, 1);
            assert_int_equal(it.reads_failed, 1);
            continue;
        }
        assert_false(it.quiet());
        it.check(it.nodes[0]->status().suspended_no_data, "frozen");
        // The data is back with its disk.
        it.nodes[0]->data_disk(0).faults.dead = false;
        it.check(it.attach(0), "attached again");
        it.wait([&] { return it.quiet(); }, "what was frozen ends");
        assert_int_equal(it.writes_failed + it.reads_failed, 0);
    }
}

void resume_io_gives_up_what_on_no_data_accessible_froze(void**) {
    auto settings = option_pair();
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    settings.external_metadata = true;
    option_story it(settings);
    lose_all_data(it);
    it.write(0, 0, 8, 8);
    it.run_for(10 * second);
    assert_false(it.quiet());
    it.await([&](replica::on_outcome done) { it.nodes[0]->machine().resume_io(std::move(done)); });
    it.wait([&] { return it.quiet(); }, "it ends");
    assert_int_equal(it.writes_failed, 1);
}

// --- degr-wfc-timeout ---

void a_primary_that_went_down_without_its_peer_was_degraded(void**) {
    for (const bool alone : {false, true}) {
        option_story it;
        it.up_and_synced();
        if (alone) {
            it.nodes[1]->crash(true);
            it.wait([&] { return it.connection(0) == connection::wf_connection; }, "alone");
            it.run_for(second);
        }
        it.nodes[0]->crash(true);
        it.run_for(second);
        it.nodes[0]->start();
        it.check(it.attach(0), "attached again");
        it.check(it.status(0).was_degraded == alone, "as the metadata say");
        if (alone) {
            it.nodes[1]->start();
            it.check(it.attach(1), "the peer is back");
            it.connect_both();
            it.converge();
            it.check(!it.status(0).was_degraded, "not any more");
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(on_no_data_accessible_freezes_or_fails),
        cmocka_unit_test(resume_io_gives_up_what_on_no_data_accessible_froze),
        cmocka_unit_test(a_primary_that_went_down_without_its_peer_was_degraded),
    };
    return cmocka_run_group_tests_name("resource_options", tests, nullptr, nullptr);
}

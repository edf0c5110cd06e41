// A disk fails a write or is dropped, and what it is worth when it is back.
#include "simulation/stories/pair_story.hpp"

namespace {

using namespace lockstep;
using simulation::millisecond;
using simulation::pair_story;
using simulation::second;
using state::connection;

constexpr unsigned timings = 20; // of disks and network

simulation::node_settings passing_on(options::protocol protocol) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.net.protocol = protocol;
    settings.external_metadata = true;
    return settings;
}

// Only B gets it. Returns as soon as the application hears that it is done.
void write_that_fails_on_a(pair_story& it) {
    it.write(0, 0, 8, 8); // the activity log has the place
    it.run_for(second);
    it.nodes[0]->data_disk(0).faults.write_error_permille = 1000;
    it.nodes[0]->metadata_disk(0).faults.latency_max = 100 * millisecond;
    it.write(0, 0, 0, 8, true);
    it.all_requests_end();
    it.expect(it.writes_failed == 0, "the peer has it");
    it.nodes[0]->data_disk(0).faults = {};
}

void a_write_that_only_the_peer_has_outlives_a_power_failure_of_both(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        pair_story it(passing_on(options::protocol::c), timing);
        it.up_and_synced();
        write_that_fails_on_a(it);
        it.nodes[0]->crash(false);
        it.nodes[1]->crash(false);
        it.models[0].forget_unflushed();
        it.restart(0);
        it.restart(1);
        it.converge();
    }
}

// During a verify the peer calls the blocks of each write in sync.
void a_late_answer_settles_no_block_of_a_new_disk(void**) {
    auto settings = simulation::small_pair();
    settings.net.verify_alg = "crc32c";
    settings.net.ping_timeout_ds = 50;
    settings.disk.c_max_rate_kib = 250;
    for (unsigned timing = 0; timing < timings; ++timing) {
        pair_story it(settings, timing);
        it.up_and_synced();
        simulation::node& a = *it.nodes[0];
        a.peer().verify(0, 0, it.size_of(0), [](const replica::outcome&) {});
        it.expect_within([&] { return it.state_of(0).connection == connection::verify_s; },
                         "a verify");
        it.net.faults.meta_cut_from[1] = true;
        it.write(0, 0, 8000, 8);
        it.run_for(100 * millisecond);
        it.await([&](replica::on_outcome done) { a.machine().detach(0, true, std::move(done)); });
        it.run_for(100 * millisecond);
        a.data_disk(0).replace();
        create_metadata(a.metadata_at(0));
        it.expect(it.attach(0), "an empty disk");
        it.expect_within([&] { return it.state_of(0).connection == connection::sync_target; },
                         "it is synced");
        it.expect(!it.quiet(), "the answer is still to come");
        it.net.faults.meta_cut_from[1] = false;
        it.converge();
    }
}

// B could not store that it is Outdated, and is the source after all.
void a_disk_that_has_become_the_source_is_not_behind_any_more(void**) {
    auto settings = simulation::small_pair();
    settings.disk.c_max_rate_kib = 250;
    pair_story it(settings);
    it.up_and_synced();
    simulation::node& b = *it.nodes[1];
    const auto drop_disk_of_b = [&] {
        it.await([&](replica::on_outcome done) { b.machine().detach(0, true, std::move(done)); });
        b.data_disk(0).faults = {};
        it.run_for(second);
    };
    it.expect(it.secondary(0), "nobody writes");
    it.disconnect(1);
    it.run_for(second);
    b.data_disk(0).faults.dead = true;
    it.await([&](replica::on_outcome done) { b.machine().outdate(0, std::move(done)); });
    drop_disk_of_b();
    it.await(
        [&](replica::on_outcome done) { it.nodes[0]->machine().invalidate(0, std::move(done)); });
    it.expect(it.attach(1), "B has its disk again");
    it.connect_both();
    it.expect_within([&] { return it.state_of(1).connection == connection::sync_source; },
                     "B is the source");
    it.expect(it.primary(1), "and Primary");
    drop_disk_of_b();
    it.expect(it.attach(1), "the only good disk is taken again");
    it.converge();
}

// A superblock whose write has failed may be on the disk all the same: the timing decides.
void fail_write_and_superblock(unsigned timing) {
    pair_story it(passing_on(options::protocol::b), timing);
    it.up_and_synced();
    simulation::node& a = *it.nodes[0];
    it.write(0, 0, 8, 8);
    it.run_for(second);
    a.data_disk(0).faults.write_error_permille = 1000;
    a.metadata_disk(0).faults.hung = true;
    it.write(0, 0, 0, 8, true);
    a.machine().secondary([](const replica::outcome&) {});
    it.run_for(second);
    a.metadata_disk(0).faults.dead = true;
    a.metadata_disk(0).unhang();
    it.run_for(second);
    it.expect(it.quiet() && it.writes_failed == 0, "the peer has the write");
    it.nodes[1]->crash(true);
    it.restart(1);
    it.expect_within([&] { return it.both(connection::connected); }, "connected");
    a.data_disk(0).faults = a.metadata_disk(0).faults = {};
    it.expect(it.attach(0), "the disk works again");
    it.converge();
}

void a_disk_that_could_not_store_its_error_is_not_the_source(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        fail_write_and_superblock(timing);
    }
}

// The peer may have been promoted meanwhile.
void nothing_is_read_from_a_disk_that_has_come_back_as_consistent(void**) {
    auto settings = simulation::small_pair();
    settings.disk.fencing = options::fencing::resource_only;
    pair_story it(settings);
    it.up_and_synced();
    simulation::node& a = *it.nodes[0];
    it.run_for(second); // the end of the first sync is stored
    it.net.faults.cut = true;
    it.await([&](replica::on_outcome done) { a.machine().detach(0, true, std::move(done)); });
    it.run_for(60 * second);
    it.expect(it.attach(0) && it.state_of(0).disk == state::disk::consistent, "the disk is back");
    it.read(0, 0, 0, 8);
    it.all_requests_end();
    assert_int_equal(it.reads_failed, 1);
}

// The checksum of B is on its way, of zeroes. Then B gets a write of which A's disk keeps nothing.
void a_block_that_only_the_target_has_written_is_not_in_sync_by_an_old_checksum(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        auto settings = passing_on(options::protocol::c);
        settings.net.csums_alg = "crc32c";
        pair_story it(settings, timing);
        it.up_and_synced();
        it.disconnect(0);
        it.write_zeroes(0, 0, 0, 8);
        it.all_requests_end();
        it.connect_both();
        it.expect_within([&] { return it.state_of(1).connection == connection::sync_target; },
                         "a resync");
        it.net.faults.data_cut_from[1] = true;
        it.run_for(300 * millisecond);
        it.nodes[0]->data_disk(0).faults.write_error_permille = 1000;
        it.write(0, 0, 0, 1);
        it.all_requests_end();
        assert_int_equal(it.writes_failed, 1);
        it.nodes[0]->data_disk(0).faults = {};
        it.net.faults = {};
        it.converge();
    }
}

// The write of its generation has failed, and may be on the disk all the same.
void an_attach_that_fails_does_not_make_the_only_good_disk_a_stranger(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        pair_story it(passing_on(options::protocol::c), timing);
        it.up_and_synced();
        it.run_for(second);
        simulation::disk& device = it.nodes[0]->metadata_disk(0);
        device.faults.write_error_permille = 1000;
        it.nodes[1]->crash(true);
        it.expect_within([&] { return it.state_of(0).disk == state::disk::diskless; }, "dropped");
        device.faults = {.flush_error_permille = 1000};
        it.expect(!it.attach(0), "the disk is not mended yet");
        device.faults = {};
        it.expect(it.attach(0), "now it is taken");
        it.restart(1);
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_write_that_only_the_peer_has_outlives_a_power_failure_of_both),
        cmocka_unit_test(a_late_answer_settles_no_block_of_a_new_disk),
        cmocka_unit_test(a_disk_that_has_become_the_source_is_not_behind_any_more),
        cmocka_unit_test(a_disk_that_could_not_store_its_error_is_not_the_source),
        cmocka_unit_test(nothing_is_read_from_a_disk_that_has_come_back_as_consistent),
        cmocka_unit_test(
            a_block_that_only_the_target_has_written_is_not_in_sync_by_an_old_checksum),
        cmocka_unit_test(an_attach_that_fails_does_not_make_the_only_good_disk_a_stranger),
    };
    return cmocka_run_group_tests_name("failed_write", tests, nullptr, nullptr);
}

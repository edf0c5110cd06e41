// A device grows at the moment at which a resync ends, a disk fails, or the peer is resized as
// well.
#include "simulation/stories/growing_pair.hpp"

namespace {

using namespace lockstep;
using simulation::far_sectors;
using simulation::growing;
using simulation::millisecond;
using simulation::second;
using state::connection;

constexpr unsigned timings = 20; // of disks and network

// The target resizes as soon as it has finished; the last PING of its source is slow.
void a_source_whose_device_grows_as_its_resync_ends_syncs_the_new_part(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        growing it(simulation::small_pair(), timing);
        it.up_and_synced();
        it.nodes[1]->machine().invalidate(0, [](const replica::outcome&) {});
        it.expect_within([&] { return it.state_of(1).connection == connection::sync_target; },
                         "a resync");
        it.grow_devices(far_sectors);
        it.expect_within([&] { return it.state_of(1).connection == connection::connected; },
                         "the target has finished");
        it.net.faults.cut_from[0] = true;
        it.begin_resize(1);
        it.run_for(timing * 5 * millisecond);
        it.net.faults.cut_from[0] = false;
        it.grown_to(far_sectors);
        it.converge();
    }
}

// The peer is larger and older. The disk is on its way out when the peer's size arrives.
void a_failing_disk_does_not_keep_the_size_of_a_peer_that_is_refused(void**) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::call_local_io_error;
    growing it(settings);
    it.up_and_synced();
    const std::uint64_t size = it.size_of(0);
    it.disconnect(1);
    it.some_writes_succeed(0, 5);
    it.flush(0, 0);
    it.all_requests_end();
    it.nodes[1]->grow_device(0, far_sectors);
    it.expect(it.resize(1, {.assume_peer_has_space = true}).ok && it.size_of(1) > size,
              "the peer grows alone");

    it.nodes[0]->helper_answers["local-io-error"] = {0, 5 * second, false};
    it.nodes[0]->data_disk(0).faults.dead = true;
    it.write(0, 0, 0, 8);
    it.expect_within([&] { return it.state_of(0).disk == state::disk::failed; }, "it goes");
    it.connect_both();
    it.expect_within([&] { return it.state_of(0).connection == connection::wf_report_params; },
                     "they meet");
    it.expect_within([&] { return it.state_of(0).connection == connection::standalone; },
                     "the peer is refused");
    it.expect(it.state_of(0).disk == state::disk::failed, "before the disk is gone");
    assert_int_equal(it.size_of(0), size);
    it.expect_within([&] { return it.state_of(0).disk == state::disk::diskless; }, "it is gone");
    it.nodes[0]->data_disk(0).faults.dead = false;
    it.expect(it.attach(0), "the only good disk is taken again");
}

void of_two_sizes_that_are_asked_for_at_once_the_larger_one_holds(void**) {
    for (unsigned timing = 0; timing < 2 * timings; ++timing) {
        auto settings = simulation::small_pair();
        settings.disk.size_sectors = 8000;
        growing it(settings, timing);
        it.up_and_synced();
        it.net.faults.data_cut_from = {true, true};
        for (unsigned side = 0; side < 2; ++side) {
            const std::uint64_t size = side == timing % 2 ? 9000 : 12000;
            it.expect(it.resize(side, {.size_sectors = size}).ok, "resized");
        }
        it.net.faults.data_cut_from = {};
        it.run_for(10 * second);
        it.expect(it.both_have(12000), "both have the larger size");
        it.converge();
        it.data_areas_are_equal();
    }
}

// B asks, and its own disk grows before the answer comes: so B is the first to take the new size,
// and A knows of no resize when it is demoted.
void a_demotion_as_the_device_grows_leaves_the_new_part_a_source(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        auto settings = simulation::small_pair();
        settings.net.allow_two_primaries = true;
        growing it(settings, timing);
        it.up_and_synced();
        it.expect(timing % 2 == 0 || it.primary(1), "one Primary, or two");
        const std::uint64_t size = it.size_of(0);
        it.nodes[0]->grow_device(0, far_sectors);
        it.net.faults.data_cut_from = {true, false};
        it.expect(it.resize(1).ok, "B asks");
        it.run_for(100 * millisecond);
        it.nodes[1]->grow_device(0, far_sectors);
        it.net.faults.data_cut_from = {false, true};
        it.expect_within([&] { return it.size_of(1) > size; }, "B has grown");
        it.expect(it.secondary(0) && it.size_of(0) == size, "A is demoted before it hears of that");
        it.net.faults.data_cut_from = {};
        it.expect_within([&] { return it.size_of(0) > size; }, "A has grown");
        it.converge();
        it.data_areas_are_equal();
    }
}

// A is the source of the new part, and demoted. B hears of neither size nor resync.
void a_resync_of_a_new_part_that_never_arrived_is_no_change(void**) {
    for (const bool crashes : {false, true}) {
        growing it;
        it.up_and_synced();
        it.grow_devices(far_sectors);
        it.net.faults.data_cut_from[0] = true;
        it.expect(it.resize(1).ok, "B asks");
        it.expect_within([&] { return it.state_of(0).connection == connection::sync_source; },
                         "A has begun");
        it.expect(it.secondary(0), "A is demoted");
        it.net.faults.cut = true;
        it.net.break_connection();
        it.run_for(second);
        if (crashes) {
            it.nodes[0]->crash(false);
            it.restart(0);
        }
        it.expect(it.primary(1), "B goes on alone");
        it.some_writes_succeed(1, 5);
        it.net.faults = {};
        it.converge();
        it.data_areas_are_equal();
    }
}

// A is Primary, and has a write that waits for B.
struct frozen_primary : growing {
    static simulation::node_settings with_fencing() {
        auto settings = simulation::small_pair();
        settings.disk.fencing = options::fencing::resource_and_stonith;
        return settings;
    }

    frozen_primary() : growing(with_fencing()) {
        up_and_synced();
        nodes[0]->helper_answers["fence-peer"].hangs = true;
        net.faults.cut = true;
        write(0, 0, 0, 8);
        run_for(30 * second);
        expect(state_of(0).suspended_fencing && !quiet(), "the write is frozen");
    }

    void write_ends_soon() {
        expect_within([this] { return quiet(); }, "the write ends", 5 * second);
        expect(writes_failed == 0 && wait_in_sync(), "both have it");
    }
};

void a_resize_does_not_keep_a_frozen_primary_from_its_peer(void**) {
    frozen_primary it;
    it.grow_devices(far_sectors);
    std::optional<replica::outcome> ended;
    it.nodes[0]->machine().resize(0, it.nodes[0]->properties_now(0), {},
                                  [&](const replica::outcome& how) { ended = how; });
    it.net.faults.cut = false;
    it.write_ends_soon();
    it.expect(ended && !ended->ok && ended->text.find("writes are frozen") != std::string::npos,
              "the resize says why it is refused");
    it.expect(it.resize(0).ok, "the next one is done");
    it.grown_to(far_sectors);
}

// A is a sync target whose source has lost its disk: no handler can let it go on.
void a_larger_disk_of_the_peer_thaws_a_primary_without_good_data(void**) {
    auto settings = frozen_primary::with_fencing();
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    settings.disk.c_max_rate_kib = 8192;
    growing it(settings);
    it.up_and_synced();
    it.nodes[0]->helper_answers["fence-peer"].exit_code = 4;
    it.nodes[0]->machine().invalidate(0, [](const replica::outcome&) {});
    it.expect_within([&] { return it.state_of(0).connection == connection::sync_target; },
                     "a resync");
    it.run_for(50 * millisecond);
    it.net.faults.cut = true;
    it.write(0, 0, 0, 8);
    it.run_for(30 * second);
    it.await(
        [&](replica::on_outcome done) { it.nodes[1]->machine().detach(0, true, std::move(done)); });
    it.net.faults.cut = false;
    it.expect_within([&] { return it.both(connection::connected); }, "B is back without its disk");
    it.expect(!it.quiet(), "the write waits for that");
    it.grow_devices(far_sectors);
    it.nodes[1]->attach(0, [](const replica::outcome&) {});
    it.expect_within([&] { return it.quiet(); }, "the write ends", 10 * second);
    assert_int_equal(it.writes_failed, 0);
    it.converge();
}

// B decides on the answer to its first question, while A is Primary. A decides on the second
// question, when it is demoted.
void two_resizes_and_a_demotion_leave_the_new_part_a_source(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        growing it(simulation::small_pair(), timing);
        it.up_and_synced();
        it.nodes[0]->grow_device(0, far_sectors);
        it.net.faults.data_cut_from = {true, false};
        it.expect(it.resize(1).ok, "B asks");
        it.run_for(100 * millisecond);
        it.nodes[1]->grow_device(0, far_sectors);
        it.net.faults.data_cut_from = {true, true};
        it.expect(it.resize(1).ok, "B asks again");
        it.net.faults.data_cut_from = {false, true};
        it.expect_within([&] { return it.state_of(1).connection == connection::wf_sync_uuid; },
                         "B awaits the new part");
        it.expect(it.secondary(0), "A is demoted");
        it.net.faults.data_cut_from = {};
        it.converge();
        it.data_areas_are_equal();
    }
}

// B has grown by itself, as it does when its answer to a resize is lost.
void a_disk_that_has_grown_is_taken_back_by_a_primary_that_was_frozen(void**) {
    frozen_primary it;
    it.grow_devices(far_sectors);
    replica::resize_arguments alone;
    alone.assume_peer_has_space = true;
    it.expect(it.resize(1, alone).ok, "B grows");
    it.await([&](replica::on_outcome done) {
        it.nodes[1]->machine().detach(0, false, std::move(done));
    });
    it.nodes[0]->helper_answers["fence-disk"].exit_code = 4;
    it.nodes[0]->helper_answers["fence-peer"] = {4};
    it.net.faults.cut = false;
    it.all_requests_end();
    it.run_for(second);
    it.expect(it.attach(1), "B has its disk again");
    it.grown_to(far_sectors);
}

// B has the sizes of A, and waits for its generation.
void a_resize_during_the_handshake_reaches_the_peer(void**) {
    growing it;
    it.up_and_synced();
    it.disconnect(1);
    it.some_writes_succeed(0, 5);
    it.nodes[0]->grow_device(0, far_sectors);
    it.nodes[0]->metadata_disk(0).faults.flush_latency = 200 * millisecond;
    it.connect_both();
    it.expect_within([&] { return it.state_of(1).connection == connection::wf_report_params; },
                     "they meet");
    it.run_for(50 * millisecond);
    it.nodes[1]->grow_device(0, far_sectors);
    it.net.faults.data_cut_from[0] = true;
    it.expect(it.resize(1).ok, "B is resized meanwhile");
    it.net.faults = {};
    it.grown_to(far_sectors);
}

// The target ends the resync by that write, which the disk of its source has not ended yet.
void a_new_part_that_is_written_before_it_is_fetched_is_in_sync(void**) {
    auto settings = simulation::small_pair();
    settings.disk.al_updates = false;
    growing it(settings);
    it.up_and_synced();
    const std::uint64_t new_block = it.size_of(0);
    it.grow_devices(simulation::near_sectors);
    it.begin_resize(0);
    it.expect_within([&] { return it.state_of(1).connection == connection::sync_target; },
                     "a resync");
    it.nodes[0]->data_disk(0).faults.hung = true;
    it.write(0, 0, new_block, 8);
    it.run_for(second);
    it.nodes[0]->data_disk(0).unhang();
    it.all_requests_end();
    it.converge();
}

void a_demotion_that_fails_lets_no_write_in_before_the_next_one(void**) {
    growing it;
    it.up_and_synced();
    it.net.faults.data_cut_from[1] = true;
    it.expect(it.resize(0).ok, "a resize waits for the peer's answer");
    std::vector<bool> demoted;
    for (unsigned count = 0; count < 2; ++count) {
        it.nodes[0]->machine().secondary(
            [&](const replica::outcome& how) { demoted.push_back(how.ok); });
    }
    it.expect_within([&] { return !demoted.empty(); }, "the first gives up");
    it.nodes[1]->data_disk(0).faults.hung = true;
    it.write(0, 0, 0, 8);
    it.net.faults = {};
    it.expect_within([&] { return demoted.size() == 2; }, "the second ends");
    it.expect(!demoted[0] && demoted[1], "only the second succeeds");
    it.expect(it.quiet(), "no write is under way on a Secondary");
}

// The target is Primary, and goes on alone when its source drops the link for that new part.
void a_part_that_is_added_as_a_resync_ends_is_no_change_of_its_source(void**) {
    growing it;
    it.up_and_synced();
    it.await([&](replica::on_outcome done) {
        it.nodes[0]->machine().detach(0, false, std::move(done));
    });
    it.some_writes_succeed(0, 5);
    it.expect(it.attach(0), "A has its disk again");
    it.expect_within([&] { return it.state_of(0).connection == connection::sync_target; },
                     "a resync");
    it.grow_devices(far_sectors);
    it.expect_within([&] { return it.state_of(0).connection == connection::connected; },
                     "the target has finished");
    it.net.faults.data_cut_from[1] = true;
    it.net.faults.data_cut_from[0] = true;
    it.expect(it.resize(0).ok, "A asks");
    it.net.faults.data_cut_from[0] = false;
    it.net.faults.meta_cut_from[1] = true;
    it.expect_within([&] { return it.size_of(1) > it.size_of(0); },
                     "B grows before it has finished");
    it.net.faults.meta_cut_from[1] = false;
    it.expect_within([&] { return it.state_of(0).connection < connection::connected; },
                     "they part");
    it.net.faults = {};
    it.grown_to(far_sectors);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_source_whose_device_grows_as_its_resync_ends_syncs_the_new_part),
        cmocka_unit_test(a_failing_disk_does_not_keep_the_size_of_a_peer_that_is_refused),
        cmocka_unit_test(of_two_sizes_that_are_asked_for_at_once_the_larger_one_holds),
        cmocka_unit_test(a_demotion_as_the_device_grows_leaves_the_new_part_a_source),
        cmocka_unit_test(a_resync_of_a_new_part_that_never_arrived_is_no_change),
        cmocka_unit_test(a_resize_does_not_keep_a_frozen_primary_from_its_peer),
        cmocka_unit_test(a_larger_disk_of_the_peer_thaws_a_primary_without_good_data),
        cmocka_unit_test(two_resizes_and_a_demotion_leave_the_new_part_a_source),
        cmocka_unit_test(a_disk_that_has_grown_is_taken_back_by_a_primary_that_was_frozen),
        cmocka_unit_test(a_resize_during_the_handshake_reaches_the_peer),
        cmocka_unit_test(a_new_part_that_is_written_before_it_is_fetched_is_in_sync),
        cmocka_unit_test(a_demotion_that_fails_lets_no_write_in_before_the_next_one),
        cmocka_unit_test(a_part_that_is_added_as_a_resync_ends_is_no_change_of_its_source),
    };
    return cmocka_run_group_tests_name("resize_races", tests, nullptr, nullptr);
}

// Disks that grow under a running pair: the metadata follows the end of the device, and the new
// part is synced.
#include "simulation/stories/growing_pair.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::far_sectors;
using simulation::growing;
using simulation::near_sectors;
using simulation::old_sectors;
using simulation::second;

void a_grown_disk_is_used_after_resize(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        growing it;
        it.up_and_synced();
        it.some_writes_succeed(0, 20);
        it.grow_devices(sectors);
        it.expect(it.resize(0).ok, "resize");
        it.grown_to(sectors);
        it.data_areas_are_equal();
    }
}

void requests_under_way_survive_a_resize(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        growing it;
        it.up_and_synced();
        it.grow_devices(sectors);
        it.some_writes(0, 10);
        it.begin_resize(0);
        it.some_writes(0, 30);
        it.all_requests_end();
        it.expect(it.writes_failed == 0, "no write fails");
        it.grown_to(sectors);
    }
}

// What is frozen holds the activity log, and ends when the peer is back: its metadata can't wait
// for that before they are connected.
void a_frozen_primary_connects_before_it_grows(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        auto settings = simulation::small_pair();
        settings.disk.fencing = options::fencing::resource_and_stonith;
        growing it(settings);
        it.up_and_synced();
        it.nodes[0]->helper_answers["fence-peer"].exit_code = 1; // no answer
        it.net.faults.cut = true;
        it.write(0, 0, 0, 8);
        it.expect_within([&] { return it.nodes[0]->status().suspended_fencing; }, "frozen");
        it.grow_devices(sectors);
        it.net.faults.cut = false;
        it.expect_within([&] { return it.quiet(); }, "the write ends", 20 * second);
        it.expect(it.wait_in_sync(), "in sync");
        it.expect(it.resize(0).ok, "resize");
        it.grown_to(sectors);
    }
}

void the_peer_follows_with_its_own_disk(void**) {
    growing it;
    it.up_and_synced();
    it.nodes[0]->grow_device(0, far_sectors);
    it.expect(it.resize(0).ok, "resize");
    it.run_for(second);
    it.expect(it.both_have(it.nodes[1]->data_sectors(0)), "the smaller disk decides");
    it.nodes[1]->grow_device(0, far_sectors);
    it.expect(it.resize(0).ok, "resize again");
    it.grown_to(far_sectors);
    it.data_areas_are_equal();
}

void only_the_new_part_is_synced(void**) {
    growing it;
    it.up_and_synced();
    const std::uint64_t before = it.size_of(0);
    const std::uint64_t sent = it.nodes[0]->status().volumes[0].at[only_peer].sent_kib;
    it.grow_devices(far_sectors);
    // Zeroes would cross the link as ranges.
    it.nodes[0]->data_disk(0).write_now(
        old_sectors * 512, std::vector((far_sectors - old_sectors) * 512, std::byte{7}));
    it.expect(it.resize(0).ok, "resize");
    const std::uint64_t size = it.nodes[0]->data_sectors(0);
    it.expect_within([&] { return it.both_have(size); }, "grown");
    it.expect(it.wait_in_sync(), "synced");
    const std::uint64_t now = it.nodes[0]->status().volumes[0].at[only_peer].sent_kib;
    const std::uint64_t added = (size - before) / 2;
    it.expect(now - sent >= added && now - sent <= added + 64, "what was added travels, no more");
}

// The Primary's own disk has had an error, and the good one is the peer's.
void a_disk_that_is_behind_is_no_source_for_the_rest(void**) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true; // which does not fail
    growing it(settings);
    it.up_and_synced();
    auto& own = it.nodes[0]->data_disk(0);
    own.faults.write_error_permille = 1000;
    it.write(0, 0, 0, 64);
    it.all_requests_end();
    own.faults.write_error_permille = 0;
    it.expect(it.state_of(0).disk == state::disk::inconsistent, "A's disk is behind");
    it.grow_devices(far_sectors);
    it.expect(it.resize(0).ok, "resize");
    it.grown_to(far_sectors);
}

void assume_clean_leaves_the_new_part_as_it_is(void**) {
    growing it;
    it.up_and_synced();
    it.grow_devices(far_sectors);
    const std::uint64_t sent = it.nodes[0]->status().volumes[0].at[only_peer].sent_kib;
    replica::resize_arguments arguments;
    arguments.assume_clean = true;
    it.expect(it.resize(0, arguments).ok, "resize --assume-clean");
    it.expect_within([&] { return it.both_have(it.nodes[0]->data_sectors(0)); }, "grown");
    it.run_for(second);
    it.expect(it.is_in_sync() && it.out_of_sync_kib(0) == 0 && it.out_of_sync_kib(1) == 0,
              "nothing is out of sync");
    it.expect(it.nodes[0]->status().volumes[0].at[only_peer].sent_kib == sent,
              "nothing was copied");
}

void alone_it_grows_only_on_the_words_of_the_administrator(void**) {
    growing it;
    it.up_and_synced();
    const std::uint64_t before = it.size_of(0);
    it.disconnect(0);
    it.expect(it.secondary(0) && it.primary(0), "a Primary alone");
    it.grow_devices(far_sectors);
    it.expect(it.resize(0).ok && it.size_of(0) == before, "the peer may have no room");
    replica::resize_arguments arguments;
    arguments.assume_peer_has_space = true;
    it.expect(it.resize(0, arguments).ok, "resize --assume-peer-has-space");
    it.expect(it.size_of(0) == it.nodes[0]->data_sectors(0), "grown alone");
    it.some_writes_succeed(0, 10, far_sectors - 2048, 1024);
    it.connect_both();
    it.grown_to(far_sectors);
}

void a_size_that_is_asked_for_shrinks_the_device(void**) {
    growing it;
    it.up_and_synced();
    it.some_writes_succeed(0, 20);
    replica::resize_arguments arguments;
    arguments.size_sectors = 8192;
    for (std::uint64_t index = 0; index < 20; ++index) {
        it.write(0, 0, 12000 + 8 * index, 64); // written before it shrinks, or refused
    }
    it.expect(it.resize(0, arguments).ok, "resize --size");
    it.expect_within([&] { return it.both_have(8192); }, "both have shrunk");
    it.run_for(second);
    it.expect(it.is_in_sync(), "no resync for a shrink");
    it.all_requests_end();
    const auto failed = it.writes_failed;
    it.write(0, 0, 8192, 8);
    it.all_requests_end();
    it.expect(it.writes_failed == failed + 1, "past the end nothing is written");
    it.expect(it.resize(0).ok, "as large as the disks allow");
    it.grown_to(old_sectors);
    it.data_areas_are_equal();
}

void a_shrink_nobody_asked_for_is_refused(void**) {
    growing it;
    it.up_and_synced();
    replica::resize_arguments arguments;
    arguments.size_sectors = 1 << 20;
    it.expect(it.resize(0, arguments).ok && it.size_of(0) == it.nodes[0]->data_sectors(0),
              "a size beyond the disks has no effect");
    it.run_for(simulation::second); // the end of the first sync is stored
    it.nodes[0]->grow_device(0, old_sectors / 2);
    const auto refused = it.resize(0);
    it.expect(!refused.ok && refused.code == 170 && !refused.remedy.empty(), "code 170");
    it.expect(it.size_of(0) > old_sectors / 2, "the size stands");
}

void no_resize_during_a_resync_or_without_a_primary(void**) {
    auto settings = simulation::small_pair();
    settings.disk.c_max_rate_kib = 500;
    settings.disk.c_plan_ahead_ds = 0;
    settings.disk.resync_rate_kib = 500;
    growing it(settings);
    it.up();
    const auto no_primary = it.resize(0);
    it.expect(!no_primary.ok && no_primary.code == 131 && !no_primary.remedy.empty(), "code 131");
    it.expect(it.primary(0, true), "primary --force");
    it.expect_within([&] { return it.state_of(0).connection == state::connection::sync_source; },
                     "a resync");
    const auto resyncing = it.resize(0);
    it.expect(!resyncing.ok && resyncing.code == 130 && !resyncing.remedy.empty(), "code 130");
}

// What its peer's disk could carry is not the size of the device.
void a_diskless_primary_stays_connected_when_its_peer_resizes(void**) {
    growing it;
    it.up_and_synced();
    it.await([&](replica::on_outcome done) {
        it.nodes[0]->machine().detach(0, false, std::move(done));
    });
    const std::uint64_t before = it.size_of(0);
    it.grow_devices(far_sectors);
    it.expect(it.resize(1).ok, "resize");
    it.run_for(second);
    it.expect(it.both(state::connection::connected) && it.both_have(before),
              "the disk that is gone can't have grown");
    it.some_writes_succeed(0, 10);
    it.expect(it.attach(0), "attached again");
    it.expect(it.wait_in_sync(), "in sync again");
    it.expect(it.resize(0).ok, "resize again");
    it.grown_to(far_sectors);
    it.data_areas_are_equal();
}

// Who asks finds its device larger when the answer is here, and says so: the peer takes that up
// while the new part is synced already.
void devices_may_grow_again_before_the_new_part_is_synced(void**) {
    for (const unsigned asks : {0U, 1U}) {
        for (unsigned time = 0; time < 10; ++time) {
            auto settings = simulation::small_pair();
            settings.net.csums_alg = "crc32c"; // block by block
            growing it(settings, time + 1);
            it.up_and_synced();
            it.run_for(time * simulation::millisecond);
            it.nodes[1]->data_disk(0).faults.latency_max = 10'000'000;
            it.grow_devices(old_sectors + 32);
            const std::uint64_t before = it.size_of(asks);
            it.begin_resize(asks);
            it.expect_within([&] { return it.size_of(1 - asks) != before; }, "the peer has");
            it.grow_devices(far_sectors);
            it.run_for(5 * second);
            it.begin_resize(0);
            it.grown_to(far_sectors);
            it.data_areas_are_equal();
        }
    }
}

// The second one changes nothing, and is told before the first is answered.
void a_resize_that_is_repeated_does_not_end_the_sync_of_the_first(void**) {
    growing it;
    it.up_and_synced();
    it.nodes[1]->grow_device(0, far_sectors);
    it.expect(it.resize(0).ok, "the peer tells that it has room");
    it.run_for(second);
    it.nodes[0]->grow_device(0, far_sectors);
    it.nodes[1]->data_disk(0).faults.latency_max = 50 * simulation::millisecond;
    it.expect(it.resize(0).ok && it.resize(0).ok, "resize, and again");
    it.grown_to(far_sectors);
    it.data_areas_are_equal();
}

// A disk that had missed writes is attached while the devices grow: bitmaps are exchanged of the
// size that both have.
void a_disk_may_be_attached_at_any_moment_of_a_resize(void**) {
    for (unsigned later = 0; later < 60; later += 4) {
        growing it(simulation::small_pair(), later + 1);
        it.up_and_synced();
        it.await([&](replica::on_outcome done) {
            it.nodes[1]->machine().detach(0, false, std::move(done));
        });
        it.some_writes_succeed(0, 5);
        it.net.faults.delay_max = 3 * simulation::millisecond;
        it.nodes[1]->attach(0, [](const replica::outcome&) {});
        it.run_for(later * simulation::millisecond / 5);
        it.grow_devices(far_sectors);
        it.begin_resize(0);
        it.expect(it.wait_in_sync(), "the disk has what it had missed");
        it.expect(it.resize(0).ok, "resize again");
        it.grown_to(far_sectors);
    }
}

// The generations follow when the sizes are agreed on. A change of roles is not told before.
void who_is_demoted_while_sizes_are_agreed_on_is_compared(void**) {
    for (unsigned later = 0; later < 40; later += 4) {
        growing it(simulation::small_pair(), later + 1);
        it.up_and_synced();
        it.disconnect(1);
        it.some_writes_succeed(0, 5);
        it.grow_devices(far_sectors);
        it.net.faults.delay_max = 3 * simulation::millisecond;
        it.connect_both();
        it.expect_within(
            [&] { return it.state_of(0).connection == state::connection::wf_report_params; },
            "the handshake begins");
        it.run_for(later * simulation::millisecond / 4);
        it.nodes[0]->machine().secondary([](const replica::outcome&) {});
        it.converge();
    }
}

// They have agreed on a size, and exchange bitmaps of it.
void a_resize_waits_for_the_end_of_the_handshake(void**) {
    for (unsigned later = 0; later < 40; later += 4) {
        growing it(simulation::small_pair(), later + 1);
        it.up_and_synced();
        it.disconnect(1);
        it.some_writes_succeed(0, 5);
        it.nodes[0]->grow_device(0, far_sectors);
        it.nodes[1]->grow_device(0, near_sectors);
        it.net.faults.delay_max = 20 * simulation::millisecond;
        it.connect_both();
        it.expect_within(
            [&] { return it.state_of(1).connection == state::connection::wf_report_params; },
            "the handshake begins");
        it.run_for(later * simulation::millisecond);
        it.nodes[1]->grow_device(0, far_sectors);
        it.begin_resize(1);
        it.expect(it.wait_in_sync(), "in sync");
        it.expect(it.resize(0).ok, "resize again");
        it.grown_to(far_sectors);
    }
}

// Begun before the sync of the new part it would keep that from ever beginning.
void a_verify_does_not_come_between_a_resize_and_its_sync(void**) {
    for (const unsigned asks : {0U, 1U}) {
        for (unsigned later = 0; later < 20; ++later) {
            auto settings = simulation::small_pair();
            settings.net.verify_alg = "crc32c";
            growing it(settings, later + 1);
            it.up_and_synced();
            it.grow_devices(far_sectors);
            it.begin_resize(0);
            it.run_for(later * simulation::millisecond / 4);
            it.nodes[asks]->peer().verify(0, 0, far_sectors, [](const replica::outcome&) {});
            it.run_for(10 * second);
            it.expect(it.wait_in_sync(), "neither sync nor verify runs any more");
            if (it.size_of(0) != it.nodes[0]->data_sectors(0)) {
                it.expect(it.resize(0).ok, "the resize was refused, and is begun again");
            }
            it.grown_to(far_sectors);
            it.data_areas_are_equal();
        }
    }
}

// Who is the source of the new part follows from the roles, and both must see the same ones.
void change_role_in_resize(unsigned asks, bool promotes, bool role_first, unsigned later) {
    auto settings = simulation::small_pair();
    settings.net.allow_two_primaries = true;
    settings.external_metadata = true; // nothing moves, so that all of it takes milliseconds
    growing it(settings, later + 1);
    it.up_and_synced();
    it.expect(promotes || it.primary(1), "two Primaries");
    it.net.faults.delay_max = 3 * simulation::millisecond;
    bool parted = false;
    it.on_event = [&] { parted |= !it.net.connected(); };
    it.grow_devices(far_sectors);
    if (!role_first) {
        it.begin_resize(asks);
        it.run_for(later * simulation::millisecond / 4);
    }
    const auto nothing = [](const replica::outcome&) {};
    if (promotes) {
        it.nodes[1]->machine().primary(false, nothing);
    } else {
        it.nodes[asks]->machine().secondary(nothing);
    }
    if (role_first) {
        it.run_for(later * simulation::millisecond / 4);
        it.begin_resize(asks);
    }
    it.run_for(10 * second);
    it.expect(!parted && it.is_in_sync(), "connected and in sync");
    it.expect(it.primary(0) && it.resize(0).ok, "resize, or once more if it was refused");
    it.grown_to(far_sectors);
    it.data_areas_are_equal();
}

void a_change_of_roles_does_not_come_between_a_resize_and_its_sync(void**) {
    for (const unsigned asks : {0U, 1U}) {
        for (const bool promotes : {true, false}) {
            for (unsigned later = 0; later < 20; ++later) {
                change_role_in_resize(asks, promotes, false, later);
                change_role_in_resize(asks, promotes, true, later);
            }
        }
    }
}

// The peer agrees to it while the sync has not begun: so it begins afterwards, or not at all.
void a_detach_does_not_come_between_a_resize_and_its_sync(void**) {
    for (unsigned later = 0; later < 30; ++later) {
        auto settings = simulation::small_pair();
        settings.external_metadata = true;
        growing it(settings, later + 1);
        it.up_and_synced();
        it.net.faults.delay_max = 3 * simulation::millisecond;
        it.grow_devices(far_sectors);
        const unsigned before = it.nodes[0]->helpers_called["before-resync-source"];
        it.begin_resize(1);
        it.expect_within(
            [&] { return it.nodes[0]->helpers_called["before-resync-source"] > before; },
            "the sync is about to begin");
        it.run_for(later * simulation::millisecond / 3);
        bool accepted = false;
        it.nodes[0]->machine().detach(0, false,
                                      [&](const replica::outcome& ended) { accepted = ended.ok; });
        it.some_writes(0, 5);
        it.run_for(2 * second);
        const auto own = it.state_of(0).disk;
        it.expect(accepted == (own == state::disk::diskless), "detached, or not");
        it.expect(it.state_of(1).peer_disk == own, "and the peer knows");
        it.expect(own == state::disk::diskless ? it.attach(0) : true, "attached again");
        it.converge();
    }
}

// Its bits are on their way to the disk when the peer's new size is taken up.
void an_invalidate_may_come_at_any_moment_of_a_change_of_size(void**) {
    unsigned marked = 0;
    for (unsigned moment = 1; moment <= 60; ++moment) {
        growing it;
        it.up_and_synced();
        it.disconnect(1);
        it.grow_devices(far_sectors);
        replica::resize_arguments arguments;
        arguments.assume_peer_has_space = true;
        it.expect(it.resize(0, arguments).ok, "A grows alone");
        unsigned seen = 0;
        it.on_event = [&] {
            if (it.state_of(1).connection == state::connection::wf_report_params &&
                ++seen == moment) {
                it.nodes[1]->machine().invalidate(
                    0, [&](const replica::outcome& end) { marked += end.ok ? 1 : 0; });
            }
        };
        it.connect_both();
        it.grown_to(far_sectors);
    }
    assert_true(marked > 5);
}

void a_peer_without_a_disk_does_not_take_the_option_size_back(void**) {
    growing it;
    it.up_and_synced();
    replica::resize_arguments half;
    half.size_sectors = simulation::old_sectors / 2;
    it.expect(it.resize(0, half).ok, "the option is set");
    it.expect_within([&] { return it.both_have(half.size_sectors); }, "on both nodes");
    for (const unsigned side : {1U, 0U}) {
        it.nodes[side]->size_option[0] = half.size_sectors;
    }
    it.await([&](replica::on_outcome done) {
        it.nodes[0]->machine().detach(0, false, std::move(done));
    });
    it.await(
        [&](replica::on_outcome done) { it.nodes[1]->machine().detach(0, true, std::move(done)); });
    it.run_for(simulation::second);
    it.expect(it.attach(1), "B has its disk again, and hears the sizes of A");
    it.run_for(simulation::second);
    const auto options = it.nodes[1]->status().volumes[0].disk_options;
    assert_int_equal(options.size_sectors, half.size_sectors);
}

void an_attach_does_not_shrink_the_device_of_a_primary(void**) {
    growing it;
    it.up_and_synced();
    const std::uint64_t size = it.size_of(0);
    it.await([&](replica::on_outcome done) {
        it.nodes[0]->machine().detach(0, false, std::move(done));
    });
    it.nodes[0]->size_option[0] = size / 2;
    assert_false(it.attach(0));
    assert_int_equal(it.size_of(0), size);
    it.nodes[0]->size_option.clear();
    it.expect(it.attach(0), "attached without that option");
    it.converge();
}

// Each has told the other of its marks before the device grew, and has more of them by now.
void two_grown_disks_that_are_attached_at_once_agree_on_the_source(void**) {
    growing it;
    it.up_and_synced();
    it.expect(it.secondary(0), "nobody is Primary");
    for (auto& each : it.nodes) {
        it.await(
            [&](replica::on_outcome done) { each->machine().detach(0, true, std::move(done)); });
    }
    it.run_for(simulation::second);
    it.grow_devices(far_sectors);
    it.net.faults.cut = true;
    it.expect(it.attach(0) && it.attach(1), "both negotiate");
    bool both_are_sources = false;
    it.on_event = [&] {
        both_are_sources |= it.state_of(0).connection == state::connection::wf_bitmap_s &&
                            it.state_of(1).connection == state::connection::wf_bitmap_s;
    };
    it.net.faults.cut = false;
    it.converge();
    assert_false(both_are_sources);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_grown_disk_is_used_after_resize),
        cmocka_unit_test(requests_under_way_survive_a_resize),
        cmocka_unit_test(a_frozen_primary_connects_before_it_grows),
        cmocka_unit_test(the_peer_follows_with_its_own_disk),
        cmocka_unit_test(only_the_new_part_is_synced),
        cmocka_unit_test(a_disk_that_is_behind_is_no_source_for_the_rest),
        cmocka_unit_test(assume_clean_leaves_the_new_part_as_it_is),
        cmocka_unit_test(alone_it_grows_only_on_the_words_of_the_administrator),
        cmocka_unit_test(a_size_that_is_asked_for_shrinks_the_device),
        cmocka_unit_test(a_shrink_nobody_asked_for_is_refused),
        cmocka_unit_test(no_resize_during_a_resync_or_without_a_primary),
        cmocka_unit_test(a_verify_does_not_come_between_a_resize_and_its_sync),
        cmocka_unit_test(a_diskless_primary_stays_connected_when_its_peer_resizes),
        cmocka_unit_test(devices_may_grow_again_before_the_new_part_is_synced),
        cmocka_unit_test(a_resize_that_is_repeated_does_not_end_the_sync_of_the_first),
        cmocka_unit_test(a_disk_may_be_attached_at_any_moment_of_a_resize),
        cmocka_unit_test(who_is_demoted_while_sizes_are_agreed_on_is_compared),
        cmocka_unit_test(a_resize_waits_for_the_end_of_the_handshake),
        cmocka_unit_test(a_change_of_roles_does_not_come_between_a_resize_and_its_sync),
        cmocka_unit_test(a_detach_does_not_come_between_a_resize_and_its_sync),
        cmocka_unit_test(an_invalidate_may_come_at_any_moment_of_a_change_of_size),
        cmocka_unit_test(a_peer_without_a_disk_does_not_take_the_option_size_back),
        cmocka_unit_test(an_attach_does_not_shrink_the_device_of_a_primary),
        cmocka_unit_test(two_grown_disks_that_are_attached_at_once_agree_on_the_source),
    };
    return cmocka_run_group_tests_name("simulation_resize", tests, nullptr, nullptr);
}

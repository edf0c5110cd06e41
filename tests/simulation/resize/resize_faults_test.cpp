// A crash or an error at any of the writes of a resize loses nothing.
#include "simulation/world/checks.hpp"

#include "simulation/stories/growing_pair.hpp"

namespace {

using namespace lockstep;
using simulation::far_sectors;
using simulation::growing;
using simulation::near_sectors;
using simulation::second;

struct crash_plan {
    std::uint64_t sectors;
    bool first_dies;
    bool second_dies;
};

// The pair grows, and the machines of the plan lose power when `writes` writes of theirs have
// ended. False if the resize was over before that.
bool crash_in_resize(const crash_plan& plan, unsigned writes) {
    growing it(simulation::small_pair(), 1000 + writes);
    it.up_and_synced();
    it.some_writes_succeed(0, 20);
    it.flush(0, 0);
    it.all_requests_end();
    it.grow_devices(plan.sectors);
    const unsigned watched = plan.first_dies ? 0 : 1;
    const std::uint64_t before = it.nodes[watched]->data_disk(0).writes_ended();
    it.begin_resize(0);
    const std::uint64_t size = it.nodes[0]->data_sectors(0);
    const bool reached = it.run_until(
        [&] { return it.nodes[watched]->data_disk(0).writes_ended() >= before + writes; },
        5 * second);
    const bool over = it.both_have(size) && it.is_in_sync();
    if (!reached || over) {
        return false;
    }
    for (unsigned side = 0; side < 2; ++side) {
        if (side == 0 ? plan.first_dies : plan.second_dies) {
            it.nodes[side]->crash(true);
        }
    }
    for (unsigned side = 0; side < 2; ++side) {
        if (!it.nodes[side]->alive()) {
            it.nodes[side]->start();
            it.expect(it.attach(side), "attached after the crash");
        }
    }
    it.connect_both();
    it.expect(it.wait_in_sync(), "in sync after the crash");
    it.settle();
    it.expect(it.primary(0), "promoted");
    it.expect(it.resize(0).ok, "resize again");
    it.grown_to(plan.sectors);
    return true;
}

void survives_every_crash(const crash_plan& plan) {
    unsigned writes = 0;
    while (crash_in_resize(plan, writes)) {
        ++writes;
    }
    print_message("%u points of crash\n", writes);
    assert_true(writes > 8);
}

void a_primary_that_crashes_at_any_write_of_a_resize_attaches_again(void**) {
    survives_every_crash({far_sectors, true, false});
    survives_every_crash({near_sectors, true, false});
}

void a_secondary_that_crashes_at_any_write_of_a_resize_attaches_again(void**) {
    survives_every_crash({far_sectors, false, true});
    survives_every_crash({near_sectors, false, true});
}

void both_nodes_that_crash_at_any_write_of_a_resize_attach_again(void**) {
    survives_every_crash({far_sectors, true, true});
    survives_every_crash({near_sectors, true, true});
}

// The pair grows, and of node A's writes the one behind `writes` others fails. False if the resize
// was over before that.
bool fail_in_resize(std::uint64_t sectors, unsigned writes) {
    growing it(simulation::small_pair(), 1000 + writes);
    it.up_and_synced();
    it.some_writes_succeed(0, 20);
    it.grow_devices(sectors);
    auto& data = it.nodes[0]->data_disk(0);
    const std::uint64_t before = data.writes_ended();
    it.begin_resize(0);
    const bool reached =
        it.run_until([&] { return data.writes_ended() >= before + writes; }, 5 * second);
    if (!reached) {
        return false;
    }
    data.faults.write_error_permille = 1000;
    const bool failed = it.run_until([&] { return data.errors() > 0; }, 5 * second);
    data.faults.write_error_permille = 0;
    if (!failed || it.state_of(1).disk != state::disk::up_to_date) {
        return false; // the new part is being synced: node A has the only good disk
    }
    it.expect_within([&] { return it.state_of(0).disk == state::disk::diskless; }, "detached");
    it.some_writes_succeed(0, 10);
    it.expect(it.attach(0), "attached again");
    it.expect(it.wait_in_sync(), "in sync again");
    it.expect(it.resize(0).ok, "resize again");
    it.grown_to(sectors);
    it.data_areas_are_equal();
    return true;
}

void any_write_of_a_resize_may_fail(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        unsigned writes = 0;
        while (fail_in_resize(sectors, writes)) {
            ++writes;
        }
        assert_true(writes > 8);
    }
}

void a_disk_that_fails_during_a_resize_is_detached(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        growing it;
        it.up_and_synced();
        it.grow_devices(sectors);
        it.nodes[0]->data_disk(0).faults.write_error_permille = 1000;
        const auto failed = it.resize(0);
        it.expect(!failed.ok, "the resize says that it failed");
        it.expect_within([&] { return it.state_of(0).disk == state::disk::diskless; }, "detached");
        it.some_writes_succeed(0, 10);
        it.nodes[0]->data_disk(0).faults.write_error_permille = 0;
        it.expect(it.attach(0), "attached again");
        it.converge();
    }
}

// From some write of the move on nothing is written for certain. What the peer lacks is known by
// the activity log alone.
void lose_disk_in_resize(std::uint64_t sectors, unsigned writes, unsigned seed) {
    growing it(simulation::small_pair(), seed);
    it.up_and_synced();
    it.disconnect(0);
    it.some_writes_succeed(0, 10);
    auto& data = it.nodes[0]->data_disk(0);
    it.nodes[0]->grow_device(0, sectors);
    const std::uint64_t before = data.writes_ended();
    replica::resize_arguments arguments;
    arguments.assume_peer_has_space = true;
    it.nodes[0]->machine().resize(0, it.nodes[0]->properties_now(0), arguments,
                                  [](const replica::outcome&) {});
    it.run_until([&] { return data.writes_ended() >= before + writes; }, 5 * second);
    data.faults.dead = true;
    it.expect_within([&] { return it.state_of(0).disk == state::disk::diskless; }, "detached");
    data.faults.dead = false;
    it.expect(it.attach(0), "attached again");
    it.nodes[1]->grow_device(0, sectors);
    it.connect_both();
    it.converge();
}

void a_disk_that_dies_in_a_resize_and_comes_back_knows_what_the_peer_lacks(void**) {
    for (const std::uint64_t sectors : {far_sectors, near_sectors}) {
        for (unsigned seed = 1; seed < 60; ++seed) {
            lose_disk_in_resize(sectors, seed % 10, seed);
        }
    }
}

// With pass_on only the peer has that write.
void a_disk_that_fails_a_write_before_the_new_part_is_synced_is_no_source(void**) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true;
    growing it(settings);
    it.up_and_synced();
    simulation::node& primary = *it.nodes[0];
    primary.helper_answers["before-resync-source"].delay = simulation::second;
    primary.helpers_called.clear();
    it.grow_devices(far_sectors);
    it.begin_resize(0);
    it.expect_within([&] { return primary.helpers_called.contains("before-resync-source"); },
                     "the handler runs");
    primary.data_disk(0).faults.write_error_permille = 1000;
    primary.data_disk(0).faults.hung = true;
    it.write(0, 0, 0, 8, true);
    it.run_for(100 * simulation::millisecond);
    primary.data_disk(0).unhang();
    it.all_requests_end();
    primary.data_disk(0).faults = {};
    assert_int_equal(it.writes_failed, 0);
    it.converge();
}

void the_size_of_a_peer_without_data_keeps_no_disk_from_being_attached(void**) {
    growing it;
    it.up_and_synced();
    it.some_writes_succeed(0, 10);
    it.expect(it.secondary(0), "demoted");
    it.await([&](replica::on_outcome done) {
        it.nodes[0]->machine().detach(0, false, std::move(done));
    });
    for (auto& each : it.nodes) {
        each->crash(true);
        each->start();
    }
    it.nodes[1]->grow_device(0, far_sectors);
    simulation::create_metadata(it.nodes[1]->metadata_at(0));
    it.expect(it.attach(1), "a larger disk that is new");
    it.connect_both();
    it.expect_within([&] { return it.both(state::connection::connected); }, "connected");
    it.expect(it.attach(0), "the only disk with data is attached");
    it.converge();
}

// What B says before it has heard of the growth looks like the end of the new part's resync.
void a_state_from_before_the_growth_ends_no_resync(void**) {
    growing it;
    it.up_and_synced();
    const std::uint64_t link = it.nodes[0]->status().peers[simulation::only_peer].link;
    it.grow_devices(far_sectors);
    it.begin_resize(1);
    it.expect_within([&] { return it.size_of(0) > simulation::old_sectors; }, "A has grown");
    it.net.faults.cut = true;
    it.nodes[1]->peer().pause_sync(0, [](const replica::outcome&) {});
    it.expect_within([&] { return it.state_of(0).connection == state::connection::sync_source; },
                     "A is ready");
    it.net.faults.cut = false;
    it.run_for(second);
    it.nodes[1]->peer().resume_sync(0, [](const replica::outcome&) {});
    it.grown_to(far_sectors);
    assert_int_equal(it.nodes[0]->status().peers[simulation::only_peer].link, link);
}

// Such a write needs the activity log of the Secondary. It has arrived there, and waits for the
// flush of another volume, when the log is about to be made anew.
void the_writes_of_a_primary_without_a_disk_wait_while_the_metadata_move(void**) {
    auto settings = simulation::small_pair();
    settings.volumes = 2;
    settings.net.protocol = options::protocol::b;
    for (unsigned turn = 0; turn < 40; ++turn) {
        growing it(settings);
        it.up_and_synced();
        it.await([&](replica::on_outcome done) {
            it.nodes[0]->machine().detach(0, false, std::move(done));
        });
        it.run_for(second);
        it.grow_devices(near_sectors);
        it.nodes[1]->data_disk(1).faults.flush_latency = 20 * simulation::millisecond;
        it.write(0, 1, 0, 8);
        it.all_requests_end();
        it.flush(0, 1);
        it.write(0, 0, 0, 8);
        it.run_for(turn * simulation::millisecond / 2);
        it.begin_resize(1);
        it.all_requests_end();
        assert_int_equal(it.writes_failed, 0);
        it.run_for(second);
        it.expect(it.attach(0), "attached again");
        it.converge();
    }
}

// The first write holds no extent, so nothing waits for its end; which lets the second one go.
void a_write_that_waited_for_another_keeps_out_of_a_log_that_is_made_anew(void**) {
    auto settings = simulation::small_pair();
    settings.disk.al_updates = false;
    for (unsigned turn = 0; turn < 20; ++turn) {
        growing it(settings);
        it.up_and_synced();
        it.run_for(second);
        it.net.faults.delay_max = turn * simulation::millisecond;
        it.write(0, 0, 0, 8);
        it.write(0, 0, 0, 8);
        const auto changed = it.await([&](replica::on_outcome done) {
            it.nodes[0]->machine().change_activity_log(0, simulation::small_pair().disk,
                                                       std::move(done));
        });
        it.expect(changed.ok, "the log is switched on");
        it.all_requests_end();
        it.converge();
    }
}

// It was sent nothing since its error, and has no mark for what the other Primary wrote.
void a_disk_that_is_behind_gets_all_that_it_lacks_with_the_new_part(void**) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true;
    settings.net.allow_two_primaries = true;
    growing it(settings);
    it.up_and_synced();
    it.expect(it.primary(1), "two Primaries");
    it.nodes[0]->data_disk(0).faults.write_error_permille = 1000;
    it.write(0, 0, 0, 8);
    it.all_requests_end();
    it.nodes[0]->data_disk(0).faults = {};
    it.run_for(second);
    it.write(1, 0, 64, 8);
    it.nodes[0]->peer().pause_sync(0, [](const replica::outcome&) {});
    const std::uint64_t link = it.nodes[0]->status().peers[simulation::only_peer].link;
    it.grow_devices(far_sectors);
    it.begin_resize(1);
    it.expect_within([&] { return it.state_of(0).connection == state::connection::paused_sync_t; },
                     "A is the target");
    it.read(0, 0, 64, 8);
    it.all_requests_end();
    it.nodes[0]->peer().resume_sync(0, [](const replica::outcome&) {});
    it.grown_to(far_sectors);
    assert_int_equal(it.nodes[0]->status().peers[simulation::only_peer].link, link);
}

// Each may know of it, or not, when it decides who is the source.
void an_error_at_any_moment_of_a_growth_leaves_nobody_waiting(void**) {
    auto settings = simulation::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true;
    for (unsigned turn = 0; turn < 160; ++turn) {
        growing it(settings);
        it.up_and_synced();
        it.run_for(second);
        it.net.faults.delay_max = 8 * simulation::millisecond;
        it.grow_devices(far_sectors);
        it.begin_resize(turn % 2);
        it.run_for(turn / 4 * simulation::millisecond);
        simulation::disk& failing = it.nodes[turn / 2 % 2]->data_disk(0);
        failing.faults.write_error_permille = 1000;
        it.write(0, 0, 0, 8);
        it.expect_within([&] { return failing.errors() > 0 || it.quiet(); }, "the write fails");
        failing.faults = {};
        it.all_requests_end();
        it.run_for(10 * second);
        it.expect(it.both(state::connection::connected), "every resync has ended");
    }
}

// While it waited for a peer that is dead, the metadata have moved to a later end of the disk.
void a_resize_that_has_waited_leaves_the_metadata_at_the_end_of_the_disk(void**) {
    growing it;
    it.up_and_synced();
    it.run_for(second);
    it.grow_devices(far_sectors);
    bool is_told = false;
    it.net.tamper = [&](unsigned from, replica::channel which, std::vector<std::byte>&) {
        is_told |= from == 1 && which == replica::channel::data;
    };
    it.begin_resize(1);
    it.expect_within([&] { return is_told; }, "B's sizes are on their way");
    it.net.faults.cut_from[0] = true;
    it.begin_resize(0);
    it.nodes[0]->grow_device(0, far_sectors + 4096);
    it.expect_within([&] { return it.state_of(0).connection < state::connection::connected; },
                     "B is missed");
    it.run_for(second);
    it.write(0, 0, 0, 8, true);
    it.all_requests_end();
    it.nodes[0]->crash(false);
    it.net.faults.cut_from = {};
    it.restart(0);
    it.converge();
}

// Both nodes resize, so that the word of one is taken for the answer to the other's; and then the
// Secondary asks for a verify. The new part must not stay marked for ever.
struct crossed_resizes : growing {
    static constexpr replica::instant step = simulation::millisecond / 2;

    static simulation::node_settings settings() {
        auto all = simulation::small_pair();
        all.net.verify_alg = "crc32c";
        return all;
    }
    explicit crossed_resizes(unsigned seed) : growing(settings(), seed) {
        up_and_synced();
        net.faults.delay_max = 6 * step;
    }
    void verify_leaves_no_marks() {
        nodes[1]->peer().verify(0, 0, far_sectors, [](const replica::outcome&) {});
        run_for(20 * second);
        expect(wait_in_sync(), "neither sync nor verify runs any more");
        expect(out_of_sync_kib(0) == 0 && out_of_sync_kib(1) == 0, "nothing stays marked");
        data_areas_are_equal();
    }
};

void a_verify_does_not_take_the_place_of_a_sync_whose_handler_runs(void**) {
    for (unsigned again = 4; again < 8; ++again) {
        for (unsigned later = 0; later < 6; ++later) {
            crossed_resizes it(later + 1);
            it.nodes[1]->grow_device(0, simulation::old_sectors + 32);
            it.expect(it.resize(1).ok, "the peer is told that there is room");
            it.run_for(second);
            it.begin_resize(0);
            it.run_for(again * crossed_resizes::step);
            it.begin_resize(1);
            it.grow_devices(far_sectors);
            it.run_for(later * crossed_resizes::step);
            it.verify_leaves_no_marks();
        }
    }
}

void a_device_that_grows_during_a_verify_is_synced(void**) {
    for (unsigned again = 5; again < 8; ++again) {
        for (unsigned grows = 4; grows < 12; ++grows) {
            for (unsigned later = 1; later < 4; ++later) {
                crossed_resizes it(5);
                it.begin_resize(0);
                it.run_for(again * crossed_resizes::step);
                it.nodes[0]->grow_device(0, far_sectors);
                it.begin_resize(1);
                it.run_for(grows * crossed_resizes::step);
                it.grow_devices(far_sectors);
                it.run_for(later * crossed_resizes::step);
                it.verify_leaves_no_marks();
            }
        }
    }
}

// Each waits for the other one to acknowledge its writes, so neither may stop reading before that.
void two_primaries_that_resize_at_once_do_not_wait_for_each_other(void**) {
    for (unsigned later = 0; later < 24; ++later) {
        auto settings = simulation::small_pair();
        settings.net.allow_two_primaries = true;
        growing it(settings, later + 1);
        it.up_and_synced();
        it.expect(it.primary(1), "both are Primary");
        it.net.faults.delay_max = 8 * simulation::millisecond;
        it.grow_devices(far_sectors);
        const auto both_write = [&it](unsigned times) {
            for (unsigned count = 0; count < times; ++count) {
                it.write(0, 0, 8 * count, 8);
                it.write(1, 0, 4096 + 8 * count, 8);
                it.run_for(simulation::millisecond);
            }
        };
        both_write(2);
        it.begin_resize(0);
        both_write(later);
        it.begin_resize(1);
        both_write(40);
        it.expect_within([&] { return it.quiet(); }, "no write waits for long", 2 * second);
        it.grown_to(far_sectors);
    }
}

// The attach of a disk that has grown begins a new activity log, and is cut off at any write.
void a_log_that_was_begun_anew_in_part_forgets_no_later_write(void**) {
    for (unsigned writes = 1; writes < 10; ++writes) {
        growing it;
        it.nodes[0]->size_option[0] = it.nodes[1]->size_option[0] = 8192;
        it.up_and_synced();
        it.await([&](replica::on_outcome done) {
            it.nodes[1]->machine().detach(0, false, std::move(done));
        });
        it.nodes[1]->size_option[0] = 12288;
        const auto& written = it.nodes[1]->metadata_disk(0).counters.writes;
        const auto before = written;
        it.net.faults.cut = true;
        it.nodes[1]->attach(0, [](const replica::outcome&) {});
        it.expect_within([&] { return written >= before + writes; }, "it writes");
        it.nodes[1]->crash(true);
        it.net.faults.cut = false;
        it.nodes[1]->size_option[0] = 8192;
        it.restart(1);
        it.expect(it.wait_in_sync() && it.secondary(0) && it.primary(1), "B is Primary");
        it.write(1, 0, 0, 8);
        it.all_requests_end();
        it.nodes[1]->crash(true);
        it.nodes[1]->start();
        it.expect(it.attach(1), "B is back");
        it.expect(it.out_of_sync_kib(1) >= 4096, "the log has the extent that was written to");
    }
}

// It is on the disk, holds the activity log, and has to be written once more.
void a_write_that_has_lost_a_conflict_does_not_wait_for_the_resize(void**) {
    for (const unsigned resizes : {0, 1}) {
        auto settings = simulation::small_pair();
        settings.net.allow_two_primaries = true;
        growing it(settings);
        it.up_and_synced();
        it.expect(it.primary(1), "both are Primary");
        it.some_writes_succeed(0, 1);
        it.some_writes_succeed(1, 1);
        it.grow_devices(far_sectors);
        it.net.faults.data_cut_from = {true, true};
        it.write(0, 0, 0, 16);
        it.write(1, 0, 8, 16);
        it.begin_resize(resizes);
        it.run_for(10 * simulation::millisecond);
        it.net.faults.data_cut_from = {};
        it.expect_within([&] { return it.quiet(); }, "no write waits for long", 2 * second);
        it.grown_to(far_sectors);
    }
}

// The end of a connection stores the bitmap, whose new place is the old one of the activity log.
void a_bitmap_that_is_stored_as_the_metadata_moves_does_not_wipe_the_old_log(void**) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        growing it(simulation::small_pair(), seed);
        it.up_and_synced();
        it.net.faults.cut = true;
        it.net.break_connection();
        it.run_for(30 * second);
        it.write(0, 0, 64, 16, true);
        it.expect_within([&] { return it.quiet(); }, "written alone");
        it.run_for(simulation::millisecond);
        auto& device = it.nodes[0]->data_disk(0);
        it.nodes[0]->grow_device(0, near_sectors);
        const std::uint64_t before = device.writes_ended();
        it.begin_resize(0);
        it.nodes[0]->peer().disconnect(true, [](const replica::outcome&) {});
        it.expect_within([&] { return device.writes_ended() > before; }, "the first is written");
        it.nodes[0]->crash(true);
        it.nodes[0]->start();
        it.expect(it.attach(0), "attached again");
        it.net.faults.cut = false;
        it.connect_both();
        it.converge();
    }
}

// What the peer has sent for the growth arrives as if it were the answer to the attach.
void the_bitmap_of_a_growth_is_not_that_of_an_attach(void**) {
    auto settings = simulation::small_pair();
    settings.external_metadata = true;
    settings.disk.on_io_error = options::on_io_error::pass_on;
    growing it(settings);
    it.up_and_synced();
    it.nodes[0]->data_disk(0).faults.write_error_permille = 1000;
    it.some_writes_succeed(0, 1, 0, 256);
    it.nodes[0]->data_disk(0).faults.write_error_permille = 0;
    it.run_for(simulation::second);
    it.grow_devices(far_sectors);
    it.begin_resize(1);
    it.expect_within(
        [&] {
            return it.nodes[1]->peer().state_of(0).connection == state::connection::wf_bitmap_s;
        },
        "B sends its bitmap");
    it.net.faults.data_cut_from[1] = true;
    it.await(
        [&](replica::on_outcome done) { it.nodes[0]->machine().detach(0, true, std::move(done)); });
    it.write(0, 0, 8192, 8, true);
    it.run_for(20 * simulation::millisecond);
    it.nodes[0]->attach(0, [](const replica::outcome&) {});
    it.run_for(50 * simulation::millisecond);
    it.net.faults.data_cut_from[1] = false;
    it.expect_within([&] { return it.state_of(0).disk == state::disk::up_to_date; }, "A has all");
    it.expect(simulation::missing_on(it, 0, 0).empty(), "also what was written without its disk");
    it.converge();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_that_crashes_at_any_write_of_a_resize_attaches_again),
        cmocka_unit_test(a_secondary_that_crashes_at_any_write_of_a_resize_attaches_again),
        cmocka_unit_test(both_nodes_that_crash_at_any_write_of_a_resize_attach_again),
        cmocka_unit_test(any_write_of_a_resize_may_fail),
        cmocka_unit_test(a_disk_that_fails_during_a_resize_is_detached),
        cmocka_unit_test(a_disk_that_dies_in_a_resize_and_comes_back_knows_what_the_peer_lacks),
        cmocka_unit_test(a_disk_that_fails_a_write_before_the_new_part_is_synced_is_no_source),
        cmocka_unit_test(the_size_of_a_peer_without_data_keeps_no_disk_from_being_attached),
        cmocka_unit_test(a_state_from_before_the_growth_ends_no_resync),
        cmocka_unit_test(the_writes_of_a_primary_without_a_disk_wait_while_the_metadata_move),
        cmocka_unit_test(a_write_that_waited_for_another_keeps_out_of_a_log_that_is_made_anew),
        cmocka_unit_test(a_disk_that_is_behind_gets_all_that_it_lacks_with_the_new_part),
        cmocka_unit_test(an_error_at_any_moment_of_a_growth_leaves_nobody_waiting),
        cmocka_unit_test(a_resize_that_has_waited_leaves_the_metadata_at_the_end_of_the_disk),
        cmocka_unit_test(a_verify_does_not_take_the_place_of_a_sync_whose_handler_runs),
        cmocka_unit_test(a_device_that_grows_during_a_verify_is_synced),
        cmocka_unit_test(two_primaries_that_resize_at_once_do_not_wait_for_each_other),
        cmocka_unit_test(a_log_that_was_begun_anew_in_part_forgets_no_later_write),
        cmocka_unit_test(a_write_that_has_lost_a_conflict_does_not_wait_for_the_resize),
        cmocka_unit_test(a_bitmap_that_is_stored_as_the_metadata_moves_does_not_wipe_the_old_log),
        cmocka_unit_test(the_bitmap_of_a_growth_is_not_that_of_an_attach),
    };
    return cmocka_run_group_tests_name("simulation_resize_faults", tests, nullptr, nullptr);
}

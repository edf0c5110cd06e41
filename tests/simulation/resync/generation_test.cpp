// A generation tells whose data are newer. Whoever has writes that the other one lacks has a newer
// one, whatever happens to both before they meet again.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::story;
using state::connection;

void suspend_io(story& it, unsigned side) {
    it.await(
        [&](replica::on_outcome done) { it.nodes[side]->machine().suspend_io(std::move(done)); });
}

void meet_as_in_kernel_peers(story& it) {
    it.disconnect(it.a);
    it.net.dialect.marked = false;
    it.connect_both();
    it.converge();
}

void crash_both(story& it) {
    for (auto& each : it.nodes) {
        each->crash(true);
    }
    it.models[0].forget_unflushed();
    for (const unsigned side : {it.a, it.b}) {
        it.nodes[side]->start();
        it.expect(it.attach(side), "attached again");
    }
    it.connect_both();
}

// The generation that is due when I/O is resumed is made, though it never is.
void a_primary_that_is_demoted_while_suspended_has_what_the_peer_lacks(void**) {
    auto settings = story::small_pair();
    settings.net.protocol = options::protocol::a;
    story it(settings);
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    suspend_io(it, it.a);
    suspend_io(it, it.b);
    it.wait([&] { return it.volume(it.a).at[only_peer].state.connection < connection::connected; },
            "alone");
    it.expect(it.secondary(it.a), "A is demoted");
    it.wait([&] { return it.volume(it.b).at[only_peer].state.connection < connection::connected; },
            "alone");
    it.expect(it.primary(it.b), "B is promoted, and writes nothing");
    it.net.faults.cut = false;
    crash_both(it);
    it.converge();
}

// Its disk has failed them, and is good again later. The peer did not know yet that it alone had
// them.
void writes_that_a_disk_has_failed_are_there_after_both_have_crashed(void**) {
    using policy = options::on_io_error;
    for (const auto on_error : {policy::detach, policy::call_local_io_error}) {
        for (unsigned count = 0; count < 40; ++count) {
            auto settings = story::small_pair();
            settings.disk.on_io_error = on_error;
            settings.external_metadata = true;
            story it(settings);
            it.run_for(count * simulation::millisecond);
            it.break_writes(it.a);
            it.write(it.a, 0, 0, 8, true);
            it.wait_quiet();
            it.break_writes(it.a, false);
            crash_both(it);
            it.converge();
        }
    }
}

void so_is_what_was_flushed_while_it_failed(void**) {
    using policy = options::on_io_error;
    for (const auto on_error : {policy::detach, policy::call_local_io_error}) {
        for (unsigned count = 0; count < 40; ++count) {
            auto settings = story::small_pair();
            settings.disk.on_io_error = on_error;
            settings.external_metadata = true;
            story it(settings);
            it.run_for(count * simulation::millisecond);
            it.write(it.a, 0, 0, 8);
            it.wait_quiet();
            it.break_writes(it.a);
            it.write(it.a, 0, 64, 8);
            it.run_for(count * simulation::millisecond / 10);
            it.flush(it.a, 0);
            it.wait([&] { return it.nodes[it.a]->requests_open() <= 1; }, "the flush ends");
            it.expect(it.flushes_failed == 0, "flushed");
            it.break_writes(it.a, false);
            crash_both(it);
            it.converge();
        }
    }
}

// It crashed, and then A's disk was dropped before it had a generation of its own. For the users of
// A the peer's data would be from yesterday.
void a_peer_that_has_lost_writes_does_not_stand_in_for_the_disk_that_has_them(void**) {
    for (unsigned count = 0; count < 20; ++count) {
        story it(story::small_pair());
        it.run_for(count * simulation::millisecond);
        it.write(it.a, 0, 0, 64);
        it.wait_quiet();
        it.nodes[it.a]->data_disk(0).faults.hung = true;
        it.nodes[it.b]->crash(true);
        it.wait(
            [&] { return it.volume(it.a).at[only_peer].state.connection < connection::connected; },
            "alone");
        it.await([&](replica::on_outcome done) {
            it.nodes[it.a]->machine().detach(0, true, std::move(done));
        });
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B is back");
        it.connect_both();
        it.run_for(2 * simulation::second);
        it.read(it.a, 0, 0, 64);
        it.run_for(2 * simulation::second);
        it.nodes[it.a]->data_disk(0).unhang();
        it.run_for(simulation::second);
        it.expect(it.attach(it.a), "A has its disk again");
        it.connect_both();
        it.converge();
    }
}

// The same if A's disk is dropped before A has noticed the crash.
void nor_where_that_disk_was_dropped_before_the_crash_was_noticed(void**) {
    for (unsigned count = 0; count < 20; ++count) {
        story it(story::small_pair());
        for (std::uint64_t block = 0; block <= count; ++block) {
            it.write(it.a, 0, 8 * block, 8);
        }
        it.wait_quiet();
        it.nodes[it.b]->crash(false);
        it.await([&](replica::on_outcome done) {
            it.nodes[it.a]->machine().detach(0, true, std::move(done));
        });
        it.wait(
            [&] { return it.volume(it.a).at[only_peer].state.connection < connection::connected; },
            "alone");
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B is back");
        it.connect_both();
        it.run_for(2 * simulation::second);
        it.read(it.a, 0, 0, 8 * (count + 1));
        it.run_for(2 * simulation::second);
        it.expect(it.attach(it.a), "A has its disk again");
        it.connect_both();
        it.converge();
    }
}

// The same where the one that has crashed was the Primary, and A's disk is dropped as A takes its
// place.
void nor_does_a_primary_that_has_lost_them_for_its_successor(void**) {
    for (unsigned count = 0; count < 20; ++count) {
        story it(story::small_pair());
        it.expect(it.secondary(it.a) && it.primary(it.b), "B is Primary");
        it.run_for(count * simulation::millisecond);
        it.write(it.b, 0, 0, 64);
        it.wait_quiet();
        it.nodes[it.a]->data_disk(0).faults.hung = true;
        it.nodes[it.b]->crash(true);
        it.nodes[it.a]->machine().primary(false, [](const replica::outcome&) {});
        it.wait([&] { return it.nodes[it.a]->state().role == state::role::primary; }, "promoted");
        it.await([&](replica::on_outcome done) {
            it.nodes[it.a]->machine().detach(0, true, std::move(done));
        });
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B is back");
        it.connect_both();
        it.run_for(2 * simulation::second);
        it.read(it.a, 0, 0, 64);
        it.run_for(2 * simulation::second);
        it.nodes[it.a]->data_disk(0).unhang();
        it.run_for(simulation::second);
        it.expect(it.attach(it.a), "A has its disk again");
        it.connect_both();
        it.converge();
    }
}

// Its engine was killed meanwhile, which takes nothing from its disk: it is the source
// nevertheless.
void who_has_stayed_is_not_overwritten_by_a_primary_that_lost_power(void**) {
    for (unsigned count = 0; count < 20; ++count) {
        story it(story::small_pair());
        it.run_for(count * simulation::millisecond);
        for (std::uint64_t block = 0; block < 8; ++block) {
            it.write(it.a, 0, 8 * block, 8);
        }
        it.wait_quiet();
        it.nodes[it.a]->crash(true);
        it.nodes[it.b]->kill();
        for (const unsigned side : {it.a, it.b}) {
            it.nodes[side]->start();
            it.expect(it.attach(side), "attached again");
        }
        it.connect_both();
        it.converge();
    }
}

// Nor is its disk older because it was detached for a moment: what is written without a disk has
// another generation.
void so_is_who_had_detached_its_disk_meanwhile(void**) {
    for (const bool force : {false, true}) {
        for (unsigned count = 0; count < 20; ++count) {
            story it(story::small_pair());
            it.run_for(count * simulation::millisecond);
            for (std::uint64_t block = 0; block < 8; ++block) {
                it.write(it.a, 0, 8 * block, 8);
            }
            it.wait_quiet();
            it.nodes[it.a]->crash(true);
            it.run_for(simulation::second);
            it.await([&](replica::on_outcome done) {
                it.nodes[it.b]->machine().detach(0, force, std::move(done));
            });
            it.run_for(simulation::second);
            it.expect(it.attach(it.b), "B has its disk again");
            it.nodes[it.a]->start();
            it.expect(it.attach(it.a), "A is back");
            it.connect_both();
            it.converge();
        }
    }
}

// The superblock of its demotion is still on its way when it is Primary again, and alone: what it
// writes then is found in the activity log, which is read after a Primary only.
void who_is_promoted_right_after_its_demotion_knows_what_it_wrote(void**) {
    constexpr std::uint64_t elsewhere = 512; // and its extent is in the log still
    for (simulation::instant after = 0; after < 2 * simulation::millisecond;
         after += simulation::millisecond / 4) {
        story it(story::small_pair());
        it.net.faults.cut = true;
        it.write(it.a, 0, 0, 8, true);
        it.wait_quiet(); // alone, with a generation of its own
        it.nodes[it.a]->machine().secondary([](const replica::outcome&) {});
        it.run_for(after);
        it.nodes[it.a]->machine().primary(false, [](const replica::outcome&) {});
        it.write(it.a, 0, elsewhere, 8, true);
        it.wait_quiet();
        it.nodes[it.a]->crash(true);
        it.nodes[it.a]->start();
        it.expect(it.attach(it.a), "A is back");
        it.net.faults.cut = false;
        it.connect_both();
        it.converge();
    }
}

// A Primary leaves, and what it has just sent arrives after its peer has agreed. Its disk fails
// before that can say so, and the machine goes down.
void what_came_from_a_primary_that_had_left_is_known(void**) {
    for (simulation::instant after = 0; after < 3 * simulation::millisecond;
         after += simulation::millisecond / 8) {
        auto settings = story::small_pair();
        settings.external_metadata = true;
        story it(settings);
        it.nodes[it.a]->peer().disconnect(false, [](const replica::outcome&) {});
        it.run_for(after);
        it.nodes[it.a]->metadata_disk(0).faults.dead = true;
        it.write(it.a, 0, 0, 8); // the first there: the activity log can't be written
        it.run_for(3 * simulation::millisecond);
        it.nodes[it.a]->crash(true);
        it.nodes[it.a]->metadata_disk(0).faults.dead = false;
        it.nodes[it.a]->start();
        it.expect(it.attach(it.a), "A is back");
        it.connect_both();
        it.converge();
    }
}

// The disk of the source had failed before it said that the resync was over. A base and marks look
// like writes; but these marks are of the part by which the disk has grown meanwhile.
void the_new_part_of_a_disk_is_no_change_of_its_own(void**) {
    story it(story::small_pair());
    auto& b = *it.nodes[it.b];
    it.await([&](replica::on_outcome done) { b.machine().detach(0, false, std::move(done)); });
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    auto stored = simulation::read_superblock(b.metadata_at(0));
    stored.uuids.bitmap = 0x4711471147114710U;
    simulation::write_superblock(b.metadata_at(0), stored);
    for (auto& each : it.nodes) {
        each->grow_device(0, 2 * each->data_disk(0).sectors());
    }
    it.disconnect(it.b);
    it.connect_both();
    it.wait([&] { return b.state().connection == connection::connected; }, "connected again");
    it.expect(it.attach(it.b), "the disk is attached");
    it.converge();
}

// A sync that a command has asked for leaves the generation as it is, until the target takes part.
void a_primary_that_wrote_alone_and_lost_its_disk_does_not_go_on_with_the_old_data(void**) {
    story it(story::small_pair());
    auto& a = *it.nodes[it.a];
    it.handler_hangs(it.b, "before-resync-target");
    it.await([&](replica::on_outcome done) { a.peer().invalidate_remote(0, std::move(done)); });
    it.wait_called(it.b, "before-resync-target");
    it.await([&](replica::on_outcome done) { a.peer().disconnect(true, std::move(done)); });
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.await([&](replica::on_outcome done) { a.machine().detach(0, true, std::move(done)); });
    it.connect_both();
    it.run_for(5 * simulation::second);
    it.read(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.reads_failed == 1, "a read fails, in place of returning what was overwritten");
    it.handler_exits(it.b, "before-resync-target", 0);
    it.expect(it.attach(it.a), "the disk is back");
    it.connect_both();
    it.converge();
}

void a_source_whose_disk_hung_at_the_end_of_the_resync_has_no_changes_of_its_own(void**) {
    story it(story::small_pair());
    auto& a = *it.nodes[it.a];
    it.disconnect(it.b);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.secondary(it.a), "A is demoted");
    it.connect_both();
    it.wait([&] { return it.volume(it.b).at[only_peer].received_kib != 0; },
            "the block has arrived");
    a.data_disk(0).faults.hung = true;
    it.expect(it.wait_in_sync() && it.primary(it.b), "B is in sync, and promoted");
    it.await([&](replica::on_outcome done) { a.machine().detach(0, true, std::move(done)); });
    a.data_disk(0).faults.dead = true;
    a.data_disk(0).unhang();
    it.run_for(simulation::second);
    a.data_disk(0).faults.dead = false;
    it.expect(it.attach(it.a), "the disk is back");
    it.converge();
}

// What it said while it waited for leave to detach still calls its disk good.
void a_disk_that_has_leave_to_go_does_not_count_again(void**) {
    story it(story::small_pair());
    auto& b = *it.nodes[it.b];
    it.net.faults.cut_from[it.a] = true;
    b.machine().detach(0, false, [](const replica::outcome&) {});
    it.wait([&] { return it.peer_disk_of(it.a) == state::disk::failed; }, "the Primary agrees");
    b.peer().pause_sync(0, [](const replica::outcome&) {});
    it.wait([&] { return it.volume(it.a).at[only_peer].state.sync_paused_peer; },
            "it hears of something else");
    it.expect(it.peer_disk_of(it.a) == state::disk::failed, "and goes on without that disk");
}

// Each start pushes an identifier out of the history. An old peer can't tell that it has missed
// one.
void a_target_that_misses_start_after_start_stays_related(void**) {
    using simulation::story;
    story it(story::small_pair());
    it.net.dialect.version_max = 92;
    it.disconnect(story::a);
    it.write(story::a, 0, 0, 8);
    it.wait_quiet();
    auto stored = simulation::read_superblock(it.nodes[story::b]->metadata_at(0));
    it.nodes[story::b]->crash(true);
    stored.uuids.history = {0x1110, 0x2220}; // of a life of its own
    simulation::write_superblock(it.nodes[story::b]->metadata_at(0), stored);
    it.nodes[story::b]->start();
    it.expect(it.attach(story::b), "B is back");
    it.handler_hangs(story::b, "before-resync-target");
    for (unsigned start = 1; start <= 5; ++start) {
        it.connect_both();
        it.wait_called(story::b, "before-resync-target", start);
        it.disconnect(story::a);
    }
    it.handler_exits(story::b, "before-resync-target", 0);
    it.connect_both();
    it.converge();
}

// Each start pushes the one before into the history, which has two places.
void a_target_that_stored_no_start_of_a_resync_is_still_known(void**) {
    auto settings = story::small_pair();
    settings.external_metadata = true;
    story it(settings);
    it.disconnect(it.b);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.connect_both();
    it.wait([&] { return it.disk_of(it.b) == state::disk::outdated; }, "B is behind");
    it.nodes[it.b]->metadata_disk(0).faults.hung = true;
    const auto is_target = [&] {
        return it.volume(it.b).at[only_peer].state.connection == connection::sync_target;
    };
    for (int start = 0; start < 4; ++start) {
        it.net.break_connection();
        it.wait([&] { return !is_target(); }, "the link is lost");
        it.wait(is_target, "a resync begins");
    }
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->metadata_disk(0).faults = {};
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.connect_both();
    it.converge();
}

// Else both have crashed as Primaries of one generation, and either may become the source.
void the_peer_is_promoted_only_when_the_demotion_is_stored(void**) {
    auto settings = simulation::story::small_pair();
    settings.net.protocol = options::protocol::a;
    simulation::story it(settings);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.nodes[it.a]->metadata_disk(0).faults.flush_latency = simulation::second;
    bool is_stored = false;
    it.nodes[it.a]->machine().secondary([&](const replica::outcome&) { is_stored = true; });
    it.wait([&] { return it.nodes[it.b]->state().peer_role == state::role::secondary; }, "told");
    it.expect(!is_stored, "before its disk says so");
    it.expect(it.primary(it.b), "B is promoted");
    assert_true(is_stored);
}

// The write is marked when the link is lost, and completed when the two have met again.
void a_primary_that_is_suspended_by_hand_resyncs_an_in_kernel_peer(void**) {
    simulation::story it(simulation::story::small_pair());
    it.net.dialect.marked = false;
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.run_for(simulation::second);
    it.nodes[it.a]->machine().suspend_io([](const replica::outcome&) {});
    it.wait([&] { return it.nodes[it.b]->state().connection < state::connection::connected; },
            "the link is lost, for the idle peer too");
    it.net.faults.cut = false;
    it.run_for(30 * simulation::second);
    it.nodes[it.a]->machine().resume_io([](const replica::outcome&) {});
    it.wait_quiet();
    it.converge();
}

// The peer may have lost what it had not flushed, and nobody asks it that before it is promoted.
void who_is_demoted_while_suspended_by_hand_has_a_generation_only_for_marks(void**) {
    for (const bool has_written : {true, false}) {
        story it(story::small_pair());
        auto& a = *it.nodes[it.a];
        if (has_written) {
            it.nodes[it.b]->data_disk(0).faults.flush_latency = simulation::second;
            it.write(it.a, 0, 0, 8);
            it.wait_quiet();
        }
        a.machine().suspend_io([](const replica::outcome&) {});
        it.await([&](replica::on_outcome done) { a.peer().disconnect(true, std::move(done)); });
        assert_int_equal(it.volume(it.a).at[only_peer].out_of_sync_kib != 0, has_written);
        it.expect(it.secondary(it.a), "A is demoted");
        it.await([&](replica::on_outcome done) { a.machine().resume_io(std::move(done)); });
        it.run_for(5 * simulation::second);
        a.metadata_disk(0).write_back();
        assert_int_equal(simulation::read_superblock(a.metadata_at(0)).uuids.bitmap != 0,
                         has_written);
        it.expect(has_written || it.primary(it.b), "B is promoted if it has all");
        it.connect_both();
        it.converge();
    }
}

// The handler keeps the peer from hearing of that loss. Which of two crashed Primaries would be the
// source is a matter of chance.
void a_disk_that_is_lost_with_its_demotion_does_not_overwrite_the_next_primary(void**) {
    for (unsigned timing = 0; timing < 8; ++timing) {
        auto settings = story::small_pair();
        settings.net.protocol = options::protocol::a;
        settings.disk.on_io_error = options::on_io_error::call_local_io_error;
        story it(settings);
        it.random = simulation::random_source(timing);
        it.handler_hangs(it.a, "local-io-error");
        it.nodes[it.a]->metadata_disk(0).faults.dead = true;
        it.nodes[it.a]->metadata_disk(0).faults.flush_latency = 40 * simulation::millisecond;
        it.nodes[it.a]->machine().secondary([](const replica::outcome&) {});
        it.run_for((timing + 1) * 10 * simulation::millisecond);
        it.expect(it.primary(it.b), "B is promoted");
        it.net.faults.cut = true;
        it.write(it.b, 0, 0, 8, true);
        it.wait_quiet();
        it.net.faults.cut = false;
        it.nodes[it.a]->metadata_disk(0).faults = {};
        crash_both(it);
        it.converge();
    }
}

// By its superblock the peer is still the source of the last resync, and good.
void a_write_that_the_last_source_refuses_survives_the_crash_of_both(void**) {
    using options::on_io_error;
    for (const auto policy : {on_io_error::call_local_io_error, on_io_error::pass_on}) {
        auto settings = story::small_pair();
        settings.external_metadata = true;
        settings.disk.on_io_error = policy;
        story it(settings);
        it.handler_hangs(it.b, "local-io-error");
        it.nodes[it.a]->machine().invalidate(0, [](const replica::outcome&) {});
        it.wait([&] { return it.disk_of(it.a) == state::disk::inconsistent; }, "a resync");
        it.wait([&] { return it.disk_of(it.a) == state::disk::up_to_date; }, "A has finished");
        it.nodes[it.b]->metadata_disk(0).faults.flush_latency = 5 * simulation::second;
        it.nodes[it.b]->data_disk(0).faults.flush_latency = 5 * simulation::second;
        it.expect(it.wait_in_sync(), "B has, too");
        it.break_writes(it.b);
        it.write(it.a, 0, 0, 64, true);
        it.wait_quiet();
        it.nodes[it.b]->metadata_disk(0).faults = it.nodes[it.b]->data_disk(0).faults = {};
        crash_both(it);
        it.converge();
    }
}

void who_replaces_an_in_kernel_primary_while_suspended_by_hand_is_its_source(void**) {
    auto settings = story::small_pair();
    settings.disk.fencing = options::fencing::resource_and_stonith;
    story it(settings);
    meet_as_in_kernel_peers(it);
    suspend_io(it, it.b);
    it.write(it.a, 0, 0, 512);
    it.wait_quiet();
    it.nodes[it.a]->crash(true);
    it.run_for(simulation::second);
    it.handler_exits(it.b, "fence-peer", 7);
    it.expect(it.primary(it.b) && it.secondary(it.b), "B is Primary for a moment");
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.converge();
}

// The Primary is demoted before the peer's STATE tells of that failure.
void an_in_kernel_peer_gets_what_it_has_refused_under_any_protocol(void**) {
    for (const auto protocol : {options::protocol::a, options::protocol::b, options::protocol::c}) {
        auto settings = story::small_pair();
        settings.net.protocol = protocol;
        settings.external_metadata = true;
        settings.disk.on_io_error = options::on_io_error::detach;
        story it(settings);
        meet_as_in_kernel_peers(it);
        it.net.faults.data_cut_from[it.b] = true;
        it.break_writes(it.b);
        it.write(it.a, 0, 0, 64, true);
        it.expect(it.secondary(it.a), "A is demoted");
        it.net.faults = {};
        it.run_for(simulation::second);
        it.break_writes(it.b, false);
        it.expect(it.attach(it.b), "B has its disk again");
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_that_is_demoted_while_suspended_has_what_the_peer_lacks),
        cmocka_unit_test(writes_that_a_disk_has_failed_are_there_after_both_have_crashed),
        cmocka_unit_test(so_is_what_was_flushed_while_it_failed),
        cmocka_unit_test(a_peer_that_has_lost_writes_does_not_stand_in_for_the_disk_that_has_them),
        cmocka_unit_test(nor_where_that_disk_was_dropped_before_the_crash_was_noticed),
        cmocka_unit_test(nor_does_a_primary_that_has_lost_them_for_its_successor),
        cmocka_unit_test(who_has_stayed_is_not_overwritten_by_a_primary_that_lost_power),
        cmocka_unit_test(so_is_who_had_detached_its_disk_meanwhile),
        cmocka_unit_test(who_is_promoted_right_after_its_demotion_knows_what_it_wrote),
        cmocka_unit_test(what_came_from_a_primary_that_had_left_is_known),
        cmocka_unit_test(the_new_part_of_a_disk_is_no_change_of_its_own),
        cmocka_unit_test(
            a_primary_that_wrote_alone_and_lost_its_disk_does_not_go_on_with_the_old_data),
        cmocka_unit_test(
            a_source_whose_disk_hung_at_the_end_of_the_resync_has_no_changes_of_its_own),
        cmocka_unit_test(a_disk_that_has_leave_to_go_does_not_count_again),
        cmocka_unit_test(a_target_that_misses_start_after_start_stays_related),
        cmocka_unit_test(a_target_that_stored_no_start_of_a_resync_is_still_known),
        cmocka_unit_test(the_peer_is_promoted_only_when_the_demotion_is_stored),
        cmocka_unit_test(a_primary_that_is_suspended_by_hand_resyncs_an_in_kernel_peer),
        cmocka_unit_test(who_is_demoted_while_suspended_by_hand_has_a_generation_only_for_marks),
        cmocka_unit_test(a_disk_that_is_lost_with_its_demotion_does_not_overwrite_the_next_primary),
        cmocka_unit_test(a_write_that_the_last_source_refuses_survives_the_crash_of_both),
        cmocka_unit_test(who_replaces_an_in_kernel_primary_while_suspended_by_hand_is_its_source),
        cmocka_unit_test(an_in_kernel_peer_gets_what_it_has_refused_under_any_protocol),
    };
    return cmocka_run_group_tests_name("generation", tests, nullptr, nullptr);
}

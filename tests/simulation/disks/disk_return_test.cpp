// Disks that go and come back while other things happen.
#include "kernel/state/generation.hpp"
#include "simulation/stories/fenced_pair.hpp"
#include "simulation/world/metadata_tools.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::fenced_pair;
using simulation::instant;
using simulation::millisecond;
using simulation::second;
using state::connection;
using state::disk;

simulation::node_settings with_external_metadata() {
    auto settings = simulation::fencing_settings(simulation::stonith);
    settings.external_metadata = true;
    return settings;
}

void detach(fenced_pair& it, unsigned side) {
    it.await([&](replica::on_outcome done) {
        it.nodes[side]->machine().detach(0, false, std::move(done));
    });
}

// Its users wait for an answer, and keep the device from being demoted.
void what_neither_disk_has_ends_with_an_error(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet(); // the activity log has the extent
    auto& its_disk = it.nodes[it.a]->data_disk(0);
    it.break_writes(it.a);
    its_disk.faults.hung = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    its_disk.unhang();
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A has neither disk nor peer");
    it.handler_exits(it.b, "fence-peer", 4);
    it.expect(it.primary(it.b), "B goes on");
    it.net.faults.cut = false;
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 1);
    it.expect(it.secondary(it.a), "nobody uses A any more");
}

void a_primary_is_demoted_while_its_disk_is_attached(void**) {
    for (instant after = 0; after < 10'000'000; after += 250'000) {
        fenced_pair it;
        it.handler_exits(it.a, "fence-disk", 4);
        it.write(it.a, 0, 0, 8);
        it.wait_quiet();
        detach(it, it.a);
        bool attached = false;
        it.nodes[it.a]->attach(0, [&](const replica::outcome& got) { attached = got.ok; });
        it.run_for(after);
        it.expect(it.secondary(it.a), "demoted");
        it.wait([&] { return attached; }, "attached");
        it.converge();
    }
}

// All was frozen meanwhile: a generation of its own would look like a split brain later.
void a_peer_that_was_resynced_while_all_was_frozen_has_the_same_generation(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.handler_hangs(it.a, "fence-disk");
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    detach(it, it.b);
    it.net.faults.cut = false;
    it.wait([&] { return it.peer_disk_of(it.a) == disk::diskless; }, "B is back without its disk");
    it.expect(it.attach(it.b), "and has it again");
    it.converge();
    it.expect(!it.frozen(), "A goes on");
    it.wait_quiet();
    const auto generation = [&](unsigned side) {
        return state::identity(read_superblock(it.nodes[side]->metadata_at(0)).uuids.current);
    };
    it.run_for(second);
    assert_true(generation(it.a) == generation(it.b));
}

// What a Primary has in flight is marked when it hears that the peer has no disk. The peer attaches
// one at that moment, and hears at once what was said before.
void a_disk_is_compared_with_what_the_peer_says_when_it_knows_of_it(void**) {
    fenced_pair it(with_external_metadata());
    it.handler_hangs(it.a, "fence-peer");
    it.handler_hangs(it.a, "fence-disk");
    it.net.faults.cuts_anywhere = false;
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    detach(it, it.b);
    auto& metadata_of_b = it.nodes[it.b]->metadata_disk(0);
    metadata_of_b.faults.hung = true;
    it.nodes[it.b]->attach(0, [](const replica::outcome&) {});
    it.net.faults.cut = false;
    it.net.faults.data_cut_from[it.b] = true;
    it.wait(
        [&] {
            return it.volume(it.b).at[only_peer].state.connection == connection::wf_report_params;
        },
        "B tells that it has no disk");
    it.net.faults.cut_from[it.a] = true;
    it.net.faults.data_cut_from[it.b] = false;
    it.wait([&] { return it.peer_disk_of(it.a) == disk::diskless; }, "A has heard that");
    metadata_of_b.unhang();
    it.wait([&] { return it.disk_of(it.b) == disk::negotiating; }, "B has its disk again");
    it.net.faults.cut_from[it.a] = false;
    it.converge();
    it.wait_quiet();
}

// Nor is it UpToDate if the peer is lost before it has said anything of it: without a disk this
// node had heard of newer data.
void a_disk_that_was_never_compared_is_behind_what_the_peer_had_shown(void**) {
    fenced_pair it(with_external_metadata());
    it.handler_exits(it.a, "fence-peer", 4);
    it.lose_link();
    detach(it, it.b);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.net.faults.cut = false;
    it.wait([&] { return it.volume(it.b).at[only_peer].state.connection == connection::connected; },
            "B sees A's data");
    it.net.faults.cut_from[it.a] = true;
    it.expect(it.attach(it.b), "B has its disk again");
    it.net.break_connection();
    it.wait([&] { return it.disk_of(it.b) == disk::outdated; }, "and knows that it is old");
}

// lockstepd outdates the disk of a peer that is left out, also one that waits for the Primary's
// word on it: that one lacks a write, and is not good without that word.
void a_disk_that_is_outdated_while_it_is_compared_is_not_good(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    detach(it, it.b);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.net.faults.cut_from[it.a] = true;
    it.nodes[it.b]->attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.b) == disk::negotiating; }, "B waits for A's word");
    const auto outdated = it.await(
        [&](replica::on_outcome done) { it.nodes[it.b]->machine().outdate(0, std::move(done)); });
    it.expect(outdated.ok && it.disk_of(it.b) == disk::negotiating, "and goes on waiting");
    it.lose_link();
    it.wait([&] { return it.disk_of(it.b) == disk::outdated; }, "which does not come");
    it.net.faults.cut_from[it.a] = false;
    it.net.faults.cut = false;
    it.converge();
}

// A went on alone, and loses its disk before that says so, and before it has compared: B's is the
// data in use, though B has decided to get something from A. It has to know that when both restart.
// (A peer that was fenced is not used so: see both_disks_test.cpp.)
void a_disk_that_a_primary_takes_for_its_own_is_not_behind(void**) {
    auto settings = with_external_metadata();
    settings.disk.fencing = options::fencing::dont_care;
    fenced_pair it(settings);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    auto& metadata_of_a = it.nodes[it.a]->metadata_disk(0);
    metadata_of_a.faults.hung = true;
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    it.run_for(second);
    it.net.faults.cut = false;
    it.wait(
        [&] {
            return it.volume(it.a).at[only_peer].state.connection == connection::wf_report_params;
        },
        "A tells of its generation");
    it.net.faults.cut_from[it.b] = true;
    it.wait(
        [&] { return it.volume(it.b).at[only_peer].state.connection == connection::wf_bitmap_t; },
        "B is to get what A has written alone");
    metadata_of_a.faults.write_error_permille = 1000;
    metadata_of_a.unhang();
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A's disk has failed");
    it.net.faults.cut_from[it.b] = false;
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 0);
    it.expect(it.disk_of(it.b) == disk::up_to_date, "only B has the write");
}

// It was told that it is out; what it goes on holding is for the disk over there.
void a_peer_that_is_back_without_its_disk_releases_nobody(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-peer", 6);
    it.handler_hangs(it.a, "fence-disk");
    it.lose_link();
    it.write_frozen();
    detach(it, it.b);
    it.net.faults.cut = false;
    it.wait_called(it.a, "fence-disk");
    it.run_for(5 * second);
    it.expect(it.frozen() && !it.quiet(), "nobody has said that B's disk does not count");
    it.expect(it.attach(it.b), "it has it again");
    it.converge();
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 0);
}

// The disk has failed it, and the peer was lost before it could answer.
void a_read_that_waits_for_data_gets_it_from_the_disk_that_is_back(void**) {
    auto settings = simulation::fencing_settings(options::fencing::dont_care);
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    fenced_pair it(settings);
    it.net.faults.cut = true;
    it.break_reads(it.a);
    it.read(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A's disk has failed");
    it.lose_link();
    it.break_reads(it.a, false);
    it.expect(it.attach(it.a), "it is good again");
    it.wait_quiet();
    assert_int_equal(it.reads_failed, 0);
}

// Frozen, since one volume has no data left. Another one has a write and a flush on their way as
// the link breaks: they are kept, also while the two are connected again, and that volume has no
// data yet.
void what_was_kept_for_the_peer_is_sent_when_the_data_are_back(void**) {
    for (const bool by_hand : {false, true}) {
        auto settings = simulation::fencing_settings(options::fencing::dont_care);
        settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
        settings.volumes = 2;
        fenced_pair it(settings);
        detach(it, it.b);
        it.net.faults.cut = true;
        it.write(it.a, 1, 0, 8);
        it.run_for(10 * millisecond);
        it.flush(it.a, 1);
        it.break_writes(it.a);
        it.write(it.a, 0, 0, 8);
        it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A's disk has failed");
        it.lose_link();
        it.net.faults.cut = false;
        it.wait(
            [&] {
                return it.volume(it.a, 1).at[only_peer].state.connection == connection::connected;
            },
            "connected again");
        it.run_for(second);
        it.expect(!it.quiet(), "all is frozen");
        it.break_writes(it.a, false);
        if (by_hand) {
            it.resume_io();
        } else {
            it.await([&](replica::on_outcome done) { it.nodes[it.a]->attach(0, std::move(done)); });
        }
        it.wait([&] { return it.quiet(); }, "all requests end", second);
        it.expect(it.flushes_failed == 0, "the flush has reached both");
    }
}

// B may have been promoted meanwhile, and have written: nothing is read of a disk that may lack
// it.
void a_disk_that_is_back_without_the_peer_is_not_read(void**) {
    fenced_pair it(simulation::fencing_settings(simulation::stonith));
    it.handler_hangs(it.a, "fence-peer");
    it.handler_exits(it.a, "fence-disk", 4);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    it.lose_link();
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->peer().disconnect(true, std::move(done));
    });
    it.expect(it.attach(it.a), "it is good again");
    assert_true(it.disk_of(it.a) < disk::up_to_date);
    const auto reads = it.nodes[it.a]->data_disk(0).counters.reads;
    it.read(it.a, 0, 0, 8);
    it.run_for(5 * simulation::second);
    assert_false(it.frozen());
    assert_int_equal(it.nodes[it.a]->data_disk(0).counters.reads, reads);
}

// lockstepd outdates the disk of a peer that is left out. One that has just failed lacks a write,
// and goes.
void a_failed_disk_is_not_made_good_by_outdating_it(void**) {
    fenced_pair it(with_external_metadata());
    it.handler_hangs(it.a, "fence-peer");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    auto& metadata_of_b = it.nodes[it.b]->metadata_disk(0);
    metadata_of_b.faults.hung = true;
    it.break_writes(it.b);
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.b) == disk::failed; }, "B's disk has failed");
    bool ended = false;
    it.nodes[it.b]->machine().outdate(0, [&](const replica::outcome&) { ended = true; });
    it.wait([&] { return ended; }, "the command ends");
    metadata_of_b.unhang();
    it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "and the disk goes");
}

// B is promoted alone, and its disk fails before it has the new generation; on that disk it works
// on. A, which had crashed as Primary, has the old generation as well.
void a_disk_that_comes_back_to_a_lonely_primary_gets_a_generation(void**) {
    fenced_pair it(with_external_metadata());
    it.handler_exits(it.b, "fence-peer", 4);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.nodes[it.a]->crash(true);
    it.wait(
        [&] {
            return it.volume(it.b).at[only_peer].state.connection < state::connection::connected;
        },
        "the loss is noticed");
    auto& metadata_of_b = it.nodes[it.b]->metadata_disk(0);
    it.nodes[it.b]->on_log = [&](unsigned, std::string_view line) {
        if (line.find("new current UUID") != std::string_view::npos) {
            metadata_of_b.faults.write_error_permille = 1000;
        }
    };
    const auto generation = [&] {
        return state::identity(read_superblock(it.nodes[it.b]->metadata_at(0)).uuids.current);
    };
    const std::uint64_t before = generation();
    it.primary(it.b);
    it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "B's disk has failed");
    it.nodes[it.b]->on_log = nullptr;
    metadata_of_b.faults.write_error_permille = 0;
    it.expect(it.attach(it.b), "it is good again");
    it.write(it.b, 0, 0, 8);
    it.wait_quiet();
    it.flush(it.b, 0);
    it.wait_quiet();
    assert_int_equal(it.writes_failed + it.flushes_failed, 0);
    assert_true(generation() != before);
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.converge();
}

// Its disk had been lost and resynced before, when the peer had made a generation for it.
void a_disk_that_was_lost_last_is_taken_back_the_second_time_as_well(void**) {
    fenced_pair it;
    for (const char* const handler : {"fence-peer", "fence-disk"}) {
        it.handler_exits(it.a, handler, 4);
    }
    detach(it, it.a);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.attach(it.a), "attached again");
    it.converge();
    detach(it, it.b);
    it.write(it.a, 0, 0, 8); // B misses it
    it.wait_quiet();
    it.break_writes(it.a);
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "neither has a disk");
    it.break_writes(it.a, false);
    it.expect(it.attach(it.a), "A's was the last one");
    it.wait([&] { return it.nodes[it.b]->state().peer_disk == disk::up_to_date; }, "B sees it");
    it.expect(it.attach(it.b), "B's can follow");
    it.converge();
}

// The peer had made a generation for what would be written without it, and lost power before
// anything was.
void a_disk_that_nothing_was_written_without_is_taken_back(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-disk");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.break_writes(it.a);
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A's disk has failed");
    it.run_for(second);
    it.break_writes(it.a, false);
    it.nodes[it.b]->crash(true);
    it.run_for(second);
    it.expect(it.attach(it.a), "A has its disk again");
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "and B");
    it.nodes[it.b]->connect();
    it.run_for(second);
    it.expect(it.secondary(it.a), "A gives way");
    it.connect_both();
    it.converge();
}

// It lacks what was written without it; and the one that has that is not there to be compared with.
void a_disk_is_not_current_because_the_peer_has_none(void**) {
    fenced_pair it(options::fencing::dont_care);
    detach(it, it.b);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.secondary(it.a), "demoted");
    detach(it, it.a);
    it.expect(it.attach(it.b), "B has its disk again");
    it.run_for(second);
    it.expect(it.disk_of(it.b) == disk::outdated && it.peer_disk_of(it.a) == disk::outdated,
              "which is old");
    it.expect(!it.primary(it.b) && !it.primary(it.a), "nobody is promoted on it");
    it.expect(it.attach(it.a), "A's is good");
    it.converge();
}

// The same under a Primary that worked with the peer's disk until that went, too.
void nor_does_a_primary_take_its_old_disk_for_current(void**) {
    fenced_pair it(options::fencing::dont_care);
    detach(it, it.a);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.a) == disk::negotiating; }, "A's disk is to be compared");
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().detach(0, true, std::move(done));
    });
    it.run_for(second);
    it.expect(it.disk_of(it.a) == disk::diskless, "A's disk lacks the write");
    it.read(it.a, 0, 0, 8);
    it.wait_quiet();
    assert_int_equal(it.reads_failed, 1);
    it.expect(it.attach(it.b), "B has its disk again");
    it.run_for(second);
    it.expect(it.attach(it.a), "and A");
    it.converge();
}

// Nor does a node whose disk is the newer one take that for old, having heard of the peer's.
void a_newer_disk_counts_though_the_peer_had_an_old_one(void**) {
    fenced_pair it(options::fencing::dont_care);
    detach(it, it.b);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.secondary(it.a), "demoted");
    detach(it, it.a);
    it.expect(it.attach(it.b), "B has its disk again, which is old");
    it.run_for(second);
    it.lose_link();
    it.expect(it.attach(it.a) && it.primary(it.a), "A has everything, and goes on alone");
    it.net.faults.cut = false;
    it.converge();
}

// Only the Primary has a reason to refuse, and the other one would wait for its answer for ever.
void a_newer_disk_is_attached_beside_a_frozen_primary(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.handler_hangs(it.a, "fence-disk");
    it.lose_link();
    it.handler_exits(it.b, "fence-peer", 4);
    it.expect(it.primary(it.b), "B goes on");
    it.write(it.b, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.secondary(it.b), "and is demoted");
    detach(it, it.b);
    it.net.faults.cut = false;
    it.wait([&] { return it.peer_disk_of(it.a) == disk::diskless; }, "B is back without its disk");
    it.nodes[it.b]->attach(0, [](const replica::outcome&) {});
    it.run_for(second);
    it.expect(it.disk_of(it.b) != disk::negotiating, "the attach has come to an end");
    it.expect(it.frozen(), "A completes nothing");
}

// The peer's answer to a detach comes when the disk has been taken by force, and is attached anew.
void a_detach_that_is_answered_during_the_next_attach_ends(void**) {
    for (instant after = 0; after < 3 * millisecond; after += 100'000) {
        fenced_pair it(with_external_metadata());
        auto& b = *it.nodes[it.b];
        it.handler_exits(it.a, "fence-disk", 4);
        unsigned ended = 0;
        const auto count = [&](const replica::outcome&) { ++ended; };
        it.net.faults.cut_from[it.a] = true;
        b.machine().detach(0, false, count);
        it.run_for(10 * millisecond);
        b.machine().detach(0, true, count);
        it.run_for(10 * millisecond);
        b.attach(0, count);
        it.run_for(after);
        b.metadata_disk(0).faults.hung = true;
        it.net.faults.cut_from[it.a] = false;
        it.run_for(300 * millisecond);
        b.metadata_disk(0).unhang();
        it.wait([&] { return ended == 3; }, "all three commands end");
        it.run_for(second);
        if (it.disk_of(it.b) == disk::diskless) {
            it.expect(it.attach(it.b), "it can be attached");
        }
        it.converge();
    }
}

// The disk is compared when the two are connected, and is the source: the peer's answer to a write
// that was sent in between would be for data that the resync overwrites.
void a_failed_write_waits_for_a_disk_that_is_attached_while_the_peer_connects(void**) {
    for (instant after = 0; after < 8 * millisecond; after += millisecond / 4) {
        auto settings = with_external_metadata();
        settings.disk.fencing = options::fencing::dont_care;
        settings.disk.on_io_error = options::on_io_error::call_local_io_error;
        settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
        fenced_pair it(settings);
        it.write(it.a, 0, 0, 8);
        it.wait_quiet();
        it.net.faults.cut = true;
        it.break_writes(it.a);
        it.write(it.a, 0, 0, 8, true);
        it.lose_link();
        it.wait([&] { return it.peer_disk_of(it.b) == disk::unknown; }, "B has noticed it, too");
        it.nodes[it.a]->data_disk(0).faults = {};
        it.nodes[it.a]->metadata_disk(0).faults.hung = true;
        it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
        it.net.faults.cut = false;
        it.net.faults.delay_max = 4 * millisecond;
        it.wait([&] { return it.nodes[it.a]->state().connection >= connection::wf_report_params; },
                "they begin to connect");
        it.run_for(after);
        it.nodes[it.a]->metadata_disk(0).unhang();
        it.wait_quiet();
        assert_int_equal(it.writes_failed, 0);
        it.converge();
    }
}

// The Primary has not heard yet that the other disk is gone.
void the_peer_does_not_agree_to_the_detach_of_the_last_good_disk(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.net.faults.cut_from[it.b] = true;
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().detach(0, true, std::move(done));
    });
    it.expect(it.attach(it.b), "B has its disk again, and waits to compare it");
    std::optional<bool> detached;
    it.nodes[it.a]->machine().detach(0, false,
                                     [&](const replica::outcome& end) { detached = end.ok; });
    it.run_for(50 * millisecond);
    assert_int_equal(it.peer_disk_of(it.b), disk::up_to_date);
    it.net.faults.cut_from[it.b] = false;
    it.converge();
    assert_true(detached == false);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_neither_disk_has_ends_with_an_error),
        cmocka_unit_test(a_primary_is_demoted_while_its_disk_is_attached),
        cmocka_unit_test(a_peer_that_was_resynced_while_all_was_frozen_has_the_same_generation),
        cmocka_unit_test(a_disk_is_compared_with_what_the_peer_says_when_it_knows_of_it),
        cmocka_unit_test(a_disk_that_was_never_compared_is_behind_what_the_peer_had_shown),
        cmocka_unit_test(a_disk_that_is_outdated_while_it_is_compared_is_not_good),
        cmocka_unit_test(a_disk_that_a_primary_takes_for_its_own_is_not_behind),
        cmocka_unit_test(a_peer_that_is_back_without_its_disk_releases_nobody),
        cmocka_unit_test(a_read_that_waits_for_data_gets_it_from_the_disk_that_is_back),
        cmocka_unit_test(what_was_kept_for_the_peer_is_sent_when_the_data_are_back),
        cmocka_unit_test(a_disk_that_is_back_without_the_peer_is_not_read),
        cmocka_unit_test(a_failed_disk_is_not_made_good_by_outdating_it),
        cmocka_unit_test(a_disk_that_comes_back_to_a_lonely_primary_gets_a_generation),
        cmocka_unit_test(a_disk_that_was_lost_last_is_taken_back_the_second_time_as_well),
        cmocka_unit_test(a_disk_that_nothing_was_written_without_is_taken_back),
        cmocka_unit_test(a_disk_is_not_current_because_the_peer_has_none),
        cmocka_unit_test(nor_does_a_primary_take_its_old_disk_for_current),
        cmocka_unit_test(a_newer_disk_counts_though_the_peer_had_an_old_one),
        cmocka_unit_test(a_newer_disk_is_attached_beside_a_frozen_primary),
        cmocka_unit_test(a_detach_that_is_answered_during_the_next_attach_ends),
        cmocka_unit_test(a_failed_write_waits_for_a_disk_that_is_attached_while_the_peer_connects),
        cmocka_unit_test(the_peer_does_not_agree_to_the_detach_of_the_last_good_disk),
    };
    return cmocka_run_group_tests_name("disk_return", tests, nullptr, nullptr);
}

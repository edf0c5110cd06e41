// What the peer has received, and acknowledged perhaps, and what is not on its disk yet: whatever
// is decided in that moment, it is not lost where somebody was told that it is safe.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using options::protocol;
using replica::only_peer;
using simulation::instant;
using simulation::millisecond;
using simulation::second;
using simulation::story;
using state::disk;

simulation::node_settings settings_with(protocol wanted) {
    auto settings = story::small_pair();
    settings.external_metadata = true;
    settings.net.protocol = wanted;
    settings.disk.on_io_error = options::on_io_error::detach;
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    return settings;
}

// A is Primary, and B's data device is the slow one.
struct slow_peer : story {
    explicit slow_peer(protocol wanted, instant latency = 40 * millisecond)
        : slow_peer(settings_with(wanted), latency) {}
    slow_peer(const simulation::node_settings& settings, instant latency) : story(settings) {
        run_for(second);
        nodes[b]->data_disk(0).faults.latency_max = latency;
        nodes[b]->metadata_disk(0).faults.latency_max = 20'000;
    }

    void detach(unsigned side, bool force) {
        await([&](replica::on_outcome done) {
            nodes[side]->machine().detach(0, force, std::move(done));
        });
    }
    void durable_writes() {
        for (std::uint64_t at = 0; at < 512; at += 64) {
            write(a, 0, at, 64, true);
            wait_quiet();
        }
        assert_int_equal(writes_failed, 0);
    }
    std::uint64_t stored_generation(unsigned side) {
        return simulation::read_superblock(nodes[side]->metadata_at(0)).uuids.current;
    }
    void restart(unsigned side) {
        nodes[side]->start();
        expect(attach(side), "attached again");
    }
    // What the disk holds now, and would hold after a power failure.
    void disk_has_what_was_acknowledged(unsigned side, std::uint64_t sectors) {
        for (std::uint64_t at = 0; at < sectors; ++at) {
            simulation::sector content;
            nodes[side]->data_disk(0).read_now(at * 512, content);
            const auto wrong = models[0].check(at, content, models[0].now());
            expect(wrong.empty(), wrong.c_str());
        }
    }
    void disk_has_all_writes(unsigned side, std::uint64_t sectors) {
        for (std::uint64_t at = 0; at < sectors; ++at) {
            simulation::sector content;
            nodes[side]->data_disk(0).read_now(at * 512, content);
            expect(simulation::model::identify(at, content.data()).value_or(0) != 0,
                   "written there");
        }
    }
};

// The Primary's disk is lost all at once, and then the power of both: B's generation is the newer
// one if it is on its disk, and then all that A's disk had is there, too.
void a_generation_is_not_older_than_what_it_stands_for(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        for (instant at = 0; at < 120 * millisecond; at += 2 * millisecond) {
            slow_peer it(wanted);
            it.durable_writes();
            it.await([&](replica::on_outcome done) {
                it.nodes[it.a]->machine().detach(0, true, std::move(done));
            });
            it.run_for(at);
            it.nodes[it.b]->crash(true);
            it.nodes[it.a]->crash(true);
            it.restart(it.a);
            it.restart(it.b);
            it.connect_both();
            it.converge();
        }
    }
}

// And that of B alone, once its generation is on its disk.
void a_stored_generation_holds_without_the_other_disk(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        for (unsigned time = 0; time < 40; ++time) {
            slow_peer it(wanted);
            it.run_for(time * millisecond);
            const std::uint64_t before = it.stored_generation(it.b);
            it.durable_writes();
            it.detach(it.a, true);
            it.wait([&] { return it.stored_generation(it.b) != before; }, "B's generation");
            it.nodes[it.b]->crash(false);
            it.disk_has_what_was_acknowledged(it.b, 512);
            it.restart(it.b);
            it.connect_both();
            it.read(it.a, 0, 0, 512);
            it.wait_quiet();
            it.expect(it.attach(it.a), "A has its disk again");
            it.converge();
        }
    }
}

// The Primary's disk is lost all at once, and then the peer's power before it has everything. Under
// protocol A the Primary goes on with what is left, and its next flush says that this may not be
// all.
void what_may_be_lost_is_told(void**) {
    using options::on_no_data;
    for (const auto policy : {on_no_data::suspend_io, on_no_data::io_error}) {
        for (unsigned time = 0; time < 20; ++time) {
            auto settings = settings_with(protocol::a);
            settings.resource.on_no_data_accessible = policy;
            slow_peer it(settings, 40 * millisecond);
            it.durable_writes();
            it.detach(it.a, true);
            it.run_for(time * millisecond);
            it.nodes[it.b]->crash(true);
            it.models[0].forget_durable();
            it.models[0].forget_unflushed();
            it.run_for(second);
            it.restart(it.b);
            it.connect_both();
            it.wait([&] { return it.peer_disk_of(it.a) == disk::up_to_date; }, "B is back");
            const auto failed = it.flushes_failed;
            it.flush(it.a, 0);
            it.wait_quiet();
            if (it.flushes_failed == failed) {
                it.disk_has_all_writes(it.b, 512);
            }
            it.flush(it.a, 0);
            it.wait_quiet();
            it.expect(it.flushes_failed <= failed + 1, "it is told once");
            it.expect(it.attach(it.a), "A has its disk again");
            it.converge();
        }
    }
}

void under_protocol_b_a_peer_that_has_lost_writes_is_refused(void**) {
    for (unsigned time = 0; time < 5; ++time) {
        slow_peer it(protocol::b, 400 * millisecond);
        it.durable_writes();
        it.detach(it.a, true);
        it.run_for(time * millisecond);
        it.nodes[it.b]->crash(true);
        it.run_for(second);
        it.restart(it.b);
        it.connect_both();
        it.wait([&] { return it.nodes[it.a]->state().connection == state::connection::standalone; },
                "B is refused");
        it.expect(it.attach(it.a), "A has its disk again");
        it.connect_both();
        it.converge();
        it.disk_has_all_writes(it.b, 512);
    }
}

// A disk that is detached in peace is let go when the peer's has all that was acknowledged.
void a_detach_waits_for_the_peers_disk(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        for (unsigned time = 0; time < 20; ++time) {
            slow_peer it(wanted);
            it.run_for(time * millisecond);
            it.durable_writes();
            it.write(it.a, 0, 1024, 64, true);
            it.write(it.a, 0, 2048, 64, true);
            it.flush(it.a, 0);
            it.detach(it.a, false);
            it.nodes[it.b]->crash(false);
            it.disk_has_what_was_acknowledged(it.b, 2112);
            it.restart(it.b);
            it.connect_both();
            it.read(it.a, 0, 0, 512);
            it.wait_quiet();
            it.expect(it.attach(it.a), "A has its disk again");
            it.converge();
        }
    }
}

// One that the peer does not confirm stays, and counts as before.
void a_detach_that_can_not_be_is_refused(void**) {
    for (const auto wanted : {protocol::a, protocol::b}) {
        slow_peer it(wanted);
        it.nodes[it.b]->data_disk(0).faults.hung = true;
        it.write(it.a, 0, 0, 64, true);
        it.wait_quiet();
        std::optional<bool> detached;
        it.nodes[it.a]->machine().detach(0, false,
                                         [&](const replica::outcome& out) { detached = out.ok; });
        it.write(it.a, 0, 1024, 64, true);
        it.flush(it.a, 0);
        it.run_for(second);
        it.expect(!detached.has_value(), "the peer has not written it yet");
        it.expect(it.nodes[it.a]->requests_open() == 2, "nor what came later");
        it.expect(!it.volume(it.a).waiting_for.empty(), "status names what is waited for");
        it.nodes[it.b]->crash(true);
        it.nodes[it.b]->data_disk(0).faults.hung = false;
        it.wait([&] { return detached.has_value(); }, "the command ends");
        it.expect(!*detached, "refused");
        it.wait_quiet();
        assert_int_equal(it.writes_failed + it.flushes_failed, 0);
        it.expect(it.disk_of(it.a) == disk::up_to_date, "A's disk is all there is");
        it.restart(it.b);
        it.connect_both();
        it.converge();
    }
}

// The disk ceases to count while it flushes: its word alone is not enough any more.
void a_flush_of_a_disk_that_fails_meanwhile_is_the_peers(void**) {
    for (const auto wanted : {protocol::a, protocol::b}) {
        slow_peer it(wanted);
        it.nodes[it.a]->data_disk(0).faults.flush_latency = 100 * millisecond;
        it.nodes[it.b]->data_disk(0).faults.hung = true;
        it.write(it.a, 0, 0, 64);
        it.wait_quiet();
        it.flush(it.a, 0);
        it.run_for(10 * millisecond);
        it.break_writes(it.a);
        it.write(it.a, 0, 1024, 64);
        it.wait([&] { return it.disk_of(it.a) < disk::inconsistent; }, "the disk fails");
        it.run_for(second);
        it.expect(it.nodes[it.a]->requests_open() == 2, "both wait for the peer's disk");
        it.nodes[it.b]->data_disk(0).unhang();
        it.wait_quiet();
        assert_int_equal(it.writes_failed + it.flushes_failed, 0);
        it.break_writes(it.a, false);
        it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "and is gone");
        it.expect(it.attach(it.a), "attached again");
        it.converge();
    }
}

// The former Primary was told that B has them, or needed no such word: B's users see them, and
// write over them.
void a_promotion_comes_behind_what_was_received(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        for (unsigned time = 0; time < 40; ++time) {
            slow_peer it(wanted);
            it.run_for(time * millisecond);
            for (std::uint64_t at = 0; at < 256; at += 32) {
                it.write(it.a, 0, at, 64);
                it.wait_quiet();
            }
            it.run_for(millisecond); // the link delivers them
            it.nodes[it.a]->crash(true);
            it.expect(it.primary(it.b), "B in A's place");
            it.read(it.b, 0, 0, 288);
            it.wait_quiet();
            for (std::uint64_t at = 0; at < 256; at += 32) {
                it.write(it.b, 0, at, 16);
            }
            it.wait_quiet();
            it.read(it.b, 0, 0, 288);
            it.wait_quiet();
            it.restart(it.a);
            it.connect_both();
            it.converge();
        }
    }
}

// Frozen over a short break, both nodes go on where they were. The peer's cache is still to be
// flushed, whether the flush was under way or comes afterwards.
void a_flush_after_a_break_reaches_the_peers_disk(void**) {
    for (const bool under_way : {true, false}) {
        for (unsigned time = 0; time < 40; ++time) {
            auto settings = settings_with(protocol::c);
            settings.disk.fencing = options::fencing::resource_and_stonith;
            settings.net.data_integrity_alg = time % 2 == 0 ? "crc32c" : "";
            slow_peer it(settings, 2 * millisecond);
            it.net.dialect.version_max = time % 4 < 2 ? 101 : 93; // from the break on
            it.handler_hangs(it.a, "fence-peer");
            it.nodes[it.b]->data_disk(0).faults.flush_latency = 300 * millisecond;
            it.run_for(time * millisecond);
            it.write(it.a, 0, 0, 512);
            it.wait_quiet();
            if (under_way) {
                it.flush(it.a, 0);
                it.run_for(20 * millisecond);
            }
            it.net.break_connection();
            it.wait([&] { return it.frozen(); }, "frozen");
            if (!under_way) {
                it.flush(it.a, 0);
            }
            it.wait([&] { return !it.frozen(); }, "thawed");
            it.wait_quiet();
            assert_int_equal(it.flushes_failed, 0);
            it.nodes[it.b]->crash(true);
            it.disk_has_what_was_acknowledged(it.b, 512);
            it.restart(it.b);
            it.connect_both();
            it.converge();
        }
    }
}

// Nor is it forgotten what has to be resynced if the peer loses its cache before.
void after_a_break_the_peers_cache_may_still_be_lost(void**) {
    for (const unsigned version : {93U, 101U}) {
        for (unsigned time = 0; time < 20; ++time) {
            auto settings = settings_with(protocol::c);
            settings.disk.fencing = options::fencing::resource_and_stonith;
            slow_peer it(settings, 2 * millisecond);
            it.net.dialect.version_max = version; // from the break on
            it.handler_hangs(it.a, "fence-peer");
            it.nodes[it.b]->data_disk(0).faults.flush_latency = second;
            it.run_for(time * millisecond);
            it.write(it.a, 0, 0, 512);
            it.wait_quiet();
            it.net.break_connection();
            it.wait([&] { return it.frozen(); }, "frozen");
            it.wait([&] { return !it.frozen(); }, "thawed");
            it.run_for(time * 5 * millisecond);
            it.handler_exits(it.a, "fence-peer", 7);
            it.nodes[it.b]->crash(true);
            it.wait([&] { return it.peer_disk_of(it.a) == disk::outdated; }, "A goes on alone");
            it.restart(it.b);
            it.connect_both();
            it.converge();
        }
    }
}

// It is on its way to B's disk when the link is lost, and ends in the next resync: what that one
// has marked is of the Primary's later writes, too.
void a_write_of_an_earlier_connection_settles_nothing(void**) {
    auto settings = settings_with(protocol::c);
    settings.net.timeout_ds = 600; // B does not reconnect while its disk has an overdue write
    slow_peer it(settings, 40 * millisecond);
    const auto pause = [&](bool paused) {
        it.await([&](replica::on_outcome done) {
            auto& machine = it.nodes[it.a]->machine();
            paused ? machine.peer(only_peer).pause_sync(0, std::move(done))
                   : machine.peer(only_peer).resume_sync(0, std::move(done));
        });
    };
    it.net.faults.cut = true;
    it.write(it.a, 0, 1024, 8);
    it.wait_quiet();
    pause(true);
    it.net.faults.cut = false;
    it.wait(
        [&] {
            return it.volume(it.a).at[only_peer].state.connection ==
                   state::connection::paused_sync_s;
        },
        "a resync is due");
    auto& disk_of_b = it.nodes[it.b]->data_disk(0);
    disk_of_b.faults.hung = true;
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return disk_of_b.under_way() == 1; }, "B's disk has it");
    it.net.faults.cut = true;
    it.wait_quiet();
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    pause(false);
    it.net.faults.cut = false;
    it.wait(
        [&] {
            return it.volume(it.b).at[only_peer].state.connection == state::connection::sync_target;
        },
        "the next resync runs");
    disk_of_b.unhang();
    it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "B has all, it says");
    it.disk_has_what_was_acknowledged(it.b, 8);
    it.converge();
}

// The last block of a resync is written anew, and the peer has it first: that it has ended is said
// while our disk is still at it.
void a_resync_ends_with_a_write_that_our_own_disk_has_last(void**) {
    slow_peer it(protocol::c, millisecond);
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.await(
        [&](replica::on_outcome done) { it.nodes[it.a]->peer().pause_sync(0, std::move(done)); });
    it.net.faults.cut = false;
    it.wait(
        [&] {
            return it.volume(it.b).at[only_peer].state.connection ==
                   state::connection::paused_sync_t;
        },
        "a resync is due");
    auto& disk_of_a = it.nodes[it.a]->data_disk(0);
    disk_of_a.faults.hung = true;
    it.write(it.a, 0, 0, 8);
    it.run_for(second);
    it.await(
        [&](replica::on_outcome done) { it.nodes[it.a]->peer().resume_sync(0, std::move(done)); });
    it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "B has all");
    it.run_for(second);
    disk_of_a.unhang();
    it.converge();
}

// The peer refuses a write while its disk is away, and has the disk again before A hears of that:
// what the two compare for the resync does not have the block yet.
void a_write_refused_before_a_resync_is_part_of_it(void**) {
    for (unsigned time = 0; time < 60; ++time) {
        slow_peer pair(protocol::c, millisecond);
        pair.net.faults.delay_max = 30 * millisecond;
        pair.run_for(time * millisecond);
        pair.detach(story::b, true);
        bool attached = false;
        pair.nodes[story::b]->attach(0, [&](const replica::outcome&) { attached = true; });
        for (std::uint64_t at = 0; at < 2048 && !attached; at += 8) {
            pair.write(story::a, 0, at, 8);
            pair.run_for(millisecond / 4);
        }
        pair.wait([&] { return pair.disk_of(story::b) == disk::up_to_date; }, "B has all, it says");
        pair.disk_has_what_was_acknowledged(story::b, 2048);
        pair.converge();
    }
}

// A sync target leaves, and hears late that it may: it goes on writing, and says so, while its
// source has parted from it and writes to the same blocks.
void a_late_answer_of_a_target_that_leaves_clears_no_mark(void**) {
    slow_peer pair(protocol::c, 100 * millisecond);
    const auto write_all = [&pair] {
        for (std::uint64_t at = 0; at < 2048; at += 64) {
            pair.write(story::a, 0, at, 64);
        }
        pair.wait_quiet();
    };
    pair.disconnect(story::b);
    write_all();
    const std::uint64_t before = pair.nodes[story::b]->data_disk(0).counters.writes;
    pair.connect_both();
    pair.wait([&] { return pair.nodes[story::b]->data_disk(0).counters.writes > before; },
              "B writes what it lacks");
    pair.nodes[story::b]->peer().disconnect(false, [](const replica::outcome&) {});
    pair.wait(
        [&] {
            return pair.volume(story::a).at[only_peer].state.connection ==
                   state::connection::tear_down;
        },
        "A has agreed to part");
    pair.net.faults.cut_from[story::a] = true;
    write_all();
    pair.run_for(second);
    pair.net.faults.cut_from[story::a] = false;
    pair.wait(
        [&] {
            return pair.nodes[story::b]->status().peers[only_peer].connection ==
                   state::connection::standalone;
        },
        "B has left");
    pair.connect_both();
    pair.converge();
}

// Frozen for want of a disk in another volume the Primary keeps what the peer has not flushed.
// Under protocol B the peer may only have received it; and its disk fails, and comes back.
void what_a_disk_lost_while_its_primary_was_frozen_is_resynced(void**) {
    auto settings = settings_with(protocol::b);
    settings.volumes = 2;
    slow_peer pair(settings, millisecond);
    pair.detach(story::a, false);
    simulation::disk& lost = pair.nodes[story::b]->data_disk(1);
    lost.faults.hung = true;
    pair.write(story::a, 1, 0, 8);
    pair.wait_quiet();
    pair.net.faults.cut = true;
    pair.net.break_connection();
    pair.run_for(100 * millisecond);
    pair.expect(pair.nodes[story::a]->status().suspended, "A is frozen");
    pair.await([&](replica::on_outcome done) {
        pair.nodes[story::b]->machine().detach(1, true, std::move(done));
    });
    lost.faults.dead = true;
    lost.unhang();
    pair.run_for(100 * millisecond);
    lost.faults.dead = false;
    pair.expect(pair.attach(story::b), "the disk is back");
    pair.net.faults.cut = false;
    pair.wait([&] { return !pair.nodes[story::a]->status().suspended; }, "A goes on");
    pair.expect(pair.attach(story::a), "A's disk, too");
    pair.converge();
}

// Where the peer's disk is all there is, and it is lost with what it had only received: nobody has
// that any more, so nobody is told that it is safe. Versions below 100 can't ask for more.
void what_a_lost_disk_had_only_received_is_an_error(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        for (const unsigned version : {91U, 101U}) {
            auto settings = settings_with(wanted);
            settings.resource.on_no_data_accessible = options::on_no_data::io_error;
            slow_peer pair(settings, millisecond);
            pair.net.dialect.version_max = version;
            pair.net.break_connection();
            pair.converge();
            pair.detach(story::a, false);
            pair.run_for(second); // B has a generation of its own
            simulation::disk& lost = pair.nodes[story::b]->data_disk(0);
            lost.faults.hung = true;
            pair.write(story::a, 0, 0, 8);
            pair.run_for(second);
            pair.detach(story::b, true);
            lost.faults.dead = true;
            lost.unhang();
            pair.wait_quiet();
            assert_int_equal(pair.writes_failed, 1);
            pair.run_for(second);
            lost.faults.dead = false;
            pair.expect(pair.attach(story::b), "B's disk is back");
            pair.run_for(second);
            pair.expect(pair.attach(story::a), "and A's");
            pair.converge();
        }
    }
}

// B has agreed to part, and A's last write is held up on its way.
void who_is_promoted_takes_no_more_writes_from_a_peer_that_is_leaving(void**) {
    simulation::story it(simulation::story::small_pair());
    it.net.faults.cut_from[it.b] = true;
    it.nodes[it.a]->peer().disconnect(false, [](const replica::outcome&) {});
    it.wait([&] { return it.nodes[it.b]->state().connection == state::connection::tear_down; },
            "B has agreed");
    it.net.faults.cut_from[it.a] = true;
    it.write(it.a, 0, 0, 8);
    it.run_for(50 * simulation::millisecond);
    it.nodes[it.a]->crash(false);
    it.expect(it.primary(it.b), "B goes on");
    it.write(it.b, 0, 0, 8, true);
    it.wait_quiet();
    it.net.faults.cut_from = {};
    it.run_for(simulation::second);
    it.read(it.b, 0, 0, 8);
    it.wait_quiet();
    assert_int_equal(it.reads_failed, 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_generation_is_not_older_than_what_it_stands_for),
        cmocka_unit_test(a_stored_generation_holds_without_the_other_disk),
        cmocka_unit_test(what_may_be_lost_is_told),
        cmocka_unit_test(under_protocol_b_a_peer_that_has_lost_writes_is_refused),
        cmocka_unit_test(a_detach_waits_for_the_peers_disk),
        cmocka_unit_test(a_detach_that_can_not_be_is_refused),
        cmocka_unit_test(a_flush_of_a_disk_that_fails_meanwhile_is_the_peers),
        cmocka_unit_test(a_promotion_comes_behind_what_was_received),
        cmocka_unit_test(a_flush_after_a_break_reaches_the_peers_disk),
        cmocka_unit_test(after_a_break_the_peers_cache_may_still_be_lost),
        cmocka_unit_test(a_write_of_an_earlier_connection_settles_nothing),
        cmocka_unit_test(a_resync_ends_with_a_write_that_our_own_disk_has_last),
        cmocka_unit_test(a_write_refused_before_a_resync_is_part_of_it),
        cmocka_unit_test(a_late_answer_of_a_target_that_leaves_clears_no_mark),
        cmocka_unit_test(what_a_disk_lost_while_its_primary_was_frozen_is_resynced),
        cmocka_unit_test(what_a_lost_disk_had_only_received_is_an_error),
        cmocka_unit_test(who_is_promoted_takes_no_more_writes_from_a_peer_that_is_leaving),
    };
    return cmocka_run_group_tests_name("received_writes", tests, nullptr, nullptr);
}

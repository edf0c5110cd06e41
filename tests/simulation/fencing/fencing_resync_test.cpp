// resource-and-stonith, and a peer that is lost while it is resynced: it may still count as good,
// and may have ended its resync before this node has heard of it.
#include "kernel/state/generation.hpp"
#include "simulation/stories/fenced_pair.hpp"
#include "simulation/world/metadata_tools.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::fenced_pair;
using simulation::fencing_settings;
using simulation::second;
using simulation::stonith;
using state::connection;
using state::disk;

struct slow_pair : fenced_pair {
    static simulation::node_settings slowly() {
        auto settings = fencing_settings(stonith);
        settings.disk.c_plan_ahead_ds = 0;
        settings.disk.resync_rate_kib = 256;
        return settings;
    }

    slow_pair() : fenced_pair(slowly()) {}

    void resync_begins() {
        await([this](replica::on_outcome done) {
            nodes[b]->machine().invalidate(0, std::move(done));
        });
        wait([this] { return volume(a).at[only_peer].state.connection == connection::sync_source; },
             "resynced");
    }
    void restart_source() {
        nodes[a]->crash(true);
        nodes[a]->start();
        expect(attach(a), "attached again");
    }
};

void a_source_that_is_promoted_asks_whether_its_lost_target_counts(void**) {
    slow_pair it;
    it.expect(it.secondary(it.a), "nobody is Primary");
    it.resync_begins();
    it.lose_link();
    assert_int_equal(it.peer_disk_of(it.a), disk::unknown);
    it.handler_exits(it.a, "fence-peer", 1);
    it.expect(!it.primary(it.a), "refused");
    it.handler_exits(it.a, "fence-peer", 4);
    it.expect(it.primary(it.a), "promoted");
    it.expect(it.asked_for("fence-peer", "promotion"), "the reason is given");
}

void a_source_that_was_restarted_does_not_know_its_target(void**) {
    slow_pair it;
    it.expect(it.secondary(it.a), "nobody is Primary");
    it.resync_begins();
    it.restart_source();
    assert_int_equal(it.disk_of(it.a), disk::consistent);
    assert_int_equal(it.peer_disk_of(it.a), disk::unknown);
}

void a_primary_that_may_go_on_without_the_target_knows_that_it_is_out(void**) {
    slow_pair it;
    it.handler_exits(it.a, "fence-peer", 4);
    it.handler_exits(it.a, "fence-disk", 4);
    it.resync_begins();
    it.wait([&] { return !it.frozen(); }, "answered");
    it.nodes[it.a]->metadata_disk(0).faults.flush_latency = second; // a write waits for that
    it.lose_link();
    assert_int_equal(it.peer_disk_of(it.a), disk::inconsistent);
    it.expect(!it.frozen(), "it goes on");
    assert_int_equal(it.called(it.a, "fence-peer"), 0);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.restart_source();
    assert_int_equal(it.disk_of(it.a), disk::up_to_date);
    assert_int_equal(it.peer_disk_of(it.a), disk::outdated);
}

// Nobody has answered yet whether the target counts.
void a_frozen_primary_is_not_thawed_by_a_target_that_comes_again(void**) {
    slow_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.resync_begins();
    it.expect(it.frozen(), "asked about the disk");
    it.lose_link();
    it.wait_called(it.a, "fence-peer");
    it.write(it.a, 0, 0, 8);
    bool early = false;
    it.nodes[it.a]->on_changed = [&] {
        early |= !it.frozen() && it.peer_disk_of(it.a) != disk::up_to_date;
    };
    it.net.faults.cut = false;
    it.converge();
    it.nodes[it.a]->on_changed = {};
    it.expect(!early, "frozen until the target is in sync");
    it.wait_quiet();
}

// One volume is resynced when they meet again; the writes of the other one are sent again.
void what_was_frozen_reaches_a_volume_that_is_in_sync(void**) {
    auto settings = fencing_settings(stonith);
    settings.volumes = 2;
    fenced_pair it(settings);
    it.handler_exits(it.a, "fence-peer", 4);
    it.handler_exits(it.a, "fence-disk", 4);
    it.lose_link();
    it.write(it.a, 1, 0, 8);
    it.wait_quiet();
    it.nodes[it.a]->on_helper = [](const replica::helper_call& call) {
        return call.name == "before-resync-source" && call.volume == 1; // it hangs
    };
    it.net.faults.cut = false;
    it.wait(
        [&] {
            return it.volume(it.a).at[only_peer].state.connection == connection::connected &&
                   it.volume(it.b, 1).state.disk == disk::outdated;
        },
        "the first volume is in sync, the second one is not");
    it.handler_hangs(it.a, "fence-peer");
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    it.nodes[it.a]->on_helper = {};
    it.net.faults.cut = false;
    it.wait_quiet();
    it.converge();
}

// Its STATE tells both at once, and is the only one.
void a_target_that_is_demoted_as_its_resync_ends_is_known_as_secondary(void**) {
    for (simulation::instant after = 0; after < 3'000'000; after += 100'000) {
        fenced_pair it;
        it.handler_exits(it.a, "fence-peer", 4);
        it.await([&](replica::on_outcome done) {
            it.nodes[it.a]->machine().detach(0, false, std::move(done));
        });
        it.write(it.a, 0, 0, 512);
        it.wait_quiet();
        it.expect(it.attach(it.a), "A has its disk again");
        it.wait([&] { return it.disk_of(it.a) == state::disk::up_to_date; }, "its resync ends");
        it.run_for(after);
        it.expect(it.secondary(it.a), "A is demoted");
        it.converge();
        it.expect(it.volume(it.b).at[only_peer].state.peer_role == state::role::secondary,
                  "B has heard of it");
        it.expect(it.primary(it.b), "and can be promoted");
    }
}

// It crashes before the cleared bits are on its disk: they are no changes of its own.
void a_source_that_crashes_at_the_end_is_no_split_brain(void**) {
    fenced_pair it;
    it.handler_exits(it.b, "fence-peer", 4);
    it.expect(it.secondary(it.a), "nobody is Primary");
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(it.b) == disk::inconsistent; }, "it is resynced");
    it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "that ends");
    it.nodes[it.a]->crash(true);
    it.wait([&] { return it.volume(it.b).at[only_peer].state.connection < connection::connected; },
            "alone");
    it.expect(it.primary(it.b), "B goes on");
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.converge();
}

// Nobody had told it that it may go on: a peer that has crashed gets what was frozen, but not
// before the Primary has crashed as well.
void what_was_frozen_when_both_crashed_is_no_split_brain(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.handler_exits(it.b, "fence-peer", 4);
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.lose_link();
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.net.faults.cut = false;
    it.nodes[it.b]->connect();
    it.wait([&] { return it.volume(it.a).at[only_peer].out_of_sync_kib > 0; },
            "A has met a peer that crashed");
    it.net.faults.cut = true;
    it.run_for(second);
    it.nodes[it.a]->crash(true);
    it.run_for(second);
    it.expect(it.primary(it.b), "B goes on");
    it.net.faults.cut = false;
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.converge();
}

void a_peer_that_crashed_and_lacks_nothing_is_in_sync_at_once(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.run_for(second); // and B has flushed it
    it.lose_link();
    it.write_frozen();
    const auto generation = [&] {
        return state::identity(read_superblock(it.nodes[it.a]->metadata_at(0)).uuids.current);
    };
    const std::uint64_t before = generation();
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.net.faults.cut = false;
    it.nodes[it.b]->connect();
    it.converge();
    it.wait_quiet();
    assert_true(generation() == before);
}

// Its disk had failed, and is back without the peer; which had made a generation for what was to be
// written through it, and A never heard of that.
void a_primary_that_meets_newer_data_says_that_it_is_superseded(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-disk");
    it.net.faults.cut_from.at(it.b) = true;
    it.break_writes(it.a);
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return it.peer_disk_of(it.b) == disk::diskless; }, "A's disk has failed");
    it.lose_link();
    it.break_writes(it.a, false);
    it.expect(it.attach(it.a), "attached again");
    it.net.faults.cut_from.at(it.b) = false;
    it.net.faults.cut = false;
    it.wait(
        [&] { return it.volume(it.a).at[only_peer].state.connection == connection::standalone; },
        "A gives up");
    assert_true(it.nodes[it.a]->status().peers[only_peer].parted == replica::parting::superseded);
    it.expect(it.secondary(it.a), "nothing but that helps");
    it.connect_both();
    it.converge();
}

// B is current, and may be promoted, before the disk of A has heard of the end.
void a_source_whose_disk_hangs_in_the_resync_does_not_come_back_as_the_only_good_one(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "the resync ends at B");
    it.nodes[it.a]->metadata_disk(0).faults.hung = true;
    it.wait_called(it.a, "unfence-peer");
    it.nodes[it.a]->crash(true);
    it.nodes[it.a]->metadata_disk(0).faults.hung = false;
    it.handler_exits(it.b, "fence-peer", 7);
    it.wait([&] { return it.peer_disk_of(it.b) == disk::unknown; }, "the loss is noticed");
    it.expect(it.primary(it.b), "B takes over");
    it.write(it.b, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "attached again");
    assert_int_equal(it.disk_of(it.a), disk::consistent);
    it.handler_exits(it.a, "fence-peer", 6);
    it.expect(!it.primary(it.a), "A has to ask, and is refused");
    it.connect_both();
    it.converge();
}

// It had the peer's word from before that one was promoted, and marks from its crash.
void a_frozen_primary_that_was_about_to_be_a_source_has_no_changes(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.nodes[it.a]->replace_engine(), "A's engine is replaced");
    it.wait([&] { return it.nodes[it.a]->state().connection == connection::wf_bitmap_s; },
            "A is to be the source");
    it.nodes[it.b]->crash(true);
    it.run_for(second);
    it.expect(it.frozen() && it.secondary(it.a), "A gives way");
    it.disconnect(it.a);
    auto stored = simulation::read_superblock(it.nodes[it.b]->metadata_at(0));
    stored.flags |= format::md_flag::was_up_to_date;
    stored.uuids = {0x7770, stored.uuids.current, stored.uuids.history}; // it went on
    simulation::write_superblock(it.nodes[it.b]->metadata_at(0), stored);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.connect_both();
    it.converge();
}

// The Primary has heard of the disk, and takes it for Outdated when it agrees to part. The disk
// can't store that before it has been compared.
void who_parts_while_his_disk_is_compared_is_behind_on_disk_first(void**) {
    for (unsigned later = 0; later < 60; ++later) {
        fenced_pair it;
        it.handler_hangs(it.a, "fence-disk");
        it.handler_hangs(it.a, "fence-peer");
        it.break_writes(it.b);
        it.write(it.a, 0, 0, 8);
        it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "B has lost its disk");
        it.run_for(5 * second);
        it.break_writes(it.b, false);
        it.net.faults.delay_max = (1 + later) * simulation::millisecond;
        it.nodes[it.b]->metadata_disk(0).faults.latency_max = 20 * simulation::millisecond;
        it.nodes[it.b]->attach(0, [](const replica::outcome&) {});
        it.wait([&] { return it.disk_of(it.b) == disk::negotiating; }, "B tells of its disk");
        std::optional<bool> parted;
        it.nodes[it.b]->peer().disconnect(false,
                                          [&](const replica::outcome& end) { parted = end.ok; });
        it.wait([&] { return it.nodes[it.a]->state().connection < connection::connected; },
                "A lets it go");
        const auto stored = simulation::read_superblock(it.nodes[it.b]->metadata_at(0));
        it.expect(it.frozen() || !stored.has(format::md_flag::was_up_to_date),
                  "A asks first, or B is behind");
        it.wait([&] { return parted.has_value(); }, "the command ends");
        it.expect(*parted, "they have parted");
    }
}

// The target is UpToDate, and could be promoted without what the Primary writes from now on.
void a_primary_that_has_not_heard_the_end_of_its_resync_does_not_go_on_unasked(void**) {
    for (const bool by_command : {false, true}) {
        fenced_pair it;
        it.handler_hangs(it.a, "fence-peer");
        it.handler_exits(it.a, "fence-disk", 4);
        it.await([&](replica::on_outcome done) {
            it.nodes[it.b]->machine().invalidate(0, std::move(done));
        });
        it.wait([&] { return it.disk_of(it.b) == disk::inconsistent; }, "the resync begins");
        it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "B has all");
        it.net.faults.data_cut_from[it.b] = true;
        it.net.faults.cut_from[it.b] = !by_command;
        it.expect(!it.frozen() && it.peer_disk_of(it.a) == disk::inconsistent, "A has not heard");
        if (by_command) {
            it.nodes[it.a]->peer().disconnect(false, [](const replica::outcome&) {});
        }
        it.wait([&] { return it.nodes[it.a]->state().connection < connection::connected; },
                "they part");
        it.expect(it.frozen() || it.disk_of(it.b) == disk::outdated, "A asks, or B is out");
    }
}

// It thaws when the last volume is connected, and the bitmap of the first has left by then.
void a_frozen_write_is_told_of_behind_the_bitmap(void**) {
    auto settings = simulation::fencing_settings(simulation::stonith);
    settings.volumes = 2;
    settings.disk.c_max_rate_kib = 2048;
    fenced_pair it(settings);
    it.handler_exits(it.a, "fence-disk", 4);
    it.handler_hangs(it.a, "fence-peer");
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.wait(
        [&] {
            return it.disk_of(it.b) == state::disk::inconsistent &&
                   it.volume(it.a).at[replica::only_peer].out_of_sync_kib < 4096;
        },
        "half of it is copied");
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8, true);
    it.lose_link();
    it.run_for(30 * simulation::second); // B has given the link up, too
    it.net.faults.cut = false;
    it.net.faults.window_bytes = 16; // one packet after the other
    it.wait([&] { return !it.frozen(); }, "it thaws");
    it.net.faults = {};
    it.wait([&] { return it.disk_of(it.b) == state::disk::up_to_date; }, "B has all");
    it.expect(it.quiet() && missing_on(it, it.b, 0).empty(), "also the write that was frozen");
    it.converge();
}

// It has not heard that it is behind: its disk says that it is current.
void a_source_that_loses_its_disk_in_the_handshake_knows_nothing_of_the_peers(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-peer", 7);
    it.lose_link();
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.expect(it.secondary(it.a), "A is demoted");
    it.net.faults.cut = false;
    it.net.faults.delay_max = 20'000'000;
    const auto connection_of_a = [&] { return it.volume(it.a).at[only_peer].state.connection; };
    it.wait([&] { return connection_of_a() == state::connection::wf_bitmap_s; }, "A is the source");
    it.net.faults.cut = true;
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, true, std::move(done));
    });
    it.lose_link();
    it.expect(it.peer_disk_of(it.a) == state::disk::unknown, "nothing is known of B's disk");
}

// The answer about its disk comes too late to count.
void a_target_that_leaves_before_the_answer_is_asked_about_again(void**) {
    unsigned asked = 0;
    for (unsigned timing = 0; timing < 100; ++timing) {
        slow_pair it;
        it.handler_hangs(it.a, "fence-disk");
        it.handler_exits(it.a, "fence-peer", 4);
        for (auto& each : it.nodes) {
            each->grow_device(0, each->data_disk(0).sectors() + 64);
        }
        it.nodes[it.a]->machine().resize(0, it.nodes[it.a]->properties_now(0), {},
                                         [](const auto&) {});
        it.run_for(timing * second / 1000);
        it.nodes[it.b]->peer().disconnect(false, [](const auto&) {});
        it.run_for(5 * second);
        it.write(it.a, 0, 0, 8);
        it.wait_quiet();
        it.expect(!it.frozen(), "it goes on alone");
        asked += it.called(it.a, "fence-disk") > 0 && it.disk_of(it.b) == disk::outdated ? 1U : 0U;
        it.connect_both();
        it.converge();
    }
    assert_true(asked > 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_source_that_is_promoted_asks_whether_its_lost_target_counts),
        cmocka_unit_test(a_source_that_was_restarted_does_not_know_its_target),
        cmocka_unit_test(a_primary_that_may_go_on_without_the_target_knows_that_it_is_out),
        cmocka_unit_test(a_frozen_primary_is_not_thawed_by_a_target_that_comes_again),
        cmocka_unit_test(what_was_frozen_reaches_a_volume_that_is_in_sync),
        cmocka_unit_test(a_target_that_is_demoted_as_its_resync_ends_is_known_as_secondary),
        cmocka_unit_test(a_source_that_crashes_at_the_end_is_no_split_brain),
        cmocka_unit_test(what_was_frozen_when_both_crashed_is_no_split_brain),
        cmocka_unit_test(a_peer_that_crashed_and_lacks_nothing_is_in_sync_at_once),
        cmocka_unit_test(a_primary_that_meets_newer_data_says_that_it_is_superseded),
        cmocka_unit_test(
            a_source_whose_disk_hangs_in_the_resync_does_not_come_back_as_the_only_good_one),
        cmocka_unit_test(a_frozen_primary_that_was_about_to_be_a_source_has_no_changes),
        cmocka_unit_test(who_parts_while_his_disk_is_compared_is_behind_on_disk_first),
        cmocka_unit_test(a_primary_that_has_not_heard_the_end_of_its_resync_does_not_go_on_unasked),
        cmocka_unit_test(a_frozen_write_is_told_of_behind_the_bitmap),
        cmocka_unit_test(a_source_that_loses_its_disk_in_the_handshake_knows_nothing_of_the_peers),
        cmocka_unit_test(a_target_that_leaves_before_the_answer_is_asked_about_again),
    };
    return cmocka_run_group_tests_name("fencing_resync", tests, nullptr, nullptr);
}

// What the simulation finds fault with, and what not: the model of the clients and the observer of
// both nodes, in short courses of events whose outcome is known.
#include <cstring>

#include "observer.hpp"
#include "simulation/random/history_settings.hpp"
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::millisecond;
using simulation::second;
using simulation::story;
using state::connection;

constexpr std::uint64_t block_sectors = 8;

struct observed : story {
    explicit observed(const simulation::node_settings& settings = small_pair())
        : story(settings), seen(*this, known) {
        known.node = settings;
        for (auto& each : nodes) {
            each->on_changed = [this] { seen.look(); };
        }
        seen.look();
    }
    ~observed() { // the observer goes before the nodes do
        for (auto& each : nodes) {
            each->on_changed = nullptr;
        }
    }
    observed(const observed&) = delete;
    observed& operator=(const observed&) = delete;

    void write_blocks(unsigned side, unsigned count, simulation::volume_number volume = 0) {
        for (unsigned block = 0; block < count; ++block) {
            write(side, volume, block * block_sectors, block_sectors);
            run_for(millisecond);
        }
        wait_quiet();
    }
    void lose_power(unsigned side, bool noticed = true) {
        seen.crashes(side);
        nodes[side]->crash(noticed);
    }
    void come_back(unsigned side) {
        nodes[side]->start();
        expect(attach(side), "attached again");
        connect_both();
    }
    // Its disks have written back what they had cached.
    void write_back(unsigned side) { nodes[side]->data_disk(0).write_back(); }

    simulation::history_settings known;
    simulation::observer seen;
};

// A node that takes its peer for a Primary speaks of its own writes when it has flushed.
void a_flush_beside_a_primary_covers_its_own_writes(void**) {
    auto settings = observed::small_pair();
    settings.net.allow_two_primaries = true;
    observed pair(settings);
    pair.expect(pair.primary(story::b), "two Primaries");
    pair.write_blocks(story::b, 1);
    pair.lose_power(story::b, false);
    pair.flush(story::a, 0);
    pair.wait_quiet();
    pair.models[0].forget_unflushed();
    const simulation::sector before{};
    assert_string_equal(pair.models[0].check(0, before, pair.models[0].now()).c_str(), "");
}

// What the crashed Primary had not flushed is gone when it comes back as the source. It is that as
// the survivor's engine was replaced, and does not know that it has everything: its runtime
// directory was emptied.
void overwrite_the_survivor(observed& pair) {
    pair.write_blocks(story::a, 200);
    pair.lose_power(story::a);
    pair.run_for(second);
    pair.nodes[story::b]->kill();
    pair.nodes[story::b]->keep_note({});
    pair.come_back(story::b);
}

void a_crashed_primary_may_lose_what_it_did_not_flush(void**) {
    observed pair;
    overwrite_the_survivor(pair);
    pair.come_back(story::a);
    pair.converge();
}

void not_after_the_survivor_was_told_that_its_data_count(void**) {
    observed pair;
    overwrite_the_survivor(pair);
    pair.seen.now_excluded(story::a, true);
    pair.come_back(story::a);
    pair.run_until([&] { return pair.is_in_sync(); });
    pair.settle();
    assert_non_null(std::strstr(pair.failure().c_str(), "was overwritten"));
}

// The one that is to be the target never heard of it, and has all as before.
// The delays of the network decide which node is first, so several timings are tried.
void a_source_that_nobody_agreed_to_takes_nothing_along(void**) {
    unsigned reached = 0;
    for (unsigned timing = 0; timing < 8; ++timing) {
        observed pair;
        pair.write_blocks(story::a, timing);
        overwrite_the_survivor(pair);
        pair.come_back(story::a);
        const auto connection_of = [&pair](unsigned side) {
            return pair.volume(side).at[only_peer].state.connection;
        };
        pair.wait([&] { return connection_of(story::a) == connection::wf_bitmap_s; },
                  "the crashed Primary has decided to be the source");
        pair.net.faults.cut = true;
        if (connection_of(story::b) < connection::connected) { // the survivor has not heard of it
            ++reached;
            pair.run_for(second);
            assert_true(pair.seen.has_all(story::b));
        }
    }
    assert_true(reached > 0);
}

// A node that crashes in sync has no base for anything; the source of a resync has one.
void only_a_source_that_crashed_has_left_marks(void**) {
    observed pair;
    pair.lose_power(story::b);
    pair.write_blocks(story::a, 200);
    pair.come_back(story::b);
    assert_false(pair.seen.left_marks(story::b));
    pair.wait(
        [&] {
            return pair.volume(story::a).at[only_peer].state.connection == connection::sync_source;
        },
        "A is the source of a resync");
    assert_false(pair.seen.left_marks(story::a));
    pair.lose_power(story::a);
    pair.nodes[story::a]->start();
    assert_true(pair.seen.left_marks(story::a));
}

// A lost its cache and B did not; then A is promoted alone.
void promote_who_crashed(observed& pair, bool written_back) {
    pair.write_blocks(story::a, 200);
    if (written_back) {
        pair.write_back(story::a);
    }
    pair.net.faults.cut = true;
    pair.lose_power(story::a);
    pair.come_back(story::a);
    pair.primary(story::a);
}

void who_lost_a_cache_with_nothing_in_it_may_be_promoted(void**) {
    observed pair;
    promote_who_crashed(pair, true);
    pair.expect(pair.seen.is_primary(story::a), "promoted, and rightly so");
}

void who_lost_acknowledged_writes_may_not(void**) {
    observed pair;
    promote_who_crashed(pair, false);
    assert_non_null(std::strstr(pair.failure().c_str(), "though writes are missing there"));
}

// Protocol A: a flush is about the Primary's own disk. Its other volume is good on B only, which so
// has to be promoted when both have lost power, and lacks what it had only received.
void no_node_has_all_where_volumes_are_good_on_different_nodes(void**) {
    auto settings = observed::small_pair();
    settings.net.protocol = options::protocol::a;
    settings.volumes = 2;
    observed pair(settings);
    const auto detached = pair.await([&](replica::on_outcome done) {
        pair.nodes[story::a]->machine().detach(1, false, std::move(done));
    });
    pair.expect(detached.ok, "A works with B's disk for volume 1");
    pair.write_blocks(story::a, 200);
    pair.flush(story::a, 0);
    pair.wait_quiet();
    pair.lose_power(story::b);
    pair.lose_power(story::a);
    pair.come_back(story::b);
    pair.expect(pair.primary(story::b), "B is promoted");
    for (unsigned block = 0; block < 200; ++block) {
        pair.read(story::b, 0, block * block_sectors, block_sectors);
        pair.wait_quiet();
    }
}

// The peer was resynced, and no majority was there to say so yet: it is not promoted.
void who_is_alone_in_the_record_loses_what_it_did_not_flush(void**) {
    for (const bool is_alone : {true, false}) {
        observed pair;
        pair.write_blocks(story::a, 1);
        pair.seen.now_excluded(story::b, is_alone);
        pair.lose_power(story::a);
        const simulation::sector before{};
        simulation::model& known = pair.models[0];
        assert_int_equal(known.check(0, before, known.now()).empty(), is_alone);
    }
}

// B has it in its cache, and loses that; then A's disk fails another write.
void what_is_acknowledged_after_both_copies_are_lost_may_be_lost(void**) {
    auto settings = observed::small_pair();
    settings.disk.on_io_error = options::on_io_error::detach;
    observed pair(settings);
    simulation::disk& own = pair.nodes[story::a]->data_disk(0);
    pair.write_blocks(story::a, 2); // the activity log has their extent
    own.faults.hung = true;
    pair.write(story::a, 0, 2 * block_sectors, block_sectors);
    pair.run_for(100 * millisecond);
    pair.lose_power(story::b, false);
    own.faults.hung = false; // for the next one
    pair.break_writes(story::a);
    pair.write(story::a, 0, block_sectors, block_sectors);
    pair.wait([&] { return own.errors() > 0; }, "A's disk fails");
    pair.break_writes(story::a, false);
    const std::uint64_t done = pair.requests_done;
    own.unhang();
    pair.wait([&] { return pair.requests_done > done; }, "the write is acknowledged");
    const simulation::sector before{};
    simulation::model& known = pair.models[0];
    assert_string_equal(known.check(2 * block_sectors, before, known.now()).c_str(), "");
}

// The same in the other order: A's disk fails while its engine stands still, and B loses its cache.
void so_may_what_a_failing_disk_has_whose_engine_stands_still(void**) {
    for (const bool fails : {true, false}) {
        observed pair;
        simulation::disk& own = pair.nodes[story::a]->data_disk(0);
        pair.write_blocks(story::a, 2);
        own.faults.latency_max = 10 * millisecond;
        own.faults.dead = fails;
        pair.write(story::a, 0, 0, block_sectors);
        pair.nodes[story::a]->stand_still(second);
        pair.run_for(100 * millisecond);
        assert_int_equal(own.errors() > 0, fails);
        pair.lose_power(story::b, false);
        const simulation::sector before{};
        simulation::model& known = pair.models[0];
        const bool may_be_lost = known.check(block_sectors, before, known.now()).empty();
        assert_int_equal(may_be_lost, fails);
    }
}

// B has everything that A loses with its cache. If its disk is dropped before it takes A's place it
// goes on with what A has; if it is dropped afterwards, its users have seen everything.
void a_primary_that_lost_power_counts_again_for_a_node_without_a_disk(void**) {
    for (const bool promoted_before : {false, true}) {
        observed pair;
        pair.write_blocks(story::a, 2);
        pair.lose_power(story::a);
        pair.run_for(second);
        if (promoted_before) {
            pair.expect(pair.primary(story::b), "B in A's place");
        }
        pair.await([&](replica::on_outcome done) {
            pair.nodes[story::b]->machine().detach(0, true, std::move(done));
        });
        pair.come_back(story::a);
        pair.run_for(second);
        if (!promoted_before) {
            pair.expect(pair.primary(story::b), "B works with A's disk");
        }
        const simulation::sector before{};
        simulation::model& known = pair.models[0];
        const bool may_be_lost = known.check(block_sectors, before, known.now()).empty();
        assert_int_equal(may_be_lost, !promoted_before);
    }
}

// Protocol A: what was acknowledged is still on its way when the Primary is suspended by hand, and
// its link lost. It is demoted, and B has no more than before.
void who_was_left_by_a_suspended_primary_may_lack_something(void**) {
    auto settings = observed::small_pair();
    settings.net.protocol = options::protocol::a;
    observed pair(settings);
    pair.net.faults.cut_from[story::a] = true;
    pair.write_blocks(story::a, 1);
    pair.await([&](replica::on_outcome done) {
        pair.nodes[story::a]->machine().suspend_io(std::move(done));
    });
    pair.wait(
        [&] {
            return pair.volume(story::a).at[only_peer].state.connection < connection::connected;
        },
        "A has lost the link");
    pair.expect(pair.secondary(story::a), "A is demoted");
    assert_string_not_equal(missing_on(pair, story::b, 0).c_str(), "");
    assert_false(pair.seen.has_all(story::b));
}

// A has agreed to B's detach and goes on alone, and B does not know it yet: with A's disk all that
// is written meanwhile is gone.
void who_was_allowed_to_detach_may_lack_something_before_he_knows(void**) {
    observed pair;
    pair.write_blocks(story::a, 1);
    pair.net.faults.cut_from[story::a] = true;
    pair.nodes[story::b]->machine().detach(0, false, [](const replica::outcome&) {});
    pair.wait([&] { return pair.peer_disk_of(story::a) == state::disk::failed; }, "A has agreed");
    assert_int_equal(pair.disk_of(story::b), state::disk::up_to_date);
    pair.write_blocks(story::a, 1);
    assert_string_not_equal(missing_on(pair, story::b, 0).c_str(), "");
    assert_false(pair.seen.has_all(story::b));
    pair.break_writes(story::a);
    pair.write(story::a, 0, block_sectors, block_sectors);
    pair.wait([&] { return pair.disk_of(story::a) < state::disk::inconsistent; }, "A's disk fails");
    assert_string_equal(missing_on(pair, story::b, 0).c_str(), "");
}

// Its source has yet to hear of the end, and so is not in sync by its own word.
void a_primary_that_has_finished_its_resync_has_all(void**) {
    auto settings = observed::small_pair();
    settings.net.protocol = options::protocol::a;
    observed pair(settings);
    pair.nodes[story::a]->machine().invalidate(0, [](const replica::outcome&) {});
    pair.wait([&] { return pair.disk_of(story::a) == state::disk::inconsistent; }, "a target");
    assert_false(pair.seen.has_all(story::a));
    pair.wait([&] { return pair.disk_of(story::a) == state::disk::up_to_date; }, "it finishes");
    pair.lose_power(story::b);
    assert_true(pair.seen.has_all(story::a));
    assert_false(pair.seen.has_all(story::b));
}

// A suspended Primary holds it, while the other one crashes, comes back and writes there.
void what_is_under_way_may_take_effect_after_a_crash_of_the_peer(void**) {
    simulation::model known;
    const auto held = known.issue(1, 0, 1, true);
    known.forget_unflushed();
    known.acknowledge(known.issue(0, 0, 1, false), true);
    const std::array<std::byte, 512> zeroes{};
    assert_true(known.check(0, zeroes, known.now()).empty());
    known.abandon(held);
    known.acknowledge(known.issue(0, 0, 1, false), true);
    assert_false(known.check(0, zeroes, known.now()).empty());
}

// Its marks have a base since the resync began: what is under way is completed without the target.
void who_was_the_target_of_a_suspended_source_may_lack_something(void**) {
    observed pair;
    pair.disconnect(story::b);
    pair.write_blocks(story::a, 1);
    pair.nodes[story::a]->machine().suspend_io([](const replica::outcome&) {});
    pair.connect_both();
    pair.wait([&] { return pair.disk_of(story::b) == state::disk::inconsistent; }, "a target");
    pair.wait([&] { return pair.disk_of(story::b) == state::disk::up_to_date; }, "it finishes");
    assert_true(pair.seen.has_all(story::b));
    pair.net.faults.cut = true;
    pair.run_for(20 * second);
    assert_int_not_equal(pair.peer_disk_of(story::a), state::disk::up_to_date);
    assert_false(pair.seen.has_all(story::b));
}

// Protocol A: A has needed B's disk for volume 1, and has flushed volume 0 on its own.
void who_lost_power_lacks_what_its_primary_has_flushed_elsewhere(void**) {
    auto settings = observed::small_pair();
    settings.net.protocol = options::protocol::a;
    settings.volumes = 2;
    observed pair(settings);
    pair.await([&](replica::on_outcome done) {
        pair.nodes[story::a]->machine().detach(1, false, std::move(done));
    });
    pair.write_blocks(story::a, 1);
    pair.lose_power(story::b);
    assert_false(pair.seen.has_all(story::b, 0));
    assert_true(pair.seen.has_all(story::b, 1));
}

// B's own disk is gone with what only that had; A has lost its cache.
void force_onto_a_stale_peer_gives_up_what_was_written(void**) {
    for (const bool is_forced : {true, false}) {
        observed pair;
        pair.expect(pair.secondary(story::a), "nobody is Primary");
        pair.await([&](replica::on_outcome done) {
            pair.nodes[story::b]->machine().detach(0, false, std::move(done));
        });
        pair.seen.now_stale(story::a);
        pair.seen.now_forced(story::b, is_forced);
        pair.expect(pair.primary(story::b), "B works with A's disk");
        assert_int_equal(pair.seen.was_overruled(), is_forced);
    }
}

// B types invalidate-remote and loses power; A hears of the one before the other, or never.
void a_full_sync_from_a_node_that_lost_power_gives_up_its_cache(void**) {
    for (const bool arrives : {true, false}) {
        observed pair;
        pair.write_blocks(story::a, 1);
        pair.net.faults.cut_from[story::b] = true;
        pair.nodes[story::b]->peer().invalidate_remote(0, [](const replica::outcome&) {});
        pair.run_for(10 * millisecond);
        pair.lose_power(story::b, false);
        pair.net.faults.cut_from[story::b] = !arrives;
        pair.run_for(second);
        assert_int_equal(pair.disk_of(story::a) != state::disk::up_to_date, arrives);
        const simulation::sector before{};
        simulation::model& known = pair.models[0];
        assert_int_equal(known.check(0, before, known.now()).empty(), arrives);
    }
}

// Its neighbours hold the same write, and rightly so.
void one_stale_sector_in_a_range_is_found(void**) {
    using simulation::model;
    using simulation::sector_bytes;
    constexpr std::uint64_t sectors = 2 * block_sectors;
    for (std::uint64_t stale = 0; stale < sectors; ++stale) {
        model known;
        std::array<std::byte, sectors * sector_bytes> old{};
        const auto whole = known.issue(0, 0, sectors, false);
        for (std::uint64_t at = 0; at < sectors; ++at) {
            model::fill(whole, at, &old.at(at * sector_bytes));
        }
        known.acknowledge(whole, true);
        const auto later = known.issue(0, stale, 1, false);
        known.acknowledge(later, true);
        auto current = old;
        model::fill(later, stale, &current.at(stale * sector_bytes));
        const std::string named = "sector " + std::to_string(stale) + " holds write 1,";
        assert_true(known.check(0, old, known.now()).starts_with(named));
        assert_true(known.settle(0, old).starts_with(named));
        assert_true(known.settle(0, current).empty());
        assert_true(known.check(0, current, known.now()).empty());
        assert_true(known.check(0, old, known.now()).starts_with(named));
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(only_a_source_that_crashed_has_left_marks),
        cmocka_unit_test(a_flush_beside_a_primary_covers_its_own_writes),
        cmocka_unit_test(a_crashed_primary_may_lose_what_it_did_not_flush),
        cmocka_unit_test(not_after_the_survivor_was_told_that_its_data_count),
        cmocka_unit_test(a_source_that_nobody_agreed_to_takes_nothing_along),
        cmocka_unit_test(who_lost_a_cache_with_nothing_in_it_may_be_promoted),
        cmocka_unit_test(who_lost_acknowledged_writes_may_not),
        cmocka_unit_test(no_node_has_all_where_volumes_are_good_on_different_nodes),
        cmocka_unit_test(who_is_alone_in_the_record_loses_what_it_did_not_flush),
        cmocka_unit_test(what_is_acknowledged_after_both_copies_are_lost_may_be_lost),
        cmocka_unit_test(so_may_what_a_failing_disk_has_whose_engine_stands_still),
        cmocka_unit_test(a_primary_that_lost_power_counts_again_for_a_node_without_a_disk),
        cmocka_unit_test(who_was_left_by_a_suspended_primary_may_lack_something),
        cmocka_unit_test(who_was_allowed_to_detach_may_lack_something_before_he_knows),
        cmocka_unit_test(a_primary_that_has_finished_its_resync_has_all),
        cmocka_unit_test(what_is_under_way_may_take_effect_after_a_crash_of_the_peer),
        cmocka_unit_test(who_was_the_target_of_a_suspended_source_may_lack_something),
        cmocka_unit_test(who_lost_power_lacks_what_its_primary_has_flushed_elsewhere),
        cmocka_unit_test(force_onto_a_stale_peer_gives_up_what_was_written),
        cmocka_unit_test(a_full_sync_from_a_node_that_lost_power_gives_up_its_cache),
        cmocka_unit_test(one_stale_sector_in_a_range_is_found),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

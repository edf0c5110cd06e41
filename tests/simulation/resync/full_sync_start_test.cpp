// A new disk joins a pair: the whole bitmap is marked and stored first, on either side as fast as
// its disk is. Whoever is ready first does not wait in vain for the other. Or a command asks for
// it, and the peer may never hear of that.
#include "simulation/stories/story.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::pair_world;
using state::connection;

constexpr simulation::instant slow_disk = 400'000'000;

simulation::node_settings small_pair() {
    simulation::node_settings settings;
    settings.device_sectors = 16384; // 8 MiB
    settings.disk.c_max_rate_kib = 1 << 20;
    return settings;
}

// In sync and written to; then side 1 gets new metadata.
struct replaced_disk : pair_world {
    explicit replaced_disk(std::uint64_t seed) : pair_world(seed, small_pair()) {
        for (auto& each : nodes) {
            simulation::create_metadata(each->metadata_at(0));
            each->start();
        }
        assert_true(attach(0) && attach(1));
        connect_both();
        assert_true(run_until([this] {
            return nodes[0]->status().volumes[0].at[only_peer].state.connection ==
                   connection::connected;
        }));
        assert_true(primary(0, true));
        assert_true(wait_in_sync());
        write(0, 0, 0, 64);
        assert_true(run_until([this] { return quiet(); }));
        nodes[1]->crash(true);
        assert_true(run_until([this] {
            return nodes[0]->status().peers[only_peer].connection == connection::wf_connection;
        }));
        simulation::create_metadata(nodes[1]->metadata_at(0));
        nodes[1]->start();
        assert_true(attach(1));
    }
    void join_with_a_slow_disk_on(unsigned side) {
        nodes[side]->data_disk(0).faults.latency_max = slow_disk;
        connect_both();
        const bool joined = wait_in_sync();
        if (!joined || !failure().empty()) {
            print_message("%s%s\n", failure().c_str(), describe().c_str());
        }
        assert_true(joined);
        settle();
        assert_true(failure().empty());
    }
};

void a_slow_target_finds_the_bitmap_that_came_meanwhile(void**) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        replaced_disk(seed).join_with_a_slow_disk_on(1);
    }
}

void a_slow_source_is_waited_for(void**) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        replaced_disk(seed).join_with_a_slow_disk_on(0);
    }
}

// A, the Primary, is to give up its disk for B's. B agrees, and the link is lost with its answer.
struct unheard_answer : simulation::story {
    unheard_answer() : story(small_pair()) {
        write(a, 0, 0, 64);
        wait_quiet();
        net.faults.cut_from[b] = true;
        nodes[a]->machine().invalidate(0, [](const replica::outcome&) {});
        wait([this] { return volume(b).at[only_peer].state.connection == connection::sync_source; },
             "B takes itself for the source of a resync");
    }
    void lose_link() {
        net.break_connection();
        wait(
            [this] {
                return nodes[a]->status().peers[only_peer].connection ==
                           connection::wf_connection &&
                       nodes[b]->status().peers[only_peer].connection == connection::wf_connection;
            },
            "the link is lost");
    }
    void write_on(unsigned side) {
        write(side, 0, 8, 8);
        wait_quiet();
    }
    void meet() { net.faults.cut_from[b] = false; }
};

void a_full_sync_that_only_its_source_heard_of_is_no_change(void**) {
    unheard_answer pair;
    pair.lose_link();
    pair.write_on(pair.a);
    pair.meet();
    pair.converge();
    assert_int_equal(pair.called(pair.a, "initial-split-brain"), 0);
}

void what_is_written_after_it_is_one(void**) {
    unheard_answer pair;
    pair.lose_link();
    pair.write_on(pair.a);
    pair.expect(pair.primary(pair.b), "B is promoted, too");
    pair.write_on(pair.b);
    pair.expect(pair.secondary(pair.b), "B is demoted");
    pair.meet();
    pair.wait_called(pair.b, "split-brain");
    pair.expect(!pair.is_in_sync(), "nobody's writes are given up");
}

// The answer comes by the meta channel, what follows from it by the other one: a segment that TCP
// has to send again is late by a fifth of a second. If the sync is paused meanwhile the peer says
// of itself, too, that it has begun.
struct late_answers : simulation::story {
    explicit late_answers(const simulation::node_settings& settings = small_pair())
        : story(settings) {
        run_for(simulation::second);
        net.tamper = [this](unsigned from, replica::channel which, std::vector<std::byte>& bytes) {
            if (from == b && which == replica::channel::meta) {
                kept.insert(kept.end(), bytes.begin(), bytes.end());
                bytes.clear();
                if (!late) {
                    bytes.swap(kept);
                }
            }
        };
    }
    bool late = true;
    std::vector<std::byte> kept;
};

void overtake_answer(bool pauses) {
    late_answers pair;
    const auto ignored = [](const replica::outcome&) {};
    pair.nodes[pair.a]->machine().invalidate(0, ignored);
    if (pauses) {
        pair.wait(
            [&] {
                return pair.volume(pair.b).at[only_peer].state.connection > connection::connected;
            },
            "B has agreed");
        pair.nodes[pair.a]->peer().pause_sync(0, ignored);
    }
    pair.wait(
        [&] {
            return pair.volume(pair.b).at[only_peer].state.connection >= connection::sync_source;
        },
        "B is the source of a resync");
    pair.run_for(200 * simulation::millisecond);
    pair.expect(pair.volume(pair.a).at[only_peer].state.connection == connection::connected,
                "A begins nothing before it has heard that B agrees");
    pair.late = false;
    pair.wait(
        [&] { return pair.volume(pair.a).at[only_peer].state.connection > connection::connected; },
        "A has heard it");
    pair.run_for(simulation::second);
    pair.nodes[pair.a]->peer().resume_sync(0, ignored);
    pair.converge();
}

void an_answer_may_be_overtaken_by_the_sync(void**) {
    overtake_answer(false);
}

void an_answer_may_be_overtaken_by_the_peers_state(void**) {
    overtake_answer(true);
}

// It agrees to a verify, and hears then that A's disk was gone: what it says of the sync of that is
// no answer.
void a_sync_of_another_cause_does_not_wait_for_an_answer(void**) {
    auto settings = simulation::story::small_pair();
    settings.net.verify_alg = "crc32c";
    late_answers pair(settings);
    pair.nodes[pair.a]->peer().verify(0, 0, 1024, [](const replica::outcome&) {});
    pair.wait(
        [&] { return pair.volume(pair.b).at[only_peer].state.connection == connection::verify_t; },
        "B has agreed");
    pair.await([&](replica::on_outcome done) {
        pair.nodes[pair.a]->machine().detach(0, true, std::move(done));
    });
    pair.expect(pair.attach(pair.a), "A has its disk again");
    pair.run_for(200 * simulation::millisecond);
    pair.late = false;
    pair.converge();
}

// Only one volume has no good disk any more. The other one is in sync, and stays that.
void a_volume_in_sync_has_no_part_in_a_forced_promotion(void**) {
    auto settings = small_pair();
    settings.volumes = 2;
    simulation::story pair(settings);
    pair.expect(pair.secondary(pair.a), "A is demoted");
    const auto run = [&](unsigned side, auto command) {
        pair.await([&](replica::on_outcome done) {
            command(pair.nodes[side]->machine(), std::move(done));
        });
    };
    run(pair.b, [](auto& on, auto done) { on.peer(only_peer).pause_sync(1, std::move(done)); });
    run(pair.b, [](auto& on, auto done) { on.invalidate(1, std::move(done)); });
    pair.wait([&] { return pair.volume(pair.b, 1).state.disk == state::disk::inconsistent; },
              "B's disk is to be synced");
    run(pair.a, [](auto& on, auto done) { on.detach(1, true, std::move(done)); });
    pair.expect(pair.primary(pair.b, true), "B is promoted by force");
    run(pair.b, [](auto& on, auto done) { on.peer(only_peer).resume_sync(1, std::move(done)); });
    pair.expect(pair.attach(pair.a), "A's disk is back");
    pair.converge();
}

// The two come by different connections. B had blocks marked when the nodes last compared.
void the_state_of_the_target_may_overtake_its_answer(void**) {
    simulation::story it(small_pair());
    it.net.faults.delay_max = 4 * simulation::millisecond;
    const auto ignored = [](const replica::outcome&) {};
    it.disconnect(it.b);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.connect_both();
    it.converge();
    for (int round = 0; round < 20; ++round) {
        it.nodes[it.b]->peer().invalidate_remote(0, ignored);
        it.nodes[it.b]->peer().pause_sync(0, ignored); // A answers that with its state
        it.run_for(simulation::second);
        it.nodes[it.b]->peer().resume_sync(0, ignored);
        it.converge();
    }
}

void the_answer_to_invalidate_is_not_for_a_disk_that_was_attached_since(void**) {
    simulation::story it(small_pair());
    std::optional<bool> invalidated;
    it.nodes[it.b]->stand_still(simulation::second / 5);
    it.nodes[it.a]->machine().invalidate(
        0, [&](const replica::outcome& end) { invalidated = end.ok; });
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, true, std::move(done));
    });
    simulation::create_metadata(it.nodes[it.a]->metadata_at(0));
    it.expect(it.attach(it.a), "another disk");
    it.converge();
    assert_true(invalidated == false);
}

// The peer's disk may have had its error after the administrator has looked.
void the_only_good_disk_is_not_overwritten_from_one_that_lacks_writes(void**) {
    using simulation::story;
    for (const bool remote : {false, true}) {
        auto settings = story::small_pair();
        settings.disk.on_io_error = options::on_io_error::pass_on;
        settings.external_metadata = true;
        story it(settings);
        it.break_writes(story::b);
        it.write(story::a, 0, 0, 8, true);
        it.wait([&] { return it.peer_disk_of(story::a) == state::disk::inconsistent; }, "B fails");
        it.wait_quiet();
        it.break_writes(story::b, false);
        const auto ended = it.await([&](replica::on_outcome done) {
            remote ? it.nodes[story::b]->peer().invalidate_remote(0, std::move(done))
                   : it.nodes[story::a]->machine().invalidate(0, std::move(done));
        });
        assert_int_equal(ended.code, static_cast<int>(state::verdict::no_up_to_date_disk));
        it.run_for(simulation::second);
        assert_string_equal(missing_on(it, story::a, 0).c_str(), "");
    }
}

// The peer has agreed, and waits for a source that is none any more.
void a_source_that_has_an_error_while_it_asks_stays_behind(void**) {
    using simulation::story;
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    story it(settings);
    it.net.faults.cut_from[story::b] = true;
    it.nodes[story::a]->peer().invalidate_remote(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(story::b) < state::disk::up_to_date; }, "B agrees");
    it.break_reads(story::a);
    it.read(story::a, 0, 0, 8);
    it.wait([&] { return it.disk_of(story::a) == state::disk::inconsistent; }, "A has an error");
    it.break_reads(story::a, false);
    it.net.faults.cut_from = {};
    it.converge();
}

// The source's bitmap is there before the target has stored its own.
void another_volume_that_loses_its_disk_does_not_let_the_bitmap_in_early(void**) {
    using simulation::story;
    auto settings = story::small_pair();
    settings.volumes = 2;
    story it(settings);
    simulation::node& target = *it.nodes[story::b];
    it.await([&](replica::on_outcome done) { target.machine().detach(0, false, std::move(done)); });
    simulation::create_metadata(target.metadata_at(0));
    target.attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(story::b) == state::disk::negotiating; }, "an empty disk");
    target.metadata_disk(0).faults.hung = true;
    it.run_for(simulation::second / 10);
    it.await([&](replica::on_outcome done) { target.machine().detach(1, true, std::move(done)); });
    it.run_for(simulation::second / 10);
    target.metadata_disk(0).unhang();
    it.wait([&] { return it.disk_of(story::b) == state::disk::up_to_date; }, "the first is synced");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_target_finds_the_bitmap_that_came_meanwhile),
        cmocka_unit_test(a_slow_source_is_waited_for),
        cmocka_unit_test(a_full_sync_that_only_its_source_heard_of_is_no_change),
        cmocka_unit_test(what_is_written_after_it_is_one),
        cmocka_unit_test(an_answer_may_be_overtaken_by_the_sync),
        cmocka_unit_test(an_answer_may_be_overtaken_by_the_peers_state),
        cmocka_unit_test(a_sync_of_another_cause_does_not_wait_for_an_answer),
        cmocka_unit_test(a_volume_in_sync_has_no_part_in_a_forced_promotion),
        cmocka_unit_test(the_state_of_the_target_may_overtake_its_answer),
        cmocka_unit_test(the_answer_to_invalidate_is_not_for_a_disk_that_was_attached_since),
        cmocka_unit_test(the_only_good_disk_is_not_overwritten_from_one_that_lacks_writes),
        cmocka_unit_test(a_source_that_has_an_error_while_it_asks_stays_behind),
        cmocka_unit_test(another_volume_that_loses_its_disk_does_not_let_the_bitmap_in_early),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// The target of a resync finishes, and goes on alone; its source never stores that end. What the
// source has marked is left over, or it is what it has written alone: only its disk can tell.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using simulation::second;
using simulation::story;
using state::connection;
using state::disk;

// A is Primary, and the source of a resync of what it has written alone.
struct syncing_pair : story {
    explicit syncing_pair(const simulation::node_settings& settings = small_pair())
        : story(settings) {
        disconnect(a);
        for (std::uint64_t at = 0; at < 4096; at += 64) {
            write(a, 0, at, 8);
        }
        flush(a, 0);
        wait_quiet();
        connect_both();
        wait([this] { return nodes[b]->state().connection == connection::sync_target; },
             "the resync begins");
    }

    // Nothing of it has reached A.
    void target_finishes() {
        wait([this] { return disk_of(b) == disk::up_to_date; }, "B finishes");
        net.faults.cut = true;
    }
    void wait_alone(unsigned side) {
        wait([this, side] { return nodes[side]->state().connection == connection::wf_connection; },
             "the other one is missed");
    }
    void b_goes_on(bool force = false) {
        wait_alone(b);
        expect(primary(b, force), "B is promoted");
        write(b, 0, 8192, 8, true);
        wait_quiet();
    }
    void a_returns(bool connects_first = false) {
        net.faults.cut = false;
        nodes[a]->start();
        if (connects_first) {
            connect_both();
            wait([this] { return nodes[a]->state().connection == connection::connected; },
                 "A connects without its disk");
        }
        attach(a);
        connect_both();
    }
    void expect_split_brain() {
        wait([this] { return called(a, "split-brain") + called(b, "split-brain") > 0; },
             "a split brain is found");
        run_for(30 * second);
        expect(!is_in_sync(), "nobody is overwritten");
    }
};

void what_is_left_of_a_finished_resync_is_no_change(void**) {
    for (const std::uint32_t v09_bitmaps : {0U, 3U}) {
        for (const bool connects_first : {false, true}) {
            auto settings = story::small_pair();
            settings.v09_bitmaps = v09_bitmaps;
            syncing_pair it(settings);
            it.target_finishes();
            it.nodes[story::a]->crash(false);
            it.b_goes_on();
            it.a_returns(connects_first);
            it.converge();
            assert_int_equal(it.called(story::b, "initial-split-brain"), 0);
        }
    }
}

void the_source_knows_it_after_a_second_crash(void**) {
    syncing_pair it;
    it.target_finishes();
    it.nodes[story::a]->crash(false);
    it.nodes[story::a]->start();
    it.expect(it.attach(story::a), "A attaches alone");
    it.nodes[story::a]->crash(false);
    it.b_goes_on();
    it.a_returns();
    it.converge();
}

void what_the_source_has_written_alone_is_a_change(void**) {
    syncing_pair it;
    it.target_finishes();
    it.write(story::a, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[story::a]->crash(false);
    it.b_goes_on();
    it.a_returns();
    it.expect_split_brain();
}

void so_is_what_it_writes_alone_after_its_crash(void**) {
    syncing_pair it;
    it.target_finishes();
    it.nodes[story::a]->crash(false);
    it.nodes[story::a]->start();
    it.expect(it.attach(story::a) && it.primary(story::a), "A is Primary again");
    it.write(story::a, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[story::a]->crash(false);
    it.b_goes_on();
    it.a_returns();
    it.expect_split_brain();
}

void a_target_that_has_not_finished_lacks_what_is_marked(void**) {
    syncing_pair it;
    it.nodes[story::a]->crash(false);
    it.b_goes_on(true);
    it.a_returns();
    it.expect_split_brain();
}

// It would come to another end than we do.
void a_peer_that_does_not_know_the_rule_is_not_told(void**) {
    syncing_pair it;
    it.target_finishes();
    it.nodes[story::a]->crash(false);
    it.b_goes_on();
    it.net.dialect.marked = false;
    it.a_returns();
    it.expect_split_brain();
}

// The simulated peer still reports the split brain, because it takes the source for DRBD.
void beside_drbd_a_source_reports_a_split_brain_only_if_it_has_written_alone(void**) {
    for (const bool has_written : {false, true}) {
        syncing_pair it;
        it.target_finishes();
        if (has_written) {
            it.write(story::a, 0, 0, 8, true);
            it.wait_quiet();
        }
        it.nodes[story::a]->crash(false);
        it.b_goes_on();
        it.net.dialect.marked = false;
        std::string decision;
        it.nodes[story::a]->on_log = [&decision](unsigned, std::string_view line) {
            decision = line.find("uuid_compare()") != std::string_view::npos ? line : decision;
        };
        it.a_returns();
        it.wait([&decision] { return !decision.empty(); }, "A decides");
        it.nodes[story::a]->on_log = nullptr;
        assert_true(decision.find(has_written ? "Split brain" : "Becoming sync target") !=
                    std::string::npos);
    }
}

// Whoever hears it may give up the other copy at once.
void a_target_that_says_it_is_good_comes_back_so(void**) {
    syncing_pair it;
    it.target_finishes();
    it.nodes[story::b]->crash(false);
    it.nodes[story::b]->start();
    it.expect(it.attach(story::b), "B attaches alone");
    assert_true(it.disk_of(story::b) == disk::up_to_date);
}

// It had heard of the generation that B has made for it, and writes nothing to its old disk.
void a_primary_that_gets_its_disk_back_outdated_has_changed_nothing(void**) {
    syncing_pair it;
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    it.nodes[story::a]->machine().detach(0, true, [](const replica::outcome&) {});
    it.run_for(second);
    it.nodes[story::b]->crash(true);
    it.wait_alone(story::a);
    it.expect(it.attach(story::a) && it.disk_of(story::a) == disk::outdated, "A has its old disk");
    it.run_for(second);
    it.nodes[story::a]->crash(false);
    it.nodes[story::b]->start();
    it.expect(it.attach(story::b), "B is back");
    it.a_returns();
    it.converge();
}

// With one generation on both sides the base alone would make it the source again.
void a_source_that_lost_its_cache_does_not_overwrite_who_has_stayed(void**) {
    syncing_pair it;
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    // Neither the end of the resync nor the write becomes durable.
    simulation::disk& of_a = it.nodes[story::a]->data_disk(0);
    of_a.faults.flush_latency = 10 * second;
    simulation::sector before;
    of_a.read_now(0, before);
    it.write(story::a, 0, 0, 8);
    it.wait_quiet();
    it.nodes[story::a]->crash(true);
    of_a.write_now(0, before);
    of_a.faults.flush_latency = 0;
    it.wait_alone(story::b);
    it.a_returns();
    it.converge();
}

void a_source_that_has_stayed_is_not_overwritten_by_a_primary_that_crashed(void**) {
    story it(story::small_pair());
    it.await([&](replica::on_outcome done) {
        it.nodes[story::a]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(story::a) == disk::inconsistent; }, "A is the target");
    it.wait([&] { return it.disk_of(story::a) == disk::up_to_date; }, "A finishes");
    it.nodes[story::a]->crash(false);
    it.wait([&] { return it.nodes[story::b]->state().connection == connection::wf_connection; },
            "B misses it");
    it.nodes[story::a]->start();
    it.expect(it.attach(story::a), "A is back");
    it.connect_both();
    it.wait([&] { return it.nodes[story::a]->state().connection > connection::connected; },
            "a resync begins");
    assert_true(it.nodes[story::a]->state().connection == connection::wf_bitmap_t ||
                it.nodes[story::a]->state().connection == connection::wf_sync_uuid);
    it.converge();
}

// Its disk stays UpToDate as that of a source; the peer's becomes so while the write waits for it.
void a_write_that_fails_on_a_source_is_on_the_disk_that_counts_after_the_resync(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    syncing_pair it(settings);
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    it.net.faults.cut_from[story::a] = true; // its last PING is late
    it.run_for(second / 100);
    it.nodes[story::b]->data_disk(0).faults.hung = true;
    it.break_writes(story::a);
    it.write(story::a, 0, 0, 8);
    it.wait([&] { return it.nodes[story::a]->data_disk(0).errors() > 0; }, "the write fails");
    it.break_writes(story::a, false);
    it.net.faults.cut_from = {};
    it.wait([&] { return it.peer_disk_of(story::a) == disk::up_to_date; }, "A finishes");
    it.nodes[story::b]->data_disk(0).unhang();
    it.wait_quiet();
    assert_true(it.disk_of(story::a) == disk::inconsistent);
    assert_string_equal(missing_on(it, story::b, 0).c_str(), "");
}

// No bitmaps are exchanged for a part that is new: the target knows nothing of the other marks.
void a_target_that_has_only_got_the_new_part_is_not_the_next_source(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    story it(settings);
    it.break_writes(story::b);
    it.write(story::a, 0, 0, 8);
    it.wait([&] { return it.peer_disk_of(story::a) == disk::inconsistent; }, "B has an error");
    it.break_writes(story::b, false);
    it.write(story::a, 0, 4096, 8, true);
    it.wait_quiet();
    it.nodes[story::a]->grow_device(0, 24576);
    it.nodes[story::b]->grow_device(0, 24576);
    const auto resized = it.await([&](replica::on_outcome done) {
        it.nodes[story::a]->machine().resize(0, it.nodes[story::a]->properties_now(0), {},
                                             std::move(done));
    });
    it.expect(resized.ok, "the device grows");
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    it.nodes[story::a]->crash(true);
    it.run_for(second);
    it.nodes[story::a]->start();
    it.expect(it.attach(story::a), "A is back");
    it.connect_both();
    it.converge();
}

// Under protocol A what is flushed is on the Primary's disk, and perhaps nowhere else.
void a_target_that_crashed_as_primary_keeps_what_only_it_had_flushed(void**) {
    auto settings = story::small_pair();
    settings.net.protocol = options::protocol::a;
    story it(settings);
    it.await([&](replica::on_outcome done) {
        it.nodes[story::a]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(story::a) == disk::inconsistent; }, "A is the target");
    it.wait([&] { return it.disk_of(story::a) == disk::up_to_date; }, "A finishes");
    it.nodes[story::b]->crash(false);
    it.write(story::a, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[story::a]->crash(false);
    for (const unsigned side : {story::a, story::b}) {
        it.nodes[side]->start();
        it.expect(it.attach(side), "attached again");
    }
    it.connect_both();
    it.converge();
}

// No other disk counts, and this one stays in use whatever it says.
void a_write_that_a_source_fails_again_and_again_is_an_error(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.net.protocol = options::protocol::c;
    syncing_pair it(settings);
    it.nodes[story::b]->peer().pause_sync(0, [](const replica::outcome&) {});
    it.run_for(second);
    it.break_writes(story::a);
    it.net.faults.delay_max = 20'000;
    // Each try is an epoch of its own, and the peer is slow to acknowledge these.
    it.nodes[story::b]->data_disk(0).faults.flush_latency = 3 * second;
    for (std::uint64_t count = 0; count < 300; ++count) {
        it.write(story::a, 0, 0, 8);
        it.wait_quiet();
    }
    assert_int_equal(it.writes_failed, 300);
    it.break_writes(story::a, false);
    it.nodes[story::b]->data_disk(0).faults.flush_latency = 0;
    it.nodes[story::b]->peer().resume_sync(0, [](const replica::outcome&) {});
    it.converge();
}

// A moment later it would have been Inconsistent at once. Nothing else would ever mend the block.
void a_source_that_has_an_error_as_its_resync_ends_is_inconsistent_then(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true;
    syncing_pair it(settings);
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    it.net.faults.cut_from[story::a] = true; // its last PING is late
    it.run_for(second / 100);
    it.break_reads(story::a);
    it.read(story::a, 0, 0, 8);
    it.wait_quiet();
    it.net.faults.cut_from = {};
    it.wait([&] { return it.peer_disk_of(story::a) == disk::up_to_date; }, "A finishes");
    it.run_for(second);
    assert_true(it.disk_of(story::a) == disk::inconsistent);
    assert_true(it.peer_disk_of(story::b) == disk::inconsistent);
}

// Refusals go by the other channel than the states and bitmaps that begin the next resync.
void a_late_refusal_of_an_earlier_resync_does_not_leave_the_source_waiting(void**) {
    auto settings = story::small_pair();
    settings.external_metadata = true;
    settings.net.csums_alg = "crc32c"; // block by block: both resyncs ask for the same
    syncing_pair it(settings);
    auto& source = *it.nodes[it.a];
    bool is_slow = true;
    std::vector<std::byte> late;
    it.net.tamper = [&](unsigned from, replica::channel which, std::vector<std::byte>& bytes) {
        if (from == it.a && which == replica::channel::meta) {
            late.insert(late.end(), bytes.begin(), bytes.end());
            bytes = is_slow ? std::vector<std::byte>() : std::exchange(late, {});
        }
    };
    it.net.faults.data_cut_from[it.b] = true;
    it.run_for(20 * simulation::millisecond);
    it.await([&](replica::on_outcome done) { source.machine().detach(0, true, std::move(done)); });
    it.net.faults.data_cut_from[it.b] = false;
    it.wait([&] { return !late.empty(); }, "A refuses");
    it.expect(it.attach(it.a), "A has its disk again");
    it.wait([&] { return it.nodes[it.b]->state().connection == connection::sync_target; }, "anew");
    source.data_disk(0).faults.hung = true;
    it.run_for(20 * simulation::millisecond);
    is_slow = false;
    it.nodes[it.b]->peer().check_peer(
        [](const replica::outcome&) {}); // the answer takes them along
    it.run_for(20 * simulation::millisecond);
    source.data_disk(0).unhang();
    it.converge();
}

// B's new generation reaches A before the answer to the PING with which A ends the resync.
void detach_as_the_resync_ends(bool ping_first) {
    auto settings = story::small_pair();
    settings.disk.c_max_rate_kib = 250;
    settings.net.ping_timeout_ds = 30;
    syncing_pair it(settings);
    const auto detach = [&](unsigned side) {
        it.nodes[side]->machine().detach(0, false, [](const replica::outcome&) {});
        it.run_for(second);
    };
    it.expect(it.secondary(story::a) && it.primary(story::b), "the target is Primary");
    it.wait([&] { return it.disk_of(story::b) == disk::up_to_date; }, "B finishes");
    it.net.faults.meta_cut_from[story::b] = true;
    it.run_for(ping_first ? second / 10 : 0);
    detach(story::a);
    it.expect(it.nodes[story::a]->state().connection == connection::sync_source, "A has not");
    it.net.faults.meta_cut_from = {};
    it.wait([&] { return it.disk_of(story::a) == disk::diskless; }, "A is detached");
    it.write(story::b, 0, 8192, 8, true);
    it.wait_quiet();
    it.expect(it.secondary(story::b), "B is demoted");
    detach(story::b);
    it.expect(it.attach(story::a), "the old disk is back");
    it.run_for(second);
    it.expect(!it.primary(story::a), "nobody is promoted on it");
    it.expect(it.attach(story::b), "the current one is back");
    it.converge();
}

void a_source_that_detaches_as_its_resync_ends_knows_that_the_peer_went_on(void**) {
    detach_as_the_resync_ends(true);
    detach_as_the_resync_ends(false);
}

// B never takes up the resync that A begins, and is promoted by force.
void b_is_forced_before_it_is_a_target(story& it) {
    it.connect_both();
    it.run_for(5 * second);
    it.expect(it.nodes[it.a]->state().connection == connection::sync_source, "A has begun");
    it.disconnect(it.b);
    it.expect(it.primary(it.b, true), "B is promoted");
    it.write(it.b, 0, 8192, 8, true);
    it.wait_quiet();
    it.connect_both();
}

void what_a_command_has_marked_is_no_change_after_a_second_start(void**) {
    story it(story::small_pair());
    it.expect(it.secondary(it.a), "nobody writes");
    it.handler_hangs(it.b, "before-resync-target");
    it.nodes[it.a]->peer().invalidate_remote(0, [](const replica::outcome&) {});
    it.wait_called(it.b, "before-resync-target");
    it.net.break_connection();
    b_is_forced_before_it_is_a_target(it);
    it.converge();
}

// A has missed the end of a resync, and so writes alone under the generation that B has.
void what_was_written_alone_stays_a_change_when_its_resync_has_begun(void**) {
    syncing_pair it;
    it.target_finishes();
    it.wait_alone(it.a);
    it.wait_alone(it.b);
    it.write(it.a, 0, 6000, 8, true);
    it.wait_quiet();
    it.expect(it.secondary(it.a), "A is demoted");
    it.handler_hangs(it.b, "before-resync-target");
    it.net.faults.cut = false;
    b_is_forced_before_it_is_a_target(it);
    it.wait([&] { return it.called(it.a, "split-brain") + it.called(it.b, "split-brain") > 0; },
            "a split brain");
}

void a_source_that_loses_its_disk_at_the_end_believes_its_target(void**) {
    for (simulation::instant after = 0; after < 4'000'000; after += 100'000) {
        story it(story::small_pair());
        const auto detach = [&](unsigned side) {
            it.await([&](replica::on_outcome done) {
                it.nodes[side]->machine().detach(0, true, std::move(done));
            });
        };
        detach(it.a);
        it.write(it.a, 0, 0, 64);
        it.wait_quiet();
        it.expect(it.attach(it.a), "A has its disk again");
        it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "A finishes");
        it.run_for(after);
        detach(it.b);
        it.write(it.a, 0, 0, 8);
        it.run_for(second);
        it.expect(it.peer_disk_of(it.b) == disk::up_to_date, "B knows that A has all");
        it.expect(it.attach(it.b), "B has its disk again");
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_is_left_of_a_finished_resync_is_no_change),
        cmocka_unit_test(the_source_knows_it_after_a_second_crash),
        cmocka_unit_test(what_the_source_has_written_alone_is_a_change),
        cmocka_unit_test(so_is_what_it_writes_alone_after_its_crash),
        cmocka_unit_test(a_target_that_has_not_finished_lacks_what_is_marked),
        cmocka_unit_test(a_peer_that_does_not_know_the_rule_is_not_told),
        cmocka_unit_test(beside_drbd_a_source_reports_a_split_brain_only_if_it_has_written_alone),
        cmocka_unit_test(a_target_that_says_it_is_good_comes_back_so),
        cmocka_unit_test(a_primary_that_gets_its_disk_back_outdated_has_changed_nothing),
        cmocka_unit_test(a_source_that_lost_its_cache_does_not_overwrite_who_has_stayed),
        cmocka_unit_test(a_source_that_has_stayed_is_not_overwritten_by_a_primary_that_crashed),
        cmocka_unit_test(
            a_write_that_fails_on_a_source_is_on_the_disk_that_counts_after_the_resync),
        cmocka_unit_test(a_target_that_has_only_got_the_new_part_is_not_the_next_source),
        cmocka_unit_test(a_target_that_crashed_as_primary_keeps_what_only_it_had_flushed),
        cmocka_unit_test(a_write_that_a_source_fails_again_and_again_is_an_error),
        cmocka_unit_test(a_source_that_has_an_error_as_its_resync_ends_is_inconsistent_then),
        cmocka_unit_test(a_late_refusal_of_an_earlier_resync_does_not_leave_the_source_waiting),
        cmocka_unit_test(a_source_that_detaches_as_its_resync_ends_knows_that_the_peer_went_on),
        cmocka_unit_test(what_a_command_has_marked_is_no_change_after_a_second_start),
        cmocka_unit_test(what_was_written_alone_stays_a_change_when_its_resync_has_begun),
        cmocka_unit_test(a_source_that_loses_its_disk_at_the_end_believes_its_target),
    };
    return cmocka_run_group_tests_name("the end of a resync", tests, nullptr, nullptr);
}

// on-io-error: what becomes of the disk, of the request and of the bits, for each policy, in both
// roles, for data and metadata.
#include <array>

#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using options::on_io_error;
using replica::only_peer;
using simulation::second;
using simulation::story;
using state::disk;

constexpr std::array policies{on_io_error::pass_on, on_io_error::call_local_io_error,
                              on_io_error::detach};

simulation::node_settings settings_with(on_io_error policy, bool external = false) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = policy;
    settings.external_metadata = external;
    return settings;
}

struct failing_pair : story {
    explicit failing_pair(on_io_error policy, bool external = false)
        : story(settings_with(policy, external)), policy_(policy) {
        write(a, 0, 0, 64);
        wait_quiet();
        flush(a, 0); // the peer's disk has it for certain, and what it misses is counted from here
        wait_quiet();
        settle();
    }

    // What a data error makes of a disk by the policy.
    void expect_disk(unsigned side) {
        const disk expected = policy_ == on_io_error::pass_on ? disk::inconsistent : disk::diskless;
        wait([&] { return disk_of(side) == expected; }, "the disk is what the policy says");
        wait([&] { return peer_disk_of(1 - side) == expected; }, "the peer knows");
        assert_int_equal(called(side, "local-io-error"),
                         policy_ == on_io_error::call_local_io_error ? 1 : 0);
        assert_int_equal(disk_of(1 - side), disk::up_to_date);
    }
    // What was done meanwhile goes on, and nothing is lost when the disk is mended.
    void expect_recovery(unsigned side) {
        write(a, 0, 128, 8);
        read(a, 0, 0, 64);
        wait_quiet();
        assert_int_equal(writes_failed + reads_failed, 0);
        break_writes(side, false);
        break_reads(side, false);
        await([&](replica::on_outcome done) {
            nodes[side]->machine().detach(0, false, std::move(done));
        });
        expect(attach(side), "attached again");
        converge();
    }

private:
    on_io_error policy_;
};

void a_write_error_of_the_primary(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy, policy == on_io_error::pass_on); // it stays if its metadata work
        it.break_writes(it.a);
        it.write(it.a, 0, 8, 8);
        it.wait_quiet();
        assert_int_equal(it.writes_failed, 0);
        it.expect_disk(it.a);
        it.expect_recovery(it.a);
    }
}

void a_read_error_of_the_primary(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy);
        it.break_reads(it.a);
        it.read(it.a, 0, 8, 8);
        it.wait_quiet();
        assert_int_equal(it.reads_failed, 0);
        it.expect_disk(it.a);
        if (policy == on_io_error::pass_on) {
            assert_int_equal(it.volume(it.a).at[only_peer].out_of_sync_kib,
                             4); // just the bad block
        }
        it.expect_recovery(it.a);
    }
}

void a_write_error_of_the_secondary(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy, true); // an error of the metadata would detach it under any policy
        it.break_writes(it.b);
        it.write(it.a, 0, 8, 8);
        it.wait_quiet();
        assert_int_equal(it.writes_failed, 0);
        it.expect_disk(it.b);
        it.expect(it.volume(it.a).at[only_peer].out_of_sync_kib >= 4, "the block is marked");
        it.expect_recovery(it.b);
    }
}

// The Primary has no disk and reads from the Secondary, which cannot.
void a_read_error_of_the_secondary(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy);
        it.await([&](replica::on_outcome done) {
            it.nodes[it.a]->machine().detach(0, false, std::move(done));
        });
        it.break_reads(it.b);
        it.read(it.a, 0, 8, 8);
        it.wait_quiet();
        assert_int_equal(it.reads_failed, 1);              // there is no other copy
        const bool stays = policy == on_io_error::pass_on; // the others have no older copy either
        const disk expected = stays ? disk::up_to_date : disk::diskless;
        it.wait([&] { return it.disk_of(it.b) == expected; }, "the disk is what the policy says");
        assert_int_equal(it.called(it.b, "local-io-error"),
                         policy == on_io_error::call_local_io_error ? 1 : 0);
        it.wait([&] { return it.called(it.a, "pri-on-incon-degr") == (stays ? 0 : 1); },
                "the Primary has data, or not");
    }
}

void a_metadata_error_detaches_whatever_the_policy(void**) {
    for (const auto policy : policies) {
        for (const unsigned side : {0U, 1U}) {
            failing_pair it(policy, true);
            it.nodes[side]->metadata_disk(0).faults.write_error_permille = 1000;
            // A change of role is stored; so is the extent of a first write.
            it.write(it.a, 0, 8192, 8);
            if (side == it.b) {
                it.await([&](replica::on_outcome done) {
                    it.nodes[it.b]->machine().outdate(0, std::move(done));
                });
                it.expect(it.secondary(it.a) && it.primary(it.b), "roles change");
            }
            it.wait_quiet();
            it.wait([&] { return it.disk_of(side) == disk::diskless; }, "detached");
            assert_int_equal(it.writes_failed, 0);
            assert_int_equal(it.disk_of(1 - side), disk::up_to_date);
        }
    }
}

void without_a_peer_the_error_goes_up(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy);
        it.disconnect(it.a);
        it.break_reads(it.a);
        it.read(it.a, 0, 8, 8);
        it.wait_quiet();
        assert_int_equal(it.reads_failed, 1);
        it.break_reads(it.a, false);
        // With pass_on one bad block costs one bad block.
        it.read(it.a, 0, 32, 8);
        it.wait_quiet();
        assert_int_equal(it.reads_failed, policy == on_io_error::pass_on ? 1 : 2);
        it.write(it.a, 0, 32, 8);
        it.wait_quiet();
        assert_int_equal(it.writes_failed, policy == on_io_error::pass_on ? 0 : 1);
    }
}

void a_disk_that_comes_back_gets_just_what_it_missed(void**) {
    for (const unsigned side : {0U, 1U}) {
        // Metadata apart: its writes would fail as well, and then nothing less than all will do.
        failing_pair it(on_io_error::detach, true);
        it.break_writes(side);
        it.write(it.a, 0, 8, 8);
        it.wait_quiet();
        it.wait([&] { return it.disk_of(side) == disk::diskless; }, "dropped");
        for (std::uint64_t block = 0; block < 5; ++block) {
            it.write(it.a, 0, 1024 + 8 * block, 8);
        }
        it.wait_quiet();
        it.break_writes(side, false);
        std::uint64_t most = 0;
        it.nodes[1 - side]->on_changed = [&] {
            most = std::max(most, it.volume(1 - side).at[only_peer].progress.total_bits);
        };
        it.expect(it.attach(side), "attached again");
        it.converge();
        it.nodes[1 - side]->on_changed = {};
        it.expect(most >= 6, "everything that was missed is resynced");
        // A Primary's log covers what was under way: 4 MiB extents of an 8 MiB device; a Secondary
        // has no such extents.
        it.expect(side == it.a ? most <= 2048 : most <= 8, "and hardly more");
    }
}

// The peer is told only afterwards: until then it would not note what our disk lacks.
void nothing_is_written_between_the_failure_and_its_handlers_end(void**) {
    failing_pair it(on_io_error::call_local_io_error);
    it.handler_hangs(it.a, "local-io-error");
    it.nodes[it.a]->helper_limit = 150 * second;
    it.break_writes(it.a);
    it.write(it.a, 0, 8, 8);
    it.wait_called(it.a, "local-io-error");
    assert_int_equal(it.peer_disk_of(it.b), disk::up_to_date);
    it.write(it.a, 0, 1024, 8);
    it.read(it.a, 0, 0, 8);
    it.run_for(100 * second);
    assert_int_equal(it.nodes[it.a]->requests_open(), 2); // the writes
    assert_string_equal(it.volume(it.a).waiting_for.c_str(),
                        "waiting for the local-io-error handler");
    it.wait_quiet(); // the handler is ended by its time limit
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "dropped");
    it.expect(it.volume(it.b).at[only_peer].out_of_sync_kib >= 4, "the peer has noted it");
    it.break_writes(it.a, false);
    it.expect(it.attach(it.a), "attached again");
    it.converge();
}

// G16: whatever the policy, the users of the active node notice nothing, and a second failure after
// the repair neither.
void users_of_the_active_node_notice_nothing_of_a_disk_error(void**) {
    for (const auto policy : policies) {
        failing_pair it(policy);
        for (int round = 0; round < 3; ++round) {
            if (round % 2 == 0) {
                it.break_writes(it.a);
            } else {
                it.break_reads(it.a);
            }
            for (int index = 0; index < 20; ++index) {
                it.write(it.a, 0, 8 * it.random.below(512), 8);
                it.read(it.a, 0, 8 * it.random.below(512), 8);
                it.run_for(it.random.below(2'000'000));
            }
            it.wait_quiet();
            it.expect_recovery(it.a);
        }
        assert_int_equal(it.writes_failed + it.reads_failed, 0);
    }
}

// The peer, the source, has it and says that both are in sync there.
void a_primary_that_is_target_syncs_the_block_that_it_could_not_write(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = options::on_io_error::pass_on;
    settings.external_metadata = true;
    story it(settings);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    for (std::uint64_t first = 0; first < 8192; first += 128) {
        it.write(it.a, 0, first, 128);
    }
    it.wait_quiet();
    it.expect(it.attach(it.a), "attached again");
    it.wait(
        [&] {
            return it.volume(it.a).at[only_peer].state.connection == state::connection::sync_target;
        },
        "sync target");
    it.net.faults.delay_max = 20 * simulation::millisecond;
    it.break_writes(it.a);
    it.write(it.a, 0, 8000, 64);
    it.run_for(5 * simulation::millisecond);
    it.break_writes(it.a, false);
    it.wait_quiet();
    it.converge();
}

// The activity log counts only after a Primary: what it covers has to be marked on disk before the
// superblock calls the node Secondary, also if that fails at first. The engine dies right then.
// Its checksum is on the way, of zeroes; the disk then keeps a part of a write, and fails to take
// the zeroes again that come behind it. The source has zeroes, too, when it compares.
void a_block_that_was_half_written_is_not_in_sync_by_an_old_checksum(void**) {
    auto settings = settings_with(on_io_error::pass_on);
    settings.net.csums_alg = "crc32c";
    settings.disk.c_min_rate_kib = 1; // so that the source takes its time
    story it(settings);
    it.disconnect(it.a);
    it.write_zeroes(it.a, 0, 0, 512);
    it.wait_quiet();
    it.connect_both();
    unsigned rounds_as_target = 0;
    while (rounds_as_target < 10) {
        it.read(it.a, 0, 8192, 512); // keeps the source busy, and only that
        it.run_for(second / 100);
        rounds_as_target +=
            it.volume(it.b).at[only_peer].state.connection == state::connection::sync_target ? 1
                                                                                             : 0;
    }
    it.break_writes(it.b);
    it.write(it.a, 0, 0, 512);
    it.wait_quiet();
    it.write_zeroes(it.a, 0, 0, 512);
    it.wait_quiet();
    it.break_writes(it.b, false);
    it.converge();
    it.expect(it.nodes[it.b]->data_disk(0).errors() > 0, "writes failed");
}

void one_bad_block_does_not_bring_old_data_back(void**) {
    for (const bool restarted : {false, true}) {
        story it(settings_with(on_io_error::pass_on));
        it.disconnect(it.a);
        it.write(it.a, 0, 0, 512);
        it.wait_quiet();
        it.flush(it.a, 0);
        it.wait_quiet();
        it.break_reads(it.a);
        it.read(it.a, 0, 1024, 8);
        it.wait_quiet();
        it.break_reads(it.a, false);
        if (restarted) {
            it.nodes[it.a]->crash(true);
            it.nodes[it.a]->start();
            it.expect(it.attach(it.a), "A is back");
        }
        it.connect_both();
        it.converge();
    }
}

void a_bitmap_that_was_not_stored_leaves_the_activity_log_in_charge(void**) {
    story pair(settings_with(on_io_error::detach, true));
    pair.disconnect(story::a);
    pair.write(story::a, 0, 0, 64);
    pair.wait_quiet();
    simulation::disk& metadata = pair.nodes[story::a]->metadata_disk(0);
    metadata.faults.write_error_permille = 1000;
    pair.nodes[story::a]->machine().secondary([](const replica::outcome&) {});
    pair.wait([&] { return pair.disk_of(story::a) <= disk::failed; },
              "the bitmap could not be written");
    metadata.faults.write_error_permille = 0;
    const auto says_secondary = [&] {
        return !simulation::read_superblock(pair.nodes[story::a]->metadata_at(0))
                    .has(format::md_flag::primary_ind);
    };
    pair.wait([&] { return pair.disk_of(story::a) == disk::diskless || says_secondary(); },
              "the disk has its last metadata");
    pair.nodes[story::a]->kill();
    pair.nodes[story::a]->start();
    pair.expect(pair.attach(story::a), "attached again");
    pair.connect_both();
    pair.converge();
}

// pass_on keeps a disk that has had errors; what only that has is overwritten by the next resync,
// also if the disk is gone before the write has ended.
void what_only_a_spoiled_disk_has_is_not_done(void**) {
    auto settings = story::small_pair();
    settings.external_metadata = true;
    settings.disk.on_io_error = options::on_io_error::pass_on;
    story it(settings);
    simulation::disk& own = it.nodes[it.a]->data_disk(0);
    it.break_reads(it.a);
    it.read(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == state::disk::inconsistent; }, "its disk is spoiled");
    it.break_reads(it.a, false);
    it.wait_quiet();
    own.faults.latency_max = simulation::second;
    it.net.faults.cut_from[it.a] = true; // the peer gets nothing of it
    it.write(it.a, 0, 0, 8);
    it.net.break_connection();
    it.wait(
        [&] {
            return it.volume(it.a).at[only_peer].state.connection < state::connection::connected;
        },
        "alone");
    it.nodes[it.a]->metadata_disk(0).faults.dead = true;
    it.wait([&] { return it.disk_of(it.a) == state::disk::failed; }, "and then given up");
    it.expect(!it.quiet(), "while the write is under way");
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 1);
}

// Without fencing A completes what B has refused, and dies before it has told B of a generation.
void a_disk_that_has_refused_a_write_is_outdated_alone(void**) {
    simulation::story it(simulation::story::small_pair());
    it.break_writes(it.b);
    it.write(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.b) < state::disk::up_to_date; }, "B's disk fails");
    it.net.faults.cut_from[it.a] = true;
    it.wait_quiet();
    it.nodes[it.a]->crash(false);
    it.run_for(60 * simulation::second);
    it.break_writes(it.b, false);
    it.expect(it.attach(it.b), "B has its disk again");
    it.expect(it.disk_of(it.b) == state::disk::outdated, "and knows that it lacks something");
}

// At each moment around the end of a resync, on a target of either role.
void a_write_that_fails_as_a_resync_ends_leaves_no_disk_up_to_date_without_it(void**) {
    for (unsigned turn = 0; turn < 200; ++turn) {
        failing_pair it(on_io_error::pass_on, true);
        const unsigned target = turn % 2;
        it.await([&](replica::on_outcome done) {
            it.nodes[target]->machine().detach(0, false, std::move(done));
        });
        it.expect(it.attach(target), "attached again");
        it.wait(
            [&] { return it.nodes[target]->state().connection == state::connection::sync_target; },
            "it is resynced");
        it.run_for(turn * 50'000);
        it.break_writes(target);
        it.write(it.a, 0, 800, 64);
        it.wait([&] { return it.nodes[target]->data_disk(0).errors() > 0; }, "the write fails");
        it.break_writes(target, false);
        it.run_for(5 * second);
        it.expect(it.disk_of(target) == it.peer_disk_of(1 - target), "both know how that disk is");
        if (it.disk_of(target) == disk::up_to_date) {
            it.converge();
        }
    }
}

void a_resync_by_checksums_that_a_read_error_has_ended_holds_up_no_write(void**) {
    auto settings = settings_with(on_io_error::detach);
    settings.net.csums_alg = "crc32c";
    story it(settings);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().invalidate(0, std::move(done));
    });
    auto& target = it.nodes[it.a]->data_disk(0);
    it.wait([&] { return target.under_way() > 8; }, "blocks are read for their checksums");
    it.break_reads(it.a);
    it.wait([&] { return target.errors() > 0; }, "one of them can't be");
    it.break_reads(it.a, false);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "the disk is given up");
    it.write(it.a, 0, 0, 256);
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 0);
    it.expect(it.attach(it.a), "attached again");
    it.converge();
}

// The disk has still the marks of the resync, and its base: they look like changes of its own.
void a_source_that_loses_its_disk_before_that_has_the_end_of_the_resync_attaches_it_again(void**) {
    for (const bool is_primary : {true, false}) {
        story it(settings_with(on_io_error::detach));
        it.expect(is_primary || (it.secondary(it.a) && it.primary(it.b)), "roles are changed");
        it.await([&](replica::on_outcome done) {
            it.nodes[it.b]->machine().invalidate(0, std::move(done));
        });
        it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "the resync ends at B");
        it.nodes[it.a]->data_disk(0).faults.dead = true;
        it.wait([&] { return it.peer_disk_of(it.b) == disk::diskless; }, "the disk is given up");
        it.write(is_primary ? it.a : it.b, 0, 0, 8);
        it.wait_quiet();
        it.nodes[it.a]->data_disk(0).faults = {};
        it.expect(it.attach(it.a), "attached again");
        it.converge();
        assert_int_equal(it.called(it.a, "split-brain"), 0);
    }
}

// The target goes on with its resync until it hears that it may detach; the source writes alone
// from when it has agreed.
void what_a_target_says_while_it_detaches_takes_no_mark_away(void**) {
    story it(settings_with(on_io_error::detach, true));
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    auto& target = it.nodes[it.b]->data_disk(0);
    it.wait([&] { return target.counters.writes > 0; }, "the first blocks have come");
    target.faults.hung = true;
    it.net.faults.cut_from[it.a] = true;
    it.nodes[it.b]->machine().detach(0, false, [](const replica::outcome&) {});
    it.wait([&] { return it.peer_disk_of(it.a) == disk::failed; }, "A has agreed");
    it.write(it.a, 0, 0, 8);
    target.unhang();
    it.run_for(second / 10);
    it.net.faults.cut_from[it.a] = false;
    it.wait([&] { return it.quiet() && it.disk_of(it.b) == disk::diskless; }, "detached");
    it.expect(it.attach(it.b), "attached again");
    it.converge();
    assert_int_equal(it.volume(it.a).at[only_peer].unacked, 0);
}

// A source stays UpToDate whatever its disk says, and is going to overwrite what the peer has.
void a_write_that_fails_on_a_disk_which_has_become_a_source_is_not_done(void**) {
    story it(settings_with(on_io_error::pass_on, true));
    auto& own = it.nodes[it.a]->data_disk(0);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    own.faults.hung = true;
    it.write(it.a, 0, 0, 8);
    it.run_for(second / 10);
    it.nodes[it.a]->peer().invalidate_remote(0, [](const replica::outcome&) {});
    it.wait([&] { return it.peer_disk_of(it.a) < disk::up_to_date; }, "A is to be the source");
    it.break_writes(it.a);
    own.unhang();
    it.wait([&] { return own.errors() > 0; }, "the write fails");
    it.break_writes(it.a, false);
    it.wait_quiet();
    it.converge();
}

// B is about to make a generation for the writes that it gets alone.
void a_disk_is_not_compared_with_what_the_peer_said_before_it_heard_of_the_loss(void**) {
    story it(settings_with(on_io_error::detach));
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.net.faults.cut_from[it.a] = true;
    it.nodes[it.a]->machine().detach(0, true, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "the disk is given up");
    it.write(it.a, 0, 0, 8);
    it.run_for(second / 10);
    it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.a) == disk::negotiating; }, "and attached again");
    it.nodes[it.b]->peer().pause_sync(0, [](const replica::outcome&) {}); // a STATE tells of it
    it.run_for(second / 10);
    assert_int_equal(it.disk_of(it.a), disk::negotiating);
    it.nodes[it.b]->peer().resume_sync(0, [](const replica::outcome&) {});
    it.net.faults.cut_from[it.a] = false;
    it.wait_quiet();
    it.converge();
}

void a_resync_whose_target_fails_a_block_ends_on_both_nodes(void**) {
    auto settings = story::small_pair();
    settings.disk.on_io_error = on_io_error::pass_on;
    settings.external_metadata = true;
    story it(settings);
    it.break_writes(it.b);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.nodes[it.b]->data_disk(0).errors() > 0; }, "a block fails");
    it.break_writes(it.b, false);
    it.run_for(20 * second);
    for (const unsigned side : {it.a, it.b}) {
        it.expect(it.nodes[side]->state().connection == state::connection::connected, "it is over");
    }
    it.expect(it.peer_disk_of(it.a) == disk::inconsistent, "the target lacks something");
    it.disconnect(it.b);
    it.connect_both();
    it.converge();
}

void a_failed_flush_is_passed_on_to_the_peer(void**) {
    failing_pair it(on_io_error::pass_on, true);
    it.nodes[it.a]->data_disk(0).faults.flush_error_permille = 1000;
    it.flush(it.a, 0);
    it.wait([&] { return it.disk_of(it.a) == disk::inconsistent; }, "the flush fails");
    it.nodes[it.a]->data_disk(0).faults = {};
    it.wait_quiet();
    assert_int_equal(it.flushes_failed, 0);
}

// The peer's NEG_ACK arrives, and its STATE does not yet.
void the_only_current_disk_stays_up_to_date_after_a_refused_write(void**) {
    failing_pair it(on_io_error::pass_on);
    it.net.faults.data_cut_from[story::b] = true;
    it.break_writes(story::b);
    it.write(story::a, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.peer_disk_of(story::a) == disk::up_to_date, "the STATE has not arrived");
    it.break_reads(story::a);
    it.read(story::a, 0, 64, 8);
    it.run_for(second / 10);
    it.expect(it.disk_of(story::a) == disk::up_to_date, "the only current disk stays UpToDate");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_write_error_of_the_primary),
        cmocka_unit_test(the_only_current_disk_stays_up_to_date_after_a_refused_write),
        cmocka_unit_test(a_read_error_of_the_primary),
        cmocka_unit_test(a_write_error_of_the_secondary),
        cmocka_unit_test(a_read_error_of_the_secondary),
        cmocka_unit_test(a_metadata_error_detaches_whatever_the_policy),
        cmocka_unit_test(without_a_peer_the_error_goes_up),
        cmocka_unit_test(a_disk_that_comes_back_gets_just_what_it_missed),
        cmocka_unit_test(nothing_is_written_between_the_failure_and_its_handlers_end),
        cmocka_unit_test(users_of_the_active_node_notice_nothing_of_a_disk_error),
        cmocka_unit_test(a_primary_that_is_target_syncs_the_block_that_it_could_not_write),
        cmocka_unit_test(a_block_that_was_half_written_is_not_in_sync_by_an_old_checksum),
        cmocka_unit_test(one_bad_block_does_not_bring_old_data_back),
        cmocka_unit_test(a_bitmap_that_was_not_stored_leaves_the_activity_log_in_charge),
        cmocka_unit_test(what_only_a_spoiled_disk_has_is_not_done),
        cmocka_unit_test(a_disk_that_has_refused_a_write_is_outdated_alone),
        cmocka_unit_test(a_write_that_fails_as_a_resync_ends_leaves_no_disk_up_to_date_without_it),
        cmocka_unit_test(a_resync_by_checksums_that_a_read_error_has_ended_holds_up_no_write),
        cmocka_unit_test(
            a_source_that_loses_its_disk_before_that_has_the_end_of_the_resync_attaches_it_again),
        cmocka_unit_test(what_a_target_says_while_it_detaches_takes_no_mark_away),
        cmocka_unit_test(a_write_that_fails_on_a_disk_which_has_become_a_source_is_not_done),
        cmocka_unit_test(
            a_disk_is_not_compared_with_what_the_peer_said_before_it_heard_of_the_loss),
        cmocka_unit_test(a_resync_whose_target_fails_a_block_ends_on_both_nodes),
        cmocka_unit_test(a_failed_flush_is_passed_on_to_the_peer),
    };
    return cmocka_run_group_tests_name("io errors", tests, nullptr, nullptr);
}

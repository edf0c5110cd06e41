// A connected Primary has no good disk on either node, and one of them comes back.
#include "simulation/stories/fenced_pair.hpp"

namespace {

using namespace lockstep;
using simulation::fenced_pair;
using simulation::millisecond;
using simulation::second;
using state::disk;

void drop_disk(fenced_pair& it, unsigned side) {
    it.nodes[side]->machine().detach(0, true, [](const replica::outcome&) {});
}

// It was lost as the source of a resync: there was no other one to go on with, and so no question.
void who_hears_that_the_disk_of_the_peer_is_good_asks_about_his_own(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(it.b) == disk::inconsistent; }, "B is the target");
    it.wait([&] { return it.disk_of(it.b) == disk::up_to_date; }, "B finishes");
    it.handler_hangs(it.a, "fence-disk");
    drop_disk(it, it.a);
    it.wait([&] { return it.peer_disk_of(it.a) == disk::up_to_date; }, "A hears of it");
    it.write_frozen();
    it.expect(it.asked_for("fence-disk", "own-disk"), "A asks whether its own may be left out");
}

// The peer's disk failed while the question about ours was open: nobody has asked about that one.
void who_gets_his_own_disk_back_asks_about_that_of_the_peer(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-disk");
    drop_disk(it, it.a);
    drop_disk(it, it.b);
    it.run_for(second);
    it.expect(it.attach(it.a), "A has the only disk");
    it.run_for(second);
    it.expect(it.disk_of(it.a) == disk::up_to_date, "it is the one that was in use");
    it.expect(it.asked_for("fence-disk", "peer-disk"), "A asks whether it may go on with it");
}

// The generation that it had made for the Primary was stored with its last breath, after the
// Primary had tried its old disk.
void a_disk_that_is_slow_to_fail_is_taken_back(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.nodes[it.b]->data_disk(0).faults.flush_latency = 500 * millisecond;
    it.break_reads(it.a);
    it.break_reads(it.b);
    it.read(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless && it.disk_of(it.b) == disk::failed; },
            "both have failed");
    it.break_reads(it.a, false);
    it.break_reads(it.b, false);
    it.attach(it.a);
    it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "B lets its disk go");
    it.expect(it.attach(it.b), "B has its disk again");
    it.run_for(5 * second);
    it.expect(it.attach(it.a), "and A");
    it.converge();
}

// Promoted by hand beside a peer that has yet to attach the newer disk, and never allowed to write.
void who_was_frozen_from_his_promotion_on_has_no_changes(void**) {
    fenced_pair it;
    it.handler_exits(it.b, "fence-peer", 4);
    it.nodes[it.a]->crash(true);
    it.run_for(second);
    it.expect(it.primary(it.b), "B goes on");
    it.write(it.b, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[it.b]->crash(true);
    it.nodes[it.a]->start();
    it.nodes[it.b]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "B has no disk to compare");
    it.handler_exits(it.a, "fence-disk", 4);
    it.nodes[it.a]->on_helper = [](const replica::helper_call& call) {
        return call.reason == "peer-disk"; // no answer
    };
    it.expect(it.primary(it.a) && it.frozen(), "A is Primary, and frozen");
    it.attach(it.b);
    it.run_for(second);
    it.expect(it.secondary(it.a), "A gives way");
    it.connect_both();
    it.attach(it.b);
    it.converge();
    assert_int_equal(it.called(it.a, "split-brain") + it.called(it.b, "split-brain"), 0);
}

// Nothing was written alone yet. But the disk may have stored that the peer is out, and would be
// promoted without a question, whatever was written to the peer meanwhile.
void a_peer_that_the_lost_disk_takes_for_outdated_is_not_used(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-peer", 4);
    it.handler_exits(it.a, "fence-disk", 4);
    it.lose_link();
    it.wait([&] { return it.peer_disk_of(it.a) == disk::outdated; }, "B is out");
    drop_disk(it, it.a);
    it.net.faults.cut = false;
    it.run_for(30 * second);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 1);
    it.expect(it.attach(it.a), "A has its disk again");
    it.connect_both();
    it.converge();
}

// Nobody has it, and what the peer had marked for it the resync has settled.
void a_write_that_failed_on_both_leaves_no_mark_behind(void**) {
    auto settings = simulation::fencing_settings(options::fencing::dont_care);
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    fenced_pair it(settings);
    it.nodes[it.b]->metadata_disk(0).faults.flush_error_permille = 1000;
    drop_disk(it, it.a);
    it.write(it.a, 0, 0, 8);
    it.flush(it.a, 0);
    it.run_for(5 * second);
    assert_int_equal(it.writes_failed, 1);
    it.nodes[it.b]->metadata_disk(0).faults.flush_error_permille = 0;
    it.lose_link();
    it.expect(it.attach(it.a), "A has its disk again");
    it.net.faults.cut = false;
    it.run_for(5 * second);
    it.expect(it.attach(it.b), "and B");
    it.converge();
}

// Each is promoted on the other one's disk in turn, and never allowed to go on.
void promote_each_without_its_disk(fenced_pair& it, bool second_one_writes) {
    for (const unsigned side : {it.a, it.b}) {
        it.nodes[side]->on_helper = [](const replica::helper_call& call) {
            return call.reason == "own-disk"; // no answer
        };
        it.handler_exits(side, "fence-disk", 4);
    }
    it.expect(it.secondary(it.a), "nobody is Primary");
    drop_disk(it, it.b);
    it.run_for(second);
    it.expect(it.primary(it.b) && it.frozen(it.b), "B is Primary on A's disk, and frozen");
    it.run_for(second);
    it.nodes[it.b]->crash(true);
    it.run_for(second);
    drop_disk(it, it.a);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B has its disk again");
    it.connect_both();
    it.wait([&] { return it.peer_disk_of(it.a) == disk::up_to_date; }, "A has none to compare");
    if (second_one_writes) {
        it.nodes[it.a]->on_helper = {};
    }
    it.expect(it.primary(it.a), "A is Primary on B's disk");
    it.run_for(second);
    if (second_one_writes) {
        it.write(it.a, 0, 0, 8, true);
        it.wait_quiet();
    }
}

void generations_for_primaries_that_asked_for_nothing_are_no_changes(void**) {
    for (const bool second_one_writes : {false, true}) {
        fenced_pair it;
        promote_each_without_its_disk(it, second_one_writes);
        it.expect(it.attach(it.a), "A has its disk again");
        it.converge();
        assert_int_equal(it.called(it.a, "split-brain") + it.called(it.b, "split-brain"), 0);
    }
}

// The peer asks by what it knows of the disk before this one, and compares the new one afterwards.
void a_full_sync_waits_for_a_disk_that_the_peer_has_not_heard_of(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.net.faults.data_cut_from[it.a] = true;
    drop_disk(it, it.a);
    it.wait([&] { return it.disk_of(it.a) == disk::diskless; }, "A has no disk");
    it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.a) == disk::negotiating; }, "and then one to compare");
    it.nodes[it.b]->peer().invalidate_remote(0, [](const replica::outcome&) {});
    it.run_for(200 * millisecond);
    it.net.faults.data_cut_from[it.a] = false;
    it.run_for(5 * second);
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.converge();
}

// The generation that the peer made for it was never stored, and nothing was written under it.
void a_primary_takes_its_disk_back_as_often_as_it_loses_it(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-disk");
    it.nodes[it.b]->data_disk(0).faults.dead = true;
    drop_disk(it, it.a);
    it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "B fails to store a generation");
    it.lose_link();
    for (unsigned times = 0; times < 2; ++times) {
        drop_disk(it, it.a);
        it.run_for(second);
        it.expect(it.attach(it.a), "A has its disk again");
    }
    it.nodes[it.b]->data_disk(0).faults.dead = false;
    it.expect(it.attach(it.b), "and B");
    it.net.faults.cut = false;
    it.converge();
}

// It was killed, and has lost nothing; the Primary has lost its cache.
void a_survivor_whose_disk_comes_after_the_connection_is_the_source(void**) {
    for (const bool survivor_is_first : {false, true}) {
        fenced_pair it;
        it.write(it.a, 0, 0, 8);
        it.wait_quiet();
        it.nodes[it.a]->crash(true);
        it.nodes[it.b]->kill();
        it.nodes[it.a]->start();
        it.nodes[it.b]->start();
        it.connect_both();
        it.run_for(second);
        for (const unsigned side : {it.b, it.a}) {
            it.expect(it.attach(survivor_is_first ? side : 1 - side), "attached");
            it.run_for(second);
        }
        it.expect(it.wait_in_sync(), "in sync again");
        assert_int_equal(it.called(it.b, "before-resync-source"), 1);
        assert_int_equal(it.called(it.a, "before-resync-source"), 0);
    }
}

// The Primary has lost its cache, and the peer that has not was seen without its disk only.
void a_disk_that_was_compared_with_none_is_consistent_again(void**) {
    fenced_pair it;
    it.nodes[it.a]->crash(true);
    drop_disk(it, it.b);
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "B has no disk to compare");
    it.lose_link();
    it.expect(it.disk_of(it.a) == disk::consistent, "it knows no more than before");
}

// B's next engine hears first of the old disk that the Primary tries in vain.
void a_restarted_secondary_takes_the_disk_that_it_made_a_generation_on(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    drop_disk(it, it.a);
    it.run_for(second);
    drop_disk(it, it.b);
    it.run_for(second);
    it.nodes[it.b]->kill();
    it.nodes[it.b]->start();
    it.connect_both();
    it.run_for(5 * second);
    it.attach(it.a);
    it.run_for(second);
    it.expect(it.attach(it.b), "B has its disk again");
    it.run_for(second);
    it.expect(it.attach(it.a), "and A");
    it.converge();
}

// Its promotion had waited. The disk would be promoted without a question when it is back.
void nobody_is_promoted_on_a_disk_that_his_lost_one_takes_for_outdated(void**) {
    fenced_pair it;
    it.handler_exits(it.b, "fence-disk", 4);
    it.nodes[it.a]->crash(true);
    it.run_for(second);
    it.nodes[it.b]->peer().outdate_peer();
    it.run_for(second);
    drop_disk(it, it.b);
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.wait([&] { return it.peer_disk_of(it.b) == disk::up_to_date; }, "B has none to compare");
    it.expect(!it.primary(it.b), "B is not promoted");
    it.expect(it.attach(it.b) && it.wait_in_sync() && it.primary(it.b), "until it has its disk");
}

void a_promotion_that_another_one_has_overtaken_makes_no_generation(void**) {
    fenced_pair it;
    it.expect(it.secondary(it.a), "nobody is Primary");
    it.lose_link();
    it.handler_hangs(it.a, "fence-peer");
    it.handler_hangs(it.a, "fence-disk");
    it.nodes[it.a]->machine().primary(false, [](const replica::outcome&) {});
    it.wait_called(it.a, "fence-peer");
    const std::uint64_t first = it.last_call(it.a).id;
    drop_disk(it, it.a);
    it.net.faults.cut = false;
    it.wait([&] { return it.peer_disk_of(it.a) == disk::up_to_date; }, "connected again");
    it.expect(it.primary(it.a), "A is Primary on B's disk");
    it.run_for(second);
    drop_disk(it, it.b);
    it.lose_link();
    it.expect(it.attach(it.a), "A has its old disk");
    it.net.faults.cut = false;
    it.wait([&] { return it.peer_disk_of(it.a) == disk::diskless; }, "and its peer");
    it.nodes[it.a]->end_helper(first, 1);
    it.run_for(second);
    it.expect(it.attach(it.b), "B's disk is still the one in use");
    it.converge();
}

// The peer's word of the generation comes before its consent to the promotion, or after it.
void a_generation_for_a_promotion_that_was_never_stored_is_not_insisted_on(void**) {
    for (unsigned turn = 0; turn < 8; ++turn) {
        fenced_pair it;
        it.handler_hangs(it.a, "fence-disk");
        it.expect(it.secondary(it.a), "nobody is Primary");
        drop_disk(it, it.a);
        it.run_for(second);
        it.net.faults.delay_max = turn * millisecond;
        it.nodes[it.b]->data_disk(0).faults.hung = true;
        it.expect(it.primary(it.a), "A is Primary on B's disk");
        it.run_for(100 * millisecond);
        it.nodes[it.b]->data_disk(0).faults.dead = true;
        it.nodes[it.b]->data_disk(0).unhang();
        it.wait([&] { return it.disk_of(it.b) == disk::diskless; }, "B fails to store it");
        it.nodes[it.b]->kill();
        it.nodes[it.b]->data_disk(0).faults.dead = false;
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B has its disk again");
        it.connect_both();
        it.wait([&] { return it.peer_disk_of(it.a) == disk::up_to_date; }, "A takes it");
    }
}

// Its word of the failure arrives together with the end of the handshake, which thaws.
void a_disk_that_fails_as_its_node_connects_is_asked_about_first(void**) {
    for (unsigned turn = 0; turn < 40; ++turn) {
        fenced_pair it;
        it.handler_hangs(it.a, "fence-peer");
        it.handler_hangs(it.a, "fence-disk");
        it.net.faults.delay_max = turn * millisecond / 4;
        it.lose_link();
        it.write_frozen();
        it.net.faults.cut = false;
        it.wait([&] { return it.nodes[it.b]->state().peer_role == state::role::primary; },
                "B meets A");
        drop_disk(it, it.b);
        it.run_for(second);
        it.expect(it.frozen() && !it.quiet(), "the write is held");
    }
}

// The Primary compares its disk with what the peer has said before that one got the write.
void a_write_for_the_peer_alone_is_not_complete_once_the_own_disk_is_the_source(void**) {
    auto settings = simulation::story::small_pair();
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    simulation::story it(settings);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[it.b]->metadata_disk(0).faults.write_error_permille = 1000;
    it.net.faults.data_cut_from[it.b] = true;
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    it.net.faults.data_cut_from[it.a] = true;
    it.wait([&] { return it.disk_of(it.b) == state::disk::diskless; }, "B loses its disk, too");
    it.write(it.a, 0, 0, 8, true);
    it.net.faults.data_cut_from[it.b] = false;
    it.wait([&] { return it.peer_disk_of(it.a) == state::disk::diskless; }, "A hears of that");
    it.net.faults.data_cut_from[it.b] = true;
    it.nodes[it.b]->metadata_disk(0).faults.write_error_permille = 0;
    it.expect(it.attach(it.b) && it.attach(it.a), "both attach theirs again");
    it.net.faults.data_cut_from[it.b] = false;
    it.wait([&] { return it.disk_of(it.a) == state::disk::up_to_date; }, "A is to be the source");
    it.net.faults.data_cut_from[it.a] = false;
    it.run_for(simulation::second);
    assert_string_equal(missing_on(it, it.a, 0).c_str(), "");
}

// Inconsistent, it would be overwritten with the older disk of the Primary.
void a_secondary_that_is_suspended_keeps_the_only_good_disk(void**) {
    auto settings = simulation::fencing_settings(options::fencing::dont_care);
    settings.disk.on_io_error = options::on_io_error::pass_on;
    fenced_pair it(settings);
    drop_disk(it, it.a);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.await(
        [&](replica::on_outcome done) { it.nodes[it.b]->machine().suspend_io(std::move(done)); });
    it.break_writes(it.b);
    it.write(it.a, 0, 64, 8);
    it.run_for(second);
    it.expect(it.disk_of(it.b) == disk::up_to_date, "it stays in use");
}

// Only marks said that the peer lacks it, and those are gone with the disk.
void a_frozen_write_that_only_the_lost_disk_has_begins_again(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.handler_hangs(it.a, "fence-disk");
    const auto restart_b = [&] {
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B is back");
        it.connect_both();
    };
    it.write(it.a, 0, 64, 8); // the log has the extent
    it.run_for(second);
    it.write(it.a, 0, 0, 8, true);
    it.nodes[it.b]->crash(true);
    restart_b();
    it.wait(
        [&] {
            return it.peer_disk_of(it.a) == disk::consistent && it.disk_of(it.b) == disk::outdated;
        },
        "B is to get it");
    drop_disk(it, it.a);
    it.nodes[it.b]->crash(true);
    it.handler_exits(it.a, "fence-disk", 4);
    restart_b();
    it.wait_quiet();
    it.expect(missing_on(it, it.b, 0).empty(), "B has what was acknowledged");
}

// Without it the two would be alike after a crash of both, and either might be the source.
void a_refused_write_is_completed_under_a_new_generation(void**) {
    fenced_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.net.faults.data_cut_from[it.b] = true;
    it.break_writes(it.b);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.expect(it.peer_disk_of(it.a) == disk::up_to_date, "only the refusal has come");
    it.nodes[it.a]->crash(true);
    assert_int_not_equal(simulation::read_superblock(it.nodes[it.a]->metadata_at(0)).uuids.bitmap,
                         0);
}

// Else it takes that disk for Inconsistent for good, and may not attach its own beside it.
void a_source_that_loses_its_disk_remembers_that_the_target_has_finished(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(it.a) == disk::inconsistent; }, "A is the target");
    it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "A finishes");
    it.net.faults.cut_from[it.b] = true; // B hears of it, and waits for the answer to its PING
    it.run_for(10 * millisecond);
    drop_disk(it, it.b);
    it.net.faults.cut_from[it.b] = false;
    it.run_for(second);
    it.expect(it.peer_disk_of(it.b) == disk::up_to_date, "B knows that A has all");
    it.expect(it.attach(it.b), "B has its disk again");
    it.converge();
}

// By its metadata it is as good as that of the peer, which had crashed with more.
void target_hangs_before_it_can_say_so(bool link_is_lost_first) {
    auto settings = simulation::fencing_settings(options::fencing::dont_care);
    settings.external_metadata = true;
    fenced_pair it(settings);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    for (const unsigned side : {it.a, it.b}) {
        it.nodes[side]->crash(false);
        it.nodes[side]->start();
    }
    it.expect(it.attach(it.a) && it.attach(it.b), "both are back");
    it.nodes[it.b]->metadata_disk(0).faults.hung = true;
    it.connect_both();
    it.wait([&] { return it.disk_of(it.b) < disk::up_to_date; }, "B is behind");
    if (!link_is_lost_first) {
        drop_disk(it, it.b);
    }
    it.nodes[it.a]->crash(true);
    if (link_is_lost_first) {
        it.run_for(second);
        drop_disk(it, it.b);
    }
    it.nodes[it.b]->metadata_disk(0).faults.dead = true;
    it.nodes[it.b]->metadata_disk(0).unhang();
    it.run_for(second);
    it.nodes[it.b]->metadata_disk(0).faults = {};
    it.expect(it.attach(it.b), "B has its disk again");
    it.expect(it.disk_of(it.b) < disk::consistent, "it is still behind");
}

void a_target_that_hung_before_it_could_say_so_is_not_current(void**) {
    target_hangs_before_it_can_say_so(false);
}

void a_target_that_hung_is_not_current_after_its_source_has_gone(void**) {
    target_hangs_before_it_can_say_so(true);
}

// Each ends its wait by the other's word that it has no disk, and then refuses what that one has
// attached: version 89 can't correct the start of a resync that never arrived.
void two_disks_that_refuse_each_other_too_late_are_not_called_equal(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.disconnect(it.b);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.net.dialect.version_max = 89;
    it.connect_both();
    it.wait([&] { return it.nodes[it.a]->state().connection == state::connection::sync_source; },
            "a resync begins");
    it.net.faults.data_cut_from = {true, true};
    it.run_for(100 * millisecond);
    drop_disk(it, it.a);
    drop_disk(it, it.b);
    it.expect(it.attach(it.a) && it.attach(it.b), "both attach");
    it.net.faults = {};
    it.expect(!it.run_until(
                  [&] {
                      return it.disk_of(it.b) == disk::up_to_date &&
                             it.peer_disk_of(it.b) == disk::up_to_date;
                  },
                  10 * second),
              "B, which lacks a write, is not in sync");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(who_hears_that_the_disk_of_the_peer_is_good_asks_about_his_own),
        cmocka_unit_test(who_gets_his_own_disk_back_asks_about_that_of_the_peer),
        cmocka_unit_test(a_disk_that_is_slow_to_fail_is_taken_back),
        cmocka_unit_test(who_was_frozen_from_his_promotion_on_has_no_changes),
        cmocka_unit_test(a_peer_that_the_lost_disk_takes_for_outdated_is_not_used),
        cmocka_unit_test(a_write_that_failed_on_both_leaves_no_mark_behind),
        cmocka_unit_test(generations_for_primaries_that_asked_for_nothing_are_no_changes),
        cmocka_unit_test(a_full_sync_waits_for_a_disk_that_the_peer_has_not_heard_of),
        cmocka_unit_test(a_primary_takes_its_disk_back_as_often_as_it_loses_it),
        cmocka_unit_test(a_survivor_whose_disk_comes_after_the_connection_is_the_source),
        cmocka_unit_test(a_disk_that_was_compared_with_none_is_consistent_again),
        cmocka_unit_test(a_restarted_secondary_takes_the_disk_that_it_made_a_generation_on),
        cmocka_unit_test(nobody_is_promoted_on_a_disk_that_his_lost_one_takes_for_outdated),
        cmocka_unit_test(a_promotion_that_another_one_has_overtaken_makes_no_generation),
        cmocka_unit_test(a_generation_for_a_promotion_that_was_never_stored_is_not_insisted_on),
        cmocka_unit_test(a_disk_that_fails_as_its_node_connects_is_asked_about_first),
        cmocka_unit_test(
            a_write_for_the_peer_alone_is_not_complete_once_the_own_disk_is_the_source),
        cmocka_unit_test(a_secondary_that_is_suspended_keeps_the_only_good_disk),
        cmocka_unit_test(a_frozen_write_that_only_the_lost_disk_has_begins_again),
        cmocka_unit_test(a_refused_write_is_completed_under_a_new_generation),
        cmocka_unit_test(a_source_that_loses_its_disk_remembers_that_the_target_has_finished),
        cmocka_unit_test(a_target_that_hung_before_it_could_say_so_is_not_current),
        cmocka_unit_test(a_target_that_hung_is_not_current_after_its_source_has_gone),
        cmocka_unit_test(two_disks_that_refuse_each_other_too_late_are_not_called_equal),
    };
    return cmocka_run_group_tests_name("both disks lost", tests, nullptr, nullptr);
}

// fence-peer before a promotion without the peer.
#include <algorithm>
#include <array>
#include <optional>

#include "kernel/wire/packet.hpp"

#include "simulation/stories/fenced_pair.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::fenced_pair;
using simulation::second;
using simulation::stonith;
using state::connection;
using state::disk;
using state::role;

struct lone_survivor : fenced_pair {
    // B is alone, and does not know what has become of A.
    explicit lone_survivor(options::fencing policy = stonith) : fenced_pair(policy) {
        nodes[a]->crash(true);
        wait(
            [this] {
                return nodes[b]->status().peers[only_peer].connection == connection::wf_connection;
            },
            "alone");
    }
    // Its disk is only Consistent then.
    void reboot() {
        nodes[b]->crash(true);
        nodes[b]->start();
        expect(attach(b), "B is back");
    }
};

void promotion_without_the_peer_asks_first(void**) {
    for (const auto policy : {stonith, options::fencing::resource_only}) {
        for (const int code : {3, 4, 5, 7}) {
            lone_survivor it(policy);
            it.handler_exits(it.b, "fence-peer", code);
            it.expect(it.primary(it.b), "promoted");
            assert_string_equal(it.last_call(it.b).reason.c_str(), "promotion");
            assert_int_equal(it.peer_disk_of(it.b),
                             code == 3 ? disk::inconsistent : disk::outdated);
            it.expect(!it.frozen(it.b), "nothing is frozen");
        }
        for (const int code : {0, 1, 2, 8, 124}) {
            lone_survivor it(policy);
            it.handler_exits(it.b, "fence-peer", code);
            it.expect(!it.primary(it.b), "refused");
            assert_int_equal(it.disk_of(it.b), disk::up_to_date);
            it.expect(it.primary(it.b, true), "forced");
        }
    }
}

void exit_6_outdates_a_node_that_is_not_primary(void**) {
    lone_survivor it;
    it.handler_exits(it.b, "fence-peer", 6);
    it.expect(!it.primary(it.b), "refused");
    assert_int_equal(it.disk_of(it.b), disk::outdated);
    it.expect(!it.primary(it.b), "and again");
    assert_int_equal(it.nodes[it.b]->status().role, role::secondary);
}

// It waits for the end of the peer's read lease.
void a_disk_that_is_exchanged_during_the_promotion_does_not_count(void**) {
    lone_survivor it;
    it.reboot();
    it.handler_exits(it.b, "fence-peer", 7);
    std::optional<bool> promoted;
    it.nodes[it.b]->machine().primary(
        false, [&](const replica::outcome& result) { promoted = result.ok; });
    it.wait([&] { return it.peer_disk_of(it.b) == disk::outdated; }, "the peer is fenced");
    it.await([&](replica::on_outcome done) {
        it.nodes[it.b]->machine().detach(0, false, std::move(done));
    });
    create_metadata(it.nodes[it.b]->metadata_at(0));
    it.expect(it.attach(it.b), "an empty disk is attached");
    it.expect(!promoted, "the promotion is still under way");
    it.wait([&] { return promoted.has_value(); }, "it ends");
    it.expect(!*promoted, "refused");
    assert_int_equal(it.disk_of(it.b), disk::inconsistent);
}

// After a restart a disk is only Consistent: nobody knows whether the peer went on.
void exit_5_counts_only_with_an_up_to_date_disk(void**) {
    for (const int code : {5, 4}) {
        lone_survivor it;
        it.nodes[it.b]->crash(true);
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "attached");
        assert_int_equal(it.disk_of(it.b), disk::consistent);
        it.handler_exits(it.b, "fence-peer", code);
        const bool promoted = it.primary(it.b);
        assert_int_equal(promoted, code == 4);
        assert_int_equal(it.disk_of(it.b), code == 4 ? disk::up_to_date : disk::consistent);
    }
}

// The peer had no disk when it was lost, which says nothing of the one that it attaches then.
void who_attached_beside_a_diskless_peer_may_be_behind(void**) {
    fenced_pair it;
    it.expect(it.secondary(it.a), "nobody is Primary");
    for (const unsigned side : {it.a, it.b}) {
        it.await([&](replica::on_outcome done) {
            it.nodes[side]->machine().detach(0, false, std::move(done));
        });
    }
    it.net.faults.cut = true;
    it.expect(it.attach(it.b), "attached, and not compared");
    assert_int_equal(it.disk_of(it.b), disk::negotiating);
    it.wait([&] { return it.volume(it.b).at[only_peer].state.connection < connection::connected; },
            "alone");
    assert_int_equal(it.disk_of(it.b), disk::consistent);
    assert_int_equal(it.peer_disk_of(it.b), disk::unknown);
    it.handler_exits(it.b, "fence-peer", 6);
    it.expect(!it.primary(it.b), "refused");
    assert_int_equal(it.disk_of(it.b), disk::outdated);
}

void exit_7_without_stonith_is_complained_about(void**) {
    for (const auto policy : {stonith, options::fencing::resource_only}) {
        lone_survivor it(policy);
        bool told = false;
        it.nodes[it.b]->on_log = [&](unsigned, std::string_view text) {
            told |= text.find("fence-peer() = 7 && fencing != Stonith") != std::string_view::npos;
        };
        it.handler_exits(it.b, "fence-peer", 7);
        it.expect(it.primary(it.b), "it counts all the same");
        assert_int_equal(told, policy != stonith);
    }
}

// The peer comes back while the handler is at work, which then exits with this code.
std::optional<bool> promoted_when_the_peer_is_back(int exit_code) {
    fenced_pair it;
    it.expect(it.secondary(it.a), "nobody is Primary");
    it.lose_link();
    it.handler_hangs(it.b, "fence-peer");
    std::optional<bool> promoted;
    it.nodes[it.b]->machine().primary(false,
                                      [&](const replica::outcome& got) { promoted = got.ok; });
    it.wait_called(it.b, "fence-peer");
    it.net.faults.cut = false;
    it.expect(it.wait_in_sync(), "connected again");
    it.expect(!promoted, "not yet");
    it.nodes[it.b]->end_helper(it.last_call(it.b).id, exit_code);
    it.wait([&] { return promoted.has_value(); }, "decided");
    assert_int_equal(it.disk_of(it.b), disk::up_to_date); // the answer came too late for that
    it.expect(it.primary(it.b), "now or then");
    return promoted;
}

void a_peer_that_comes_back_during_the_question_is_asked_itself(void**) {
    assert_true(promoted_when_the_peer_is_back(5) == true);
    assert_true(promoted_when_the_peer_is_back(1) == true);
}

void who_is_told_that_he_is_out_is_not_promoted_because_the_peer_is_back(void**) {
    assert_true(promoted_when_the_peer_is_back(6) == false);
}

void a_promotion_does_not_wait_for_ever(void**) {
    lone_survivor it;
    it.handler_hangs(it.b, "fence-peer");
    it.nodes[it.b]->helper_limit = 60 * second;
    it.expect(!it.primary(it.b), "refused after the time limit of handlers");
}

// A loses its power, and what it had not flushed. B is told to go on, and its engine is killed
// before it has made a generation.
void who_was_to_go_on_without_a_crashed_primary_is_not_overwritten_by_it(void**) {
    fenced_pair it;
    for (std::uint64_t at = 0; at < 2048; at += 64) {
        it.write(it.a, 0, at, 64);
        it.wait_quiet();
    }
    it.nodes[it.a]->crash(true);
    it.wait([&] { return it.volume(it.b).at[only_peer].state.connection < connection::connected; },
            "alone");
    it.nodes[it.b]->peer().outdate_peer();
    it.run_for(second);
    it.nodes[it.b]->kill();
    for (const unsigned side : {it.a, it.b}) {
        it.nodes[side]->start();
        it.expect(it.attach(side), "attached again");
    }
    it.connect_both();
    it.converge();
}

// Two have asked for B, and the first waits for the end of the Primary when the second has got it
// and the link is lost. B is frozen and has written nothing, so it does not go apart from A.
void a_promotion_that_ends_while_all_is_frozen_makes_no_generation(void**) {
    fenced_pair it;
    it.handler_hangs(it.b, "fence-peer");
    bool ended = false;
    it.nodes[it.b]->machine().primary(false, [&](const replica::outcome&) { ended = true; });
    it.run_for(100 * simulation::millisecond);
    it.expect(it.secondary(it.a) && it.primary(it.b), "A is demoted, and B promoted");
    it.expect(!ended, "the first one still waits");
    it.net.break_connection();
    it.net.faults.cut = true;
    it.wait([&] { return ended; }, "the first one ends, too");
    it.expect(it.frozen(it.b), "and nothing goes on");
    it.handler_exits(it.a, "fence-peer", 4);
    it.expect(it.primary(it.a), "A is to go on");
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.nodes[it.b]->end_helper(it.last_call(it.b).id, 6);
    it.run_for(second);
    it.expect(it.secondary(it.b), "B is demoted");
    it.net.faults.cut = false;
    it.converge();
    assert_int_equal(it.called(it.a, "split-brain"), 0);
}

// A has gone on alone, and comes back without its disk: it cannot tell B what that lacks.
void a_peer_without_a_disk_does_not_vouch_for_ours(void**) {
    for (const bool is_behind : {true, false}) {
        fenced_pair it;
        it.handler_exits(it.a, "fence-peer", is_behind ? 7 : 1);
        it.nodes[it.b]->crash(true);
        it.write(it.a, 0, 0, 8, true);
        it.run_for(5 * second);
        it.nodes[it.a]->crash(true);
        it.nodes[it.a]->start();
        it.nodes[it.b]->start();
        it.expect(it.attach(it.b), "B has its disk");
        it.connect_both();
        it.wait([&] { return it.peer_disk_of(it.b) == state::disk::diskless; }, "connected");
        it.run_for(second);
        it.handler_exits(it.b, "fence-peer", is_behind ? 6 : 4);
        it.expect(it.primary(it.b) != is_behind, "B does as its handler says");
        it.expect(it.attach(it.a), "A has its disk again");
        it.converge();
    }
}

// It has agreed to be Outdated, and would come back as good as ever.
void who_leaves_a_peer_that_cannot_store_that_it_is_outdated_asks(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.break_writes(it.b);
    it.disconnect(it.a);
    it.write_frozen();
    it.expect(it.called(it.a, "fence-peer") > 0, "A asks");
}

void a_disk_that_nobody_can_vouch_for_is_not_promoted(void**) {
    fenced_pair it;
    it.nodes[it.a]->crash(true);
    it.nodes[it.b]->crash(true);
    it.nodes[it.a]->start();
    it.nodes[it.b]->start();
    it.expect(it.attach(it.a), "A is back");
    it.connect_both();
    it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "B has no disk to compare");
    it.handler_exits(it.a, "fence-disk", 1);
    assert_false(it.primary(it.a));
    it.handler_exits(it.a, "fence-disk", 4);
    assert_true(it.primary(it.a));
}

void a_disk_is_confirmed_only_when_a_diskless_primary_has_used_it(void**) {
    for (const bool is_accepted : {false, true}) {
        fenced_pair it;
        it.nodes[it.a]->crash(true);
        it.nodes[it.b]->crash(true);
        it.nodes[it.a]->start();
        it.nodes[it.b]->start();
        it.expect(it.attach(it.a), "A is back");
        it.connect_both();
        it.wait([&] { return it.peer_disk_of(it.b) == disk::up_to_date; }, "B has no disk");
        it.handler_exits(it.b, "fence-disk", is_accepted ? 4 : 1);
        assert_true(it.primary(it.b));
        if (is_accepted) {
            it.write(it.b, 0, 0, 8, true);
        }
        it.run_for(second);
        assert_true(it.secondary(it.b));
        it.run_for(second);
        it.handler_exits(it.a, "fence-disk", 6);
        assert_int_equal(it.primary(it.a), is_accepted);
    }
}

// Nothing has happened to A, and it is UpToDate still.
void nor_is_one_whose_peer_comes_back_without_the_disk_that_went_on(void**) {
    fenced_pair it;
    it.expect(it.secondary(it.a), "A is demoted");
    it.lose_link();
    it.handler_exits(it.b, "fence-peer", 5);
    it.expect(it.primary(it.b), "B goes on");
    it.nodes[it.b]->crash(false);
    it.net.faults.cut = false;
    it.nodes[it.b]->start();
    it.connect_both();
    it.wait([&] { return it.peer_disk_of(it.a) == disk::diskless; }, "B has no disk to compare");
    it.handler_exits(it.a, "fence-disk", 6);
    assert_false(it.primary(it.a));
}

// The handler has answered for the disk before it, and the promotion waits for the read lease.
void an_empty_disk_that_is_being_attached_is_not_declared_good(void**) {
    auto settings = simulation::fencing_settings(simulation::stonith);
    settings.read_lease_ms = 2000;
    fenced_pair it(settings);
    for (auto& each : it.nodes) {
        each->crash(true);
        each->start();
    }
    simulation::node& promoted = *it.nodes[it.b];
    it.expect(it.attach(it.b), "B has its disk");
    it.handler_exits(it.b, "fence-peer", 4);
    std::optional<replica::outcome> ended;
    promoted.machine().primary(false, [&](const replica::outcome& how) { ended = how; });
    it.wait([&] { return it.peer_disk_of(it.b) == state::disk::outdated; }, "A is out");
    promoted.machine().detach(0, true, [](const replica::outcome&) {});
    it.connect_both();
    it.wait([&] { return it.peer_disk_of(it.b) == state::disk::diskless; }, "they connect");
    it.net.faults.cut_from[it.a] = true;
    simulation::create_metadata(promoted.metadata_at(0));
    promoted.attach(0, [](const replica::outcome&) {});
    it.wait([&] { return it.disk_of(it.b) == state::disk::negotiating; }, "another disk");
    assert_false(ended.has_value());
    it.run_for(3 * second);
    assert_true(ended.has_value() && !ended->ok);
    assert_true(it.peer_disk_of(it.a) != state::disk::up_to_date);
}

// The daemon notes that the peer is out, for the sake of the next handshake, and holds the
// promotion back: this node has been off, and the peer may have what was not flushed.
void a_promotion_that_was_not_granted_fails_whatever_is_noted_of_the_peer(void**) {
    lone_survivor it;
    it.reboot();
    it.handler_exits(it.b, "fence-peer", 1);
    std::optional<bool> promoted;
    it.nodes[it.b]->machine().primary(
        false, [&](const replica::outcome& result) { promoted = result.ok; });
    it.nodes[it.b]->peer().outdate_peer();
    assert_int_equal(it.peer_disk_of(it.b), disk::outdated);
    it.wait([&] { return promoted.has_value(); }, "the promotion ends");
    it.expect(!*promoted, "refused");
    it.expect(!it.primary(it.b), "and again");
    assert_int_equal(it.disk_of(it.b), disk::consistent);
    it.handler_exits(it.b, "fence-peer", 7);
    it.expect(it.primary(it.b), "promoted when the handler agrees");
}

// Nothing was written since B was outdated, so it is UpToDate as soon as it hears of A.
struct pair_with_outdated_peer : fenced_pair {
    pair_with_outdated_peer() {
        expect(secondary(a), "A is demoted");
        lose_link();
        run_for(30 * second);
        await(
            [this](replica::on_outcome done) { nodes[b]->machine().outdate(0, std::move(done)); });
        nodes[a]->peer().outdate_peer();
        run_for(second);
    }
    void wait_caught_up() {
        net.faults.cut = false;
        wait([this] { return disk_of(b) == disk::up_to_date; }, "B has heard of A");
    }
    void b_goes_on_alone() {
        net.faults.cut = true;
        run_for(30 * second);
        handler_exits(b, "fence-peer", 5);
        expect(primary(b), "B goes on");
        handler_exits(a, "fence-peer", 6);
    }
    void a_loses_power_and_comes_back_alone() {
        nodes[a]->crash(true);
        b_goes_on_alone();
        nodes[a]->start();
        expect(attach(a), "A is back");
    }
};

void who_crashes_as_its_outdated_peer_catches_up_asks_before_a_promotion(void**) {
    pair_with_outdated_peer it;
    it.wait_caught_up();
    it.a_loses_power_and_comes_back_alone();
    assert_false(it.primary(it.a));
}

void also_if_they_compare_because_its_disk_is_attached(void**) {
    pair_with_outdated_peer it;
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    it.net.faults.cut = false;
    it.wait([&] { return it.peer_disk_of(it.b) == disk::diskless; }, "they connect");
    it.run_for(second);
    it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
    it.wait_caught_up();
    it.a_loses_power_and_comes_back_alone();
    assert_false(it.primary(it.a));
}

void so_does_who_has_not_heard_the_answer_of_that_peer(void**) {
    pair_with_outdated_peer it;
    it.net.faults.cuts_anywhere = false;
    bool is_deaf = false;
    it.net.tamper = [&](unsigned from, replica::channel which, std::vector<std::byte>& bytes) {
        if (from != it.b || which != replica::channel::data) {
            return;
        }
        std::array<std::byte, 8> state_header{};
        store_big(state_header.data(),
                  0x8620ec20'00000000U | static_cast<std::uint64_t>(wire::command::state));
        const auto from_state = is_deaf ? bytes.begin()
                                        : std::search(bytes.begin(), bytes.end(),
                                                      state_header.begin(), state_header.end());
        is_deaf |= from_state != bytes.end();
        bytes.erase(from_state, bytes.end());
    };
    it.wait_caught_up();
    it.b_goes_on_alone();
    assert_false(it.primary(it.a));
}

void nobody_is_promoted_on_a_disk_that_his_own_had_gone_on_from(void**) {
    fenced_pair it;
    const auto detach = [&](unsigned side) {
        it.await([&](replica::on_outcome done) {
            it.nodes[side]->machine().detach(0, false, std::move(done));
        });
    };
    it.handler_exits(it.a, "fence-disk", 4);
    it.handler_exits(it.b, "fence-disk", 4);
    detach(it.a);
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.nodes[it.a]->crash(true);
    it.run_for(second);
    detach(it.b);
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "A is back with the disk that it had given up");
    it.connect_both();
    it.wait([&] { return it.peer_disk_of(it.b) == disk::up_to_date; }, "nothing is compared");
    assert_false(it.primary(it.b));
    it.expect(it.attach(it.b), "B has its disk again");
    it.converge();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(promotion_without_the_peer_asks_first),
        cmocka_unit_test(exit_6_outdates_a_node_that_is_not_primary),
        cmocka_unit_test(a_disk_that_is_exchanged_during_the_promotion_does_not_count),
        cmocka_unit_test(exit_5_counts_only_with_an_up_to_date_disk),
        cmocka_unit_test(who_attached_beside_a_diskless_peer_may_be_behind),
        cmocka_unit_test(exit_7_without_stonith_is_complained_about),
        cmocka_unit_test(a_peer_that_comes_back_during_the_question_is_asked_itself),
        cmocka_unit_test(who_is_told_that_he_is_out_is_not_promoted_because_the_peer_is_back),
        cmocka_unit_test(a_promotion_does_not_wait_for_ever),
        cmocka_unit_test(who_was_to_go_on_without_a_crashed_primary_is_not_overwritten_by_it),
        cmocka_unit_test(a_promotion_that_ends_while_all_is_frozen_makes_no_generation),
        cmocka_unit_test(a_peer_without_a_disk_does_not_vouch_for_ours),
        cmocka_unit_test(who_leaves_a_peer_that_cannot_store_that_it_is_outdated_asks),
        cmocka_unit_test(a_disk_that_nobody_can_vouch_for_is_not_promoted),
        cmocka_unit_test(a_disk_is_confirmed_only_when_a_diskless_primary_has_used_it),
        cmocka_unit_test(nor_is_one_whose_peer_comes_back_without_the_disk_that_went_on),
        cmocka_unit_test(an_empty_disk_that_is_being_attached_is_not_declared_good),
        cmocka_unit_test(a_promotion_that_was_not_granted_fails_whatever_is_noted_of_the_peer),
        cmocka_unit_test(who_crashes_as_its_outdated_peer_catches_up_asks_before_a_promotion),
        cmocka_unit_test(also_if_they_compare_because_its_disk_is_attached),
        cmocka_unit_test(so_does_who_has_not_heard_the_answer_of_that_peer),
        cmocka_unit_test(nobody_is_promoted_on_a_disk_that_his_own_had_gone_on_from),
    };
    return cmocka_run_group_tests_name("fencing_promotion", tests, nullptr, nullptr);
}

// What a Primary still reads when its peer may have taken its place. Each read is compared with
// what either node has acknowledged.
#include "simulation/stories/fenced_pair.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::fenced_pair;
using simulation::fencing_settings;
using simulation::instant;
using simulation::millisecond;
using simulation::node_settings;
using simulation::second;
using simulation::stonith;
using state::connection;
using state::role;

constexpr instant lease = 500 * millisecond;

struct leased_pair : fenced_pair {
    explicit leased_pair(const node_settings& settings = fencing_settings(stonith))
        : fenced_pair(settings) {
        net.tamper = [this](unsigned from, simulation::channel which, std::vector<std::byte>&) {
            questions += from == a && which == simulation::channel::meta ? 1 : 0;
        };
        handler_hangs(a, "fence-peer");
        handler_exits(b, "fence-peer", 5);
        write(a, 0, 0, 8);
        wait_quiet();
    }

    bool read_ends(instant limit) {
        read(a, 0, 0, 8);
        return run_until([this] { return quiet(); }, limit);
    }
    void b_drops_the_link() {
        await([this](replica::on_outcome done) {
            nodes[b]->peer().disconnect(true, std::move(done));
        });
    }
    // A knows nothing of it: its reads are answered, or wait, as if all were well.
    void b_takes_over() {
        b_drops_the_link();
        expect(primary(b), "B is promoted");
        const auto done = requests_done;
        write(b, 0, 0, 8);
        wait([&] { return requests_done > done; }, "B has written");
    }
    // What A has read since is old, and is not told to anybody.
    void a_reads_nothing_more() {
        expect(!read_ends(5 * second), "the read is held");
        expect(reads_failed == 0, "and has not failed");
    }
    void demote_a() {
        handler_exits(a, "fence-peer", 6);
        nodes[a]->end_helper(last_call(a).id, 6);
        expect(secondary(a), "A is demoted");
        expect(quiet() && reads_failed > 0, "what was held has failed");
    }

    unsigned questions = 0; // and what else A sends there
};

void steady_reads_never_wait_for_the_peer(void**) {
    leased_pair it;
    it.net.faults.delay_max = 50 * millisecond;
    it.expect(it.read_ends(second), "the first read ends");
    it.questions = 0;
    for (unsigned count = 0; count < 1000; ++count) {
        it.expect(it.read_ends(it.nodes[it.a]->data_disk(0).faults.latency_max),
                  "a read takes as long as the disk");
        it.run_for(5 * millisecond);
    }
    it.expect(it.questions > 10 && it.questions < 50, "a few questions in a second");
}

void an_idle_engine_asks_nothing_and_its_next_read_waits_for_one_answer(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    it.questions = 0;
    it.run_for(5 * second);
    assert_int_equal(it.questions, 0);
    it.net.faults.delay_max = 20 * millisecond;
    it.expect(it.read_ends(100 * millisecond), "the read ends");
    assert_int_equal(it.questions, 1);
}

void a_primary_that_was_cut_off_reads_until_its_lease_ends(void**) {
    leased_pair it;
    it.expect(it.read_ends(second), "with a lease");
    it.net.faults.cut = true;
    it.expect(it.read_ends(lease / 2), "still with it");
    it.b_takes_over();
    it.a_reads_nothing_more();
    it.wait_called(it.a, "fence-peer");
    it.demote_a();
}

void one_way_is_as_good_as_cut_off(void**) {
    for (const unsigned silent : {0U, 1U}) {
        leased_pair it;
        it.expect(it.read_ends(second), "with a lease");
        it.net.faults.cut_from[silent] = true;
        for (unsigned count = 0; count < 30; ++count) {
            it.read(it.a, 0, 0, 8); // each of them may ask
            it.run_for(10 * millisecond);
        }
        it.b_takes_over();
        it.a_reads_nothing_more();
    }
}

void a_node_that_stood_still_notices_when_it_wakes(void**) {
    for (const bool asleep : {false, true}) {
        leased_pair it;
        it.expect(it.read_ends(second), "with a lease");
        it.read(it.a, 0, 0, 8); // ends on its disk while nobody looks
        it.nodes[it.a]->stand_still(5 * second, asleep);
        it.b_takes_over();
        it.run_for(5 * second);
        it.a_reads_nothing_more();
        it.expect(it.nodes[it.a]->status().role == role::primary, "it has not been told yet");
    }
}

// The answer waits in the socket while the node stands still.
void a_lease_runs_from_the_question(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    const auto asked = it.questions;
    it.read(it.a, 0, 0, 8);
    it.wait([&] { return it.questions > asked; }, "asked");
    it.nodes[it.a]->stand_still(5 * second);
    it.run_for(10 * millisecond);
    it.b_takes_over();
    it.run_for(5 * second);
    it.a_reads_nothing_more();
}

void a_survivor_waits_until_the_lease_has_ended(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    it.expect(it.read_ends(second), "with a lease");
    const instant before = it.events.now();
    it.net.faults.cut = true;
    it.b_drops_the_link();
    it.expect(it.primary(it.b), "promoted");
    it.expect(it.events.now() - before > lease * 7 / 8, "not at once");
    it.expect(it.events.now() - before < lease * 5 / 4, "and soon");
}

// Nobody has told A, and the engine of B that gave the lease is gone.
void an_engine_that_was_restarted_waits_for_a_lease_of_the_one_before(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    it.expect(it.read_ends(second), "with a lease");
    const instant before = it.events.now();
    it.nodes[it.b]->crash(false);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b) && it.primary(it.b, true), "promoted");
    it.expect(it.events.now() - before > lease, "not at once");
    it.expect(it.events.now() - before < lease * 5 / 4, "and soon");
}

void who_was_not_asked_for_long_does_not_wait(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    const instant before = it.events.now();
    it.net.faults.cut = true;
    it.b_drops_the_link();
    it.expect(it.primary(it.b), "promoted");
    it.expect(it.events.now() - before < lease / 2, "at once");
}

void without_a_disk_the_answers_are_the_peers(void**) {
    leased_pair it;
    it.handler_exits(it.a, "fence-disk", 4);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    it.wait([&] { return !it.frozen(); }, "it goes on with the peer's disk");
    it.run_for(2 * lease);
    it.questions = 0;
    it.expect(it.read_ends(100 * millisecond), "read there");
    assert_int_equal(it.questions, 0);
}

void who_goes_on_alone_needs_no_lease(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    it.net.faults.cut = true;
    it.expect(!it.read_ends(5 * second), "held while it does not know");
    it.wait_called(it.a, "fence-peer");
    it.expect(!it.quiet(), "and while fence-peer is asked");
    it.nodes[it.a]->end_helper(it.last_call(it.a).id, 4);
    it.wait_quiet();
    it.run_for(10 * second);
    it.expect(it.read_ends(lease) && it.reads_failed == 0, "reads on its own");
    // With the peer it needs one again.
    it.net.faults.cut = false;
    it.converge();
    it.run_for(2 * lease);
    it.net.faults.cut = true;
    it.expect(!it.read_ends(2 * second), "held again");
}

void a_peer_that_comes_back_gives_a_lease(void**) {
    leased_pair it;
    it.run_for(2 * lease);
    it.net.faults.cut = true;
    it.expect(!it.read_ends(30 * second), "held");
    it.expect(it.frozen(), "frozen");
    it.net.faults.cut = false;
    it.wait_quiet();
    it.expect(it.reads_failed == 0, "the read was answered");
    it.converge();
}

// The two do not go together, and the pings of the newer one are no reason to read the old data.
void a_peer_with_newer_data_gives_none(void**) {
    leased_pair it;
    it.net.faults.cut = true;
    it.b_takes_over();
    it.expect(!it.read_ends(30 * second), "held");
    it.expect(it.secondary(it.b), "B is Secondary");
    it.net.faults.cut = false;
    it.connect_both();
    it.run_for(10 * second);
    it.expect(!it.quiet(), "still held");
    it.demote_a();
}

void there_is_none_with_a_peer_that_is_not_ours(void**) {
    auto settings = fencing_settings(stonith);
    leased_pair it(settings);
    assert_int_equal(it.nodes[it.a]->status().peers[only_peer].read_lease_ms, 500);
    assert_int_equal(*it.nodes[it.b]->status().peers[only_peer].peer_read_lease_ms, 500);
    it.net.dialect.marked = false;
    it.net.break_connection();
    it.wait([&] { return !it.net.connected(); }, "broken");
    it.converge();
    for (const auto& each : it.nodes) {
        assert_int_equal(each->status().peers[only_peer].read_lease_ms, 0);
        assert_int_equal(*each->status().peers[only_peer].peer_read_lease_ms, 0);
    }
    it.net.faults.cut = true;
    it.run_for(2 * lease);
    it.expect(it.read_ends(lease), "as the in-kernel DRBD reads");
}

void it_can_be_turned_off_and_is_off_without_fencing(void**) {
    auto settings = fencing_settings(stonith);
    settings.read_lease_ms = 0;
    for (const auto& each : {settings, fencing_settings(options::fencing::dont_care)}) {
        leased_pair it(each);
        assert_int_equal(it.nodes[it.a]->status().peers[only_peer].read_lease_ms, 0);
        assert_int_equal(*it.nodes[it.b]->status().peers[only_peer].peer_read_lease_ms,
                         each.read_lease_ms);
        it.net.faults.cut = true;
        it.run_for(2 * lease);
        it.expect(it.read_ends(lease), "without a lease");
    }
}

void the_peers_word_is_kept_when_the_link_is_gone(void**) {
    leased_pair it;
    it.b_drops_the_link();
    assert_int_equal(*it.nodes[it.b]->status().peers[only_peer].peer_read_lease_ms, 500);
}

// It was without a disk when it noticed that its peer is gone, and so had nothing to freeze. When
// the disk is there again it can't know what that lacks by now.
// It read from its disk before that failed, and waits for leave to say what.
void what_a_replaced_primary_has_read_is_not_told_when_its_disk_is_gone(void**) {
    leased_pair it;
    it.expect(it.read_ends(second), "with a lease");
    it.net.faults.cut = true;
    it.b_takes_over();
    it.a_reads_nothing_more();
    it.break_reads(it.a);
    it.read(it.a, 0, 0, 8);
    it.wait([&] { return it.disk_of(it.a) == state::disk::diskless; }, "the disk has failed");
    it.net.faults.cut = false;
    it.expect(it.nodes[it.b]->connect().ok, "B connects");
    it.wait([&] { return it.quiet(); }, "they meet, and part");
    assert_int_equal(it.reads_failed, 2);
}

void a_disk_that_comes_back_to_a_replaced_primary_is_not_read(void**) {
    leased_pair it;
    it.handler_exits(it.a, "fence-disk", 1);
    it.net.faults.cut = true;
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, true, std::move(done));
    });
    it.wait([&] { return it.volume(it.a).at[only_peer].state.connection < connection::connected; },
            "alone");
    it.b_takes_over();
    it.expect(it.attach(it.a), "A has its disk again");
    it.read(it.a, 0, 0, 8);
    it.run_for(5 * second);
    it.expect(it.reads_failed + it.nodes[it.a]->requests_open() == 1, "nothing old is read");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(steady_reads_never_wait_for_the_peer),
        cmocka_unit_test(an_idle_engine_asks_nothing_and_its_next_read_waits_for_one_answer),
        cmocka_unit_test(a_primary_that_was_cut_off_reads_until_its_lease_ends),
        cmocka_unit_test(one_way_is_as_good_as_cut_off),
        cmocka_unit_test(a_node_that_stood_still_notices_when_it_wakes),
        cmocka_unit_test(a_lease_runs_from_the_question),
        cmocka_unit_test(a_survivor_waits_until_the_lease_has_ended),
        cmocka_unit_test(an_engine_that_was_restarted_waits_for_a_lease_of_the_one_before),
        cmocka_unit_test(who_was_not_asked_for_long_does_not_wait),
        cmocka_unit_test(without_a_disk_the_answers_are_the_peers),
        cmocka_unit_test(who_goes_on_alone_needs_no_lease),
        cmocka_unit_test(a_peer_that_comes_back_gives_a_lease),
        cmocka_unit_test(a_peer_with_newer_data_gives_none),
        cmocka_unit_test(there_is_none_with_a_peer_that_is_not_ours),
        cmocka_unit_test(it_can_be_turned_off_and_is_off_without_fencing),
        cmocka_unit_test(the_peers_word_is_kept_when_the_link_is_gone),
        cmocka_unit_test(what_a_replaced_primary_has_read_is_not_told_when_its_disk_is_gone),
        cmocka_unit_test(a_disk_that_comes_back_to_a_replaced_primary_is_not_read),
    };
    return cmocka_run_group_tests_name("read_lease", tests, nullptr, nullptr);
}

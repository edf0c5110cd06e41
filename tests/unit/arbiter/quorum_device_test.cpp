// When one of two nodes may decide with the vote of a quorum device.
#include "unit/arbiter/group.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;

constexpr instant second = 1'000'000'000;

struct pair_with_device final : test::surroundings {
    void command(node_id, engine_command) override {}
    void answer(node_id, std::uint64_t, fence_answer) override {}
    void keep_dropped(node_id, bool) override {}
    void fence(node_id, node_id) override {}
    void set_timer(node_id, instant) override {}
    instant now() const override { return time; }

    pair_with_device() {
        nodes.at(1).around = nodes.at(2).around = this;
        nodes.settle();
        book(1).found_cluster(1, 1);
        nodes.settle();
        assert_true(book(1).propose_cluster(set_nodes{{{1, 1}, {2, 1}}}));
        nodes.settle();
        connect(1, 11);
        connect(2, 12);
    }

    ledger& book(node_id node) { return *nodes.at(node).book; }
    void connect(node_id node, std::uint64_t connection) {
        book(node).device_connected(connection);
        nodes.settle();
    }
    void split() {
        nodes.split({{1, 1}, {2, 2}});
        nodes.settle();
    }
    // Returns whether the node decides after the device has voted for it.
    bool grant(node_id node) {
        book(node).corosync_counted(true, true);
        nodes.settle();
        return book(node).open();
    }

    bool fences(node_id node) {
        book(node).say_off(3 - node);
        nodes.settle();
        return book(node).open();
    }
    bool restarts(node_id node) {
        nodes.crash(node);
        nodes.start(node);
        nodes.settle();
        assert_false(book(node).open()); // the state may be from an image
        time += 60 * second;
        book(node).timer();
        nodes.settle();
        return book(node).open();
    }
    void heal() {
        nodes.heal();
        nodes.settle();
    }
    void claim_fencing() {
        for (const node_id each : {1, 2}) {
            book(each).claim_fencing(true);
        }
        nodes.settle();
        for (const node_id each : {1, 2}) {
            book(each).was_in_contact(time);
        }
    }

    instant time = second;
    test::group nodes{1, 2};
};

void the_node_with_the_vote_decides_alone(void**) {
    pair_with_device it;
    assert_true(it.book(1).would_decide_without(2, false));
    it.split();
    assert_false(it.book(1).open());
    assert_true(it.grant(1));
    assert_false(it.book(2).open());
    it.connect(1, 0);
    assert_true(it.book(1).propose("data", create_resource{7}));
}

void a_node_that_was_without_quorum_may_be_stale(void**) {
    pair_with_device it;
    it.split();
    it.book(2).corosync_counted(false, true);
    assert_false(it.grant(2));
    it.nodes.heal();
    it.nodes.settle();
    it.split();
    assert_true(it.grant(2));
}

void a_node_that_has_reconnected_or_restarted_may_be_stale(void**) {
    pair_with_device it;
    it.split();
    it.connect(2, 13);
    assert_false(it.grant(2));
    it.nodes.crash(1);
    it.nodes.start(1);
    it.connect(1, 11);
    assert_false(it.grant(1));
}

void fencing_decides_only_while_the_device_is_not_in_use(void**) {
    for (const bool is_in_use : {true, false}) {
        pair_with_device it;
        it.connect(2, is_in_use ? 12 : 0);
        assert_int_equal(it.book(1).would_decide_without(2, false), is_in_use);
        it.split();
        it.book(1).say_off(2);
        it.nodes.settle();
        assert_int_equal(it.book(1).open(), !is_in_use);
    }
}

void the_winner_keeps_its_right_through_restarts_and_the_loser_never_gets_it(void**) {
    for (const bool by_device : {true, false}) {
        pair_with_device it;
        it.connect(2, by_device ? 12 : 0);
        it.split();
        assert_true(by_device ? it.grant(1) : it.fences(1));
        assert_true(it.restarts(1));
        assert_true(it.restarts(1));
        assert_false(it.restarts(2));
        it.connect(2, 13);
        assert_false(it.grant(2));
        assert_false(it.fences(2));
    }
}

void a_common_view_ends_that_right(void**) {
    pair_with_device it;
    it.split();
    assert_true(it.grant(1));
    it.heal();
    it.split();
    assert_true(it.grant(2));
    assert_false(it.restarts(1));
    assert_true(it.restarts(2));
}

// An earlier release keeps the record of the right, but promises views as before.
void a_promise_by_an_earlier_release_ends_it_too(void**) {
    pair_with_device it;
    it.split();
    assert_true(it.grant(1));
    it.nodes.crash(1);
    ++it.nodes.at(1).disk.value().promised;
    it.nodes.start(1);
    it.book(1).trust_stored_right();
    it.nodes.settle();
    assert_false(it.book(1).open());
}

void the_winner_gives_a_reinstalled_node_its_vote_back(void**) {
    pair_with_device it;
    it.split();
    assert_true(it.grant(1));
    it.nodes.crash(2, false);
    it.nodes.start(2);
    it.heal();
    assert_true(it.book(2).open() && it.book(2).state().votes);
    it.split();
    assert_false(it.restarts(1));
    assert_true(it.nodes.fault().empty());
}

void a_fencing_in_time_replaces_the_vote(void**) {
    for (const instant took : {fencing_counts_for - 1, fencing_counts_for}) {
        pair_with_device it;
        it.claim_fencing();
        it.split();
        assert_true(it.book(1).off_to_decide().empty()); // the device may still vote
        it.connect(1, 0);
        assert_true(it.book(1).off_to_decide() == node_set{2});
        it.time += took;
        assert_int_equal(it.fences(1), took < fencing_counts_for);
    }
}

void beside_such_a_claim_the_vote_counts_after_a_fencing_or_a_wait(void**) {
    for (const bool fencing_works : {true, false}) {
        pair_with_device it;
        it.claim_fencing();
        it.split();
        assert_false(it.grant(1));
        it.time += vote_waits_for - 1;
        it.book(1).timer();
        assert_false(it.grant(1));
        it.time += fencing_works ? 0 : 1;
        assert_true(fencing_works ? it.fences(1) : it.grant(1));
    }
}

void nobody_waits_for_a_node_that_has_withdrawn_its_claim(void**) {
    pair_with_device it;
    it.claim_fencing();
    it.book(2).claim_fencing(false);
    it.nodes.settle();
    it.split();
    assert_true(it.grant(1));
    assert_false(it.fences(2));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_node_with_the_vote_decides_alone),
        cmocka_unit_test(a_node_that_was_without_quorum_may_be_stale),
        cmocka_unit_test(a_node_that_has_reconnected_or_restarted_may_be_stale),
        cmocka_unit_test(fencing_decides_only_while_the_device_is_not_in_use),
        cmocka_unit_test(the_winner_keeps_its_right_through_restarts_and_the_loser_never_gets_it),
        cmocka_unit_test(a_common_view_ends_that_right),
        cmocka_unit_test(a_promise_by_an_earlier_release_ends_it_too),
        cmocka_unit_test(the_winner_gives_a_reinstalled_node_its_vote_back),
        cmocka_unit_test(a_fencing_in_time_replaces_the_vote),
        cmocka_unit_test(beside_such_a_claim_the_vote_counts_after_a_fencing_or_a_wait),
        cmocka_unit_test(nobody_waits_for_a_node_that_has_withdrawn_its_claim),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

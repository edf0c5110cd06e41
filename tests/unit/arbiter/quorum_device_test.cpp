// When one of two nodes may decide with the vote of a quorum device.
#include "unit/arbiter/group.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;

struct pair_with_device {
    pair_with_device() {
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

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_node_with_the_vote_decides_alone),
        cmocka_unit_test(a_node_that_was_without_quorum_may_be_stale),
        cmocka_unit_test(a_node_that_has_reconnected_or_restarted_may_be_stale),
        cmocka_unit_test(fencing_decides_only_while_the_device_is_not_in_use),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

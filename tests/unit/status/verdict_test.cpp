// Each sentence that `lockstep status` ends a resource with.
#include "agent/status/verdict.hpp"

#include <string>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::status;

// Seen from alpha, which is Primary.
struct trio {
    trio() {
        cluster.self = "alpha";
        cluster.majority = true;
        cluster.voters = {{"alpha", 1, true}, {"beta", 1, true}, {"gamma", 1, true}};
    }

    void says(const std::string& sentence) const {
        const outlook its = outlook_of(cluster, r0);
        assert_string_equal(its.sentence.c_str(), sentence.c_str());
        assert_int_equal(its.safe, sentence.starts_with("Safe"));
    }

    cluster_status cluster;
    cluster_status::resource r0 = {
        "r0",   true, false,
        "self", true, {{"alpha", true, true, true, true}, {"beta", false, true, true, true}}};
};

void it_says_who_would_take_over_and_how(void**) {
    trio now;
    now.says("Safe: if this node died now, beta would take over by itself.");
    now.r0.promotion = "manual";
    now.says("Safe: if this node died now, beta would wait for lockstep promote r0.");
    now.r0.promotion = "pacemaker";
    now.cluster.self = "beta";
    now.says("Safe: if alpha died now, this node could be promoted by Pacemaker. Without this node "
             "alpha would go on.");
    now.r0.promotion = "";
    now.cluster.self = "gamma";
    now.says("Safe: if alpha died now, beta could take over. Without this node alpha would go on.");
}

void two_copies_are_not_enough_without_the_votes(void**) {
    trio now;
    now.cluster.voters[2].here = false;
    now.cluster.voters[0].can_be_fenced = true;
    now.says(
        "Not safe: if this node died now, no majority would be left. Start lockstepd on gamma.");
    now.cluster.voters.pop_back();
    now.says("Safe: if this node died now, beta would take over by itself.");
    now.cluster.self = "beta";
    now.says("Not safe: if this node died now, no majority would be left. It needs a fencing "
             "device that works, or one more node that votes.");
    now.cluster.majority = false;
    now.says("Not safe: without a majority nothing is promoted here. lockstep explain r0 lists the "
             "missing nodes.");
}

void what_keeps_the_other_from_taking_over_is_named(void**) {
    trio now;
    now.r0.held = true;
    now.says("On hold: if this node died now, beta would have the data, and wait for lockstep "
             "release r0.");
    now.r0.replicas[1].able = false;
    now.says(
        "Not safe: if this node died now, beta would have the data, but could not run the "
        "services. Correct the problem shown for that node, or end its standby: lockstep online.");
    now.r0.protects = false;
    now.says("Not safe: a failover could lose writes. That needs one Primary, protocol C and "
             "fencing resource-and-stonith in drbd.conf.");
    now.r0.replicas[1].current = false;
    now.says("Not safe: if this node died now, no online node would have current data. See drbdadm "
             "status r0.");
}

void a_primary_that_lacks_something_is_named(void**) {
    trio now;
    now.r0.replicas[0].current = false;
    now.says("Not safe: if beta died now, no online node would have current data. See drbdadm "
             "status r0.");
    now.r0.replicas[1].connected = false;
    now.says("Not safe: this node is Primary without current data. lockstep explain r0 says what "
             "to do.");
    now.r0.replicas[0].primary = false;
    now.says("No online node is Primary: lockstep explain r0 says why.");
    now.r0.recorded = false;
    now.r0.was_recorded = true;
    now.says("Not safe: a change of the record waits for a majority to store it. If that lasts, "
             "check the system disks of the nodes.");
    now.r0.was_recorded = false;
    now.says("lockstepd does not manage this resource until you run: lockstep create r0 --in-sync "
             "NODE.");
}

void a_broken_device_fences_nobody(void**) {
    const auto cluster = parse_cluster_status(R"({
        "name": "alpha", "majority": true, "standby": false, "view": 3, "members": [1, 2],
        "nodes": [{"name": "alpha", "votes": 1, "here": true},
                  {"name": "beta", "votes": 1, "here": true}],
        "fencing": {
            "devices": [{"name": "pdu", "health": "broken"}, {"name": "pdu2", "health": "good"}],
            "nodes": [{"name": "alpha", "methods": ["power: pdu2 pdu"], "pacemaker": false},
                      {"name": "beta", "methods": ["power: pdu2"], "pacemaker": false}]},
        "resources": []})");
    assert_true(cluster.has_value());
    assert_false(cluster->voters[0].can_be_fenced);
    assert_true(cluster->voters[1].can_be_fenced);
    assert_false(parse_cluster_status("{}").has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_says_who_would_take_over_and_how),
        cmocka_unit_test(two_copies_are_not_enough_without_the_votes),
        cmocka_unit_test(what_keeps_the_other_from_taking_over_is_named),
        cmocka_unit_test(a_primary_that_lacks_something_is_named),
        cmocka_unit_test(a_broken_device_fences_nobody),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

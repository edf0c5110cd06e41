// The sentence that every monitor shows for a resource.
#include "agent/status/verdict.hpp"

#include <string>

#include "agent/status/overview.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::status;

using dispensable = cluster_status::voter::dispensable;

// Seen from alpha, which is Primary and runs the service.
struct trio {
    trio() {
        cluster.self = "alpha";
        cluster.majority = true;
        for (const char* each : {"alpha", "beta", "gamma"}) {
            cluster.voters.push_back({each, 1, true, false, false, dispensable::yes});
        }
        r0.name = "r0";
        r0.recorded = r0.was_recorded = true;
        r0.promotion = "self";
        r0.replicas = {{"alpha", true, true, true, true, "", "running"},
                       {"beta", false, true, true, true, "", "stopped", true}};
    }

    void use_pacemaker() {
        r0.promotion = "pacemaker";
        r0.pacemaker = {.has_service = true, .runs_on = "alpha", .successor = "beta"};
    }

    void says(urgency how, const std::string& part, const std::optional<health>& engine = {}) {
        cluster.resources = {r0};
        const verdict its = verdict_of({cluster}, "r0", engine);
        if (its.sentence.find(part) == std::string::npos) {
            fail_msg("\"%s\" is not in: %s", part.c_str(), its.sentence.c_str());
        }
        assert_int_equal(its.how, how);
        assert_int_equal(its.is_safe(), part.find("Safe: ") != std::string::npos);
    }

    cluster_status cluster;
    cluster_status::resource r0;
};

void it_says_where_the_service_runs_and_who_would_take_over(void**) {
    trio now;
    now.says(urgency::none,
             "The service runs on this node. Safe: if this node died now, beta would take over by "
             "itself. It would also survive the loss of any other node.");
    now.r0.promotion = "manual";
    now.says(urgency::none, "In sync: if this node died now, beta would wait for lockstep promote");
    now.use_pacemaker();
    now.cluster.self = "beta";
    now.says(urgency::none, "The service runs on alpha. Safe: if alpha died now, Pacemaker would "
                            "move it to this node.");
}

void a_service_that_is_down_comes_first(void**) {
    trio now;
    now.r0.replicas[0].services = "starting";
    now.r0.replicas[1].trouble = "the Secondary has failed earlier";
    now.says(urgency::soon, "The service is starting on this node.");
    now.r0.replicas[0].trouble = "mount /srv has failed";
    now.says(urgency::at_once, "The service is down: on this node, mount /srv has failed.");
    now.r0.replicas[0].primary = false;
    now.says(urgency::at_once, "The service is down: no online node is Primary");
    now.r0.held = true;
    now.says(urgency::soon, "The service is down: no online node is Primary");
}

void the_loss_of_each_node_must_leave_a_majority(void**) {
    trio now;
    now.cluster.voters[2].here = false;
    now.cluster.voters[1].is_dispensable = dispensable::no;
    now.says(urgency::soon, "Not safe: if beta died now, no majority would be left. Start "
                            "lockstepd on gamma, or switch that node on.");
    now.cluster.voters.pop_back();
    now.cluster.voters[1].is_dispensable = dispensable::if_fenced;
    now.says(urgency::soon, "It needs a fencing device that works");
    now.cluster.quorum_device = "The quorum device q is not connected";
    now.says(urgency::soon, "no majority would be left. The quorum device q is not connected.");
    now.cluster.voters[1].can_be_fenced = true;
    now.says(urgency::none, "Safe: ");
    now.cluster.majority = false;
    now.says(urgency::soon, "Not safe: without a majority nothing is promoted here.");
}

void what_keeps_the_standby_from_taking_over_is_named(void**) {
    trio now;
    now.r0.replicas[1].is_checked = false;
    now.says(urgency::soon, "Unknown whether it is safe: beta has not checked yet");
    now.r0.held = true;
    now.says(urgency::soon, "On hold: if this node died now, beta would have the data");
    now.cluster.faults = {{"beta", "takeover", "r0", "there is no program psql"}};
    now.says(urgency::soon, "Not safe: on beta, there is no program psql.");
    now.r0.replicas[1].able = false;
    now.says(urgency::soon, "beta would have the data, but could not run the services.");
    now.r0.replicas[1].current = false;
    now.says(urgency::soon, "if this node died now, no online node would have current data. See");
    now.r0.last_record = cluster_status::record{"alpha", {"alpha", "beta"}};
    now.cluster.voters[1].here = false;
    now.says(urgency::soon, "current data. beta is in sync, but its lockstepd is offline.");
    now.r0.protects = false;
    now.says(urgency::soon, "Not safe: a failover could lose writes.");
}

void a_fault_of_another_resource_does_not_count(void**) {
    trio now;
    now.cluster.faults = {{"beta", "takeover", "r1", "there is no program psql"}};
    now.says(urgency::none, "Safe: ");
}

void under_pacemaker_only_its_scheduler_can_promise_a_takeover(void**) {
    trio now;
    now.use_pacemaker();
    now.r0.pacemaker->runs_on = "beta";
    now.says(urgency::soon, "Unknown whether it is safe: Pacemaker has not seen this Primary yet.");
    now.r0.pacemaker->obstacle = "beta is in standby";
    now.says(urgency::soon, "Not safe: beta is in standby. See crm status.");
    now.r0.pacemaker->down = "Pacemaker does not run data on alpha";
    now.says(urgency::at_once, "The service is down: Pacemaker does not run data on alpha.");
    now.r0.pacemaker->is_disabled = true;
    now.says(urgency::soon, "The service is down");
    now.r0.pacemaker = {.unknown = "Pacemaker does not answer on alpha"};
    now.says(urgency::soon, "Unknown whether it is safe: Pacemaker does not answer on alpha.");
}

void the_engines_must_keep_their_quorum_without_any_host(void**) {
    trio now;
    now.r0.replicas[1].quorum = {.needed = {"gamma"}};
    now.says(urgency::none, "Safe: ");
    now.r0.replicas[0].quorum = {.needed = {"beta"}, .absent = {"delta"}};
    now.says(urgency::soon, "Not safe: if beta died now, the engine on this node would have no "
                            "quorum. The vote of delta is missing");
    now.r0.replicas[1].quorum = {.needed = {"alpha"}, .removed = {3}};
    now.says(urgency::soon,
             "the engine on beta would have no quorum. The removed host with "
             "node-id 3 still counts as a missing vote: run drbdadm forget-peer r0:3");
}

void a_resource_is_no_safer_than_those_that_it_needs(void**) {
    trio now;
    now.r0.needs = {"r1"};
    now.cluster.resources = {now.r0, now.r0, now.r0};
    auto& all = now.cluster.resources;
    all[1].name = "r1";
    all[1].needs = {"r2"};
    all[2].name = "r2"; // it needs r1, as only a wrong answer of a daemon can say
    const auto verdict = [&now] { return verdict_of({now.cluster}, "r0", std::nullopt); };
    assert_true(verdict().is_safe());
    all[1].promotion = "manual";
    assert_true(verdict().label() == "in sync");
    all[2].held = true;
    assert_true(verdict().label() == "not protected");
    assert_true(verdict().sentence.ends_with("and wait for lockstep release r2."));
    all[2].replicas[0].primary = false;
    assert_true(verdict().sentence.ends_with("it needs resource r2, which does not run."));
}

void an_unusable_distant_copy_is_a_warning(void**) {
    trio now;
    now.r0.distant_copies = {{.host = "delta", .is_current = true, .lag_ms = 1500}};
    now.says(urgency::none, "Safe: ");
    assert_true(verdict_of({now.cluster}, "r0", {})
                    .sentence.ends_with("The distant copy on delta lags by 1.5 s (0 KiB)."));
    now.r0.distant_copies[0].unusable_since = 1;
    now.says(urgency::soon, "Safe: ");
}

void the_local_engine_can_overrule_the_cluster(void**) {
    trio now;
    now.says(urgency::at_once, "Not safe. Its engine does not answer.", health_of_silent_engine());
    now.r0.recorded = false;
    now.says(urgency::soon, "Not safe: a change of the record waits for a majority to store it.");
    now.r0.was_recorded = false;
    now.says(urgency::none,
             "lockstepd does not manage this resource until you run: lockstep create");
}

void without_an_answer_of_the_daemon_nothing_is_safe(void**) {
    const health engine{urgency::none, "In sync: both nodes are UpToDate."};
    assert_true(verdict_of({}, "r0", engine).label() == "in sync");
    const verdict silent = verdict_of({std::nullopt, true}, "r0", engine);
    assert_true(silent.label() == "not protected");
    assert_true(silent.sentence.ends_with("lockstepd does not answer on this node."));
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

void a_reader_elsewhere_gets_the_name_of_the_node(void**) {
    trio now;
    now.cluster.resources = {now.r0};
    const verdict its = verdict_of({now.cluster}, "r0", std::nullopt, reader::anywhere);
    assert_true(its.sentence.starts_with("The service runs on alpha. Safe: if alpha died now"));
}

void the_overview_has_a_row_for_each_resource_and_each_problem_once(void**) {
    trio now;
    now.r0.group = "r0";
    now.r0.replicas[0].is_up_to_date = now.r0.replicas[1].is_up_to_date = true;
    now.cluster.resources = {now.r0, now.r0};
    now.cluster.resources[1].name = "web";
    now.cluster.resources[1].needs = {"r0"};
    assert_string_equal(overview_of(now.cluster).c_str(),
                        "alpha: 3 of 3 nodes online; resources: 2 safe\n\n"
                        "RESOURCE  PRIMARY  SERVICE  REPLICAS     RELATIONS  VERDICT\n"
                        "r0        alpha    running  alpha, beta  -          safe\n"
                        "web       alpha    running  alpha, beta  with r0    safe\n");
    now.cluster.faults = {{"beta", "system-disk", "", "/run is full", "Free some space"}};
    assert_true(
        overview_of(now.cluster)
            .ends_with(
                "not protected\n\n- system-disk fault on beta: /run is full. Free some space.\n"));
    now.cluster.faults.clear();
    now.cluster.voters[1].here = false;
    for (cluster_status::resource& each : now.cluster.resources) {
        each.replicas.pop_back();
    }
    const std::string shown = overview_of(now.cluster);
    assert_true(shown.starts_with("alpha: 2 of 3 nodes online (beta offline); resources: 2 not"));
    assert_true(
        shown.ends_with("\n\n- r0, web: Not safe: if alpha died now, no online node would "
                        "have current data. Start lockstepd on beta, or switch that node on.\n"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_says_where_the_service_runs_and_who_would_take_over),
        cmocka_unit_test(a_service_that_is_down_comes_first),
        cmocka_unit_test(the_loss_of_each_node_must_leave_a_majority),
        cmocka_unit_test(what_keeps_the_standby_from_taking_over_is_named),
        cmocka_unit_test(a_fault_of_another_resource_does_not_count),
        cmocka_unit_test(under_pacemaker_only_its_scheduler_can_promise_a_takeover),
        cmocka_unit_test(the_engines_must_keep_their_quorum_without_any_host),
        cmocka_unit_test(a_resource_is_no_safer_than_those_that_it_needs),
        cmocka_unit_test(an_unusable_distant_copy_is_a_warning),
        cmocka_unit_test(the_local_engine_can_overrule_the_cluster),
        cmocka_unit_test(without_an_answer_of_the_daemon_nothing_is_safe),
        cmocka_unit_test(a_reader_elsewhere_gets_the_name_of_the_node),
        cmocka_unit_test(the_overview_has_a_row_for_each_resource_and_each_problem_once),
        cmocka_unit_test(a_broken_device_fences_nobody),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

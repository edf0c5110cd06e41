// The engine of a mesh's Primary is replaced under its clients.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

void a_restart_fails_no_request_and_calls_no_handler(void**) {
    for (mesh_settings given : {hosts(3), hosts(2, 1), hosts(2)}) {
        given.each.resource.on_no_quorum = options::on_no_data::io_error;
        given.each.resource.quorum_minimum_redundancy = options::node_count{2};
        given.fencing = options::fencing::resource_and_stonith;
        mesh_story it(given);
        it.submit(0, 0, mesh_world::operation::write, 8, 8);
        assert_true(it.replace_engine(0));
        assert_true(it.nodes[0]->status().volumes[0].has_quorum);
        assert_true(it.write(0) == fate::done);
        assert_int_equal(it.errors() + it.called(0, "fence-peer") + it.called(0, "quorum-lost"), 0);
        it.all_equal();
    }
}

void a_new_engine_without_peers_loses_quorum(void**) {
    mesh_settings given;
    given.each.resource.on_no_quorum = options::on_no_data::io_error;
    mesh_story it(given);
    it.cut_off(0, true);
    assert_true(it.replace_engine(0));
    assert_true(it.write(0) == fate::failed);
    assert_int_equal(it.called(0, "quorum-lost"), 1);
}

void a_new_engine_waits_for_connections_that_take_a_long_ping_timeout(void**) {
    mesh_settings given;
    given.each.resource.on_no_quorum = options::on_no_data::io_error;
    given.each.net.ping_timeout_ds = 100;
    mesh_story it(given);
    it.cut_off(0, true);
    assert_true(it.replace_engine(0));
    it.events.after(replica::seconds(10), [&it] { it.cut_off(0, false); });
    assert_true(it.write(0) == fate::waits);
    it.run_for(replica::seconds(20));
    assert_int_equal(it.errors() + it.called(0, "quorum-lost") + it.nodes[0]->requests_open(), 0);
}

void a_new_engine_serves_nothing_after_another_node_was_promoted(void**) {
    mesh_story it;
    it.cut_off(0, true);
    it.calm_down();
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
    it.demote(1);
    assert_true(it.replace_engine(0));
    it.cut_off(0, false);
    assert_true(it.write(0) == fate::waits);
    assert_false(it.replace_engine(0));
    it.demote(0);
    it.adjust_all();
    it.all_equal();
}

void a_restart_during_a_change_of_the_replica_set_continues(void**) {
    for (unsigned step = 1; step < 16; ++step) {
        mesh_story it;
        it.nodes[0]->data_disk(0).faults.latency_max = replica::milliseconds(40);
        it.nodes[2]->crash(true);
        it.run_for(replica::milliseconds(20) * step);
        assert_true(it.replace_engine(0));
        assert_true(it.write(0) == fate::done);
        it.all_equal();
    }
}

void the_last_host_continues_alone(void**) {
    mesh_story it;
    for (const unsigned id : {2U, 1U}) {
        assert_done(it.disconnect(id, 0));
        it.kill(id);
    }
    assert_true(it.replace_engine(0));
    assert_true(it.write(0) == fate::done);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_fails_no_request_and_calls_no_handler),
        cmocka_unit_test(a_new_engine_without_peers_loses_quorum),
        cmocka_unit_test(a_new_engine_waits_for_connections_that_take_a_long_ping_timeout),
        cmocka_unit_test(a_new_engine_serves_nothing_after_another_node_was_promoted),
        cmocka_unit_test(a_restart_during_a_change_of_the_replica_set_continues),
        cmocka_unit_test(the_last_host_continues_alone),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Two nodes under protocol C, and a distant one under A or B.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

mesh_settings with_distant_node(options::protocol protocol = options::protocol::a) {
    mesh_settings made;
    made.distant_protocol = protocol;
    made.each.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    return made;
}

// Before any timeout.
bool writes_and_flushes_at_once(mesh_story& it) {
    it.submit(0, 0, mesh_world::operation::write, 0, 8, true);
    it.run_for(replica::milliseconds(50));
    it.submit(0, 0, mesh_world::operation::flush, 0, 0);
    it.run_for(replica::milliseconds(50));
    return it.nodes[0]->requests_open() == 0;
}

void a_write_waits_for_what_the_protocol_of_each_connection_wants(void**) {
    for (const auto protocol : {options::protocol::a, options::protocol::b, options::protocol::c}) {
        for (const unsigned slow : {1U, 2U}) {
            mesh_story with_slow_link(with_distant_node(protocol));
            with_slow_link.between(0, slow).faults.cut = true;
            assert_int_equal(writes_and_flushes_at_once(with_slow_link),
                             slow == 2 && protocol == options::protocol::a);
            mesh_story with_slow_disk(with_distant_node(protocol));
            with_slow_disk.nodes[slow]->data_disk(0).faults.hung = true;
            assert_int_equal(writes_and_flushes_at_once(with_slow_disk),
                             slow == 2 && protocol != options::protocol::c);
        }
    }
}

void a_disk_that_was_waited_for_counts_more_even_if_it_has_crashed(void**) {
    for (unsigned round = 0; round < 16; ++round) {
        mesh_story it(with_distant_node());
        assert_true(it.write(0, round) == fate::done);
        it.run_for(replica::milliseconds(round * std::uint64_t{700})); // for other random numbers
        it.between(0, 2).faults.cut = true;
        assert_true(writes_and_flushes_at_once(it));
        for (unsigned id = 0; id < 2 + round % 2; ++id) {
            it.nodes[id]->crash(true);
        }
        it.adjust(1);
        it.adjust(2);
        it.all_equal();
    }
}

void change_protocol(mesh_story& it, unsigned on, unsigned towards, options::protocol protocol) {
    options::net_options net = it.nodes[on]->settings().net;
    net.protocol = protocol;
    assert_done(it.peer(on, towards).change_net_options(net));
}

void either_node_changes_the_protocol_of_a_live_connection(void**) {
    for (const unsigned on : {0U, 2U}) {
        mesh_story it(with_distant_node(options::protocol::c));
        for (const auto protocol : {options::protocol::a, options::protocol::c}) {
            change_protocol(it, on, 2 - on, protocol);
            assert_true(it.write(0) == fate::done);
            it.run_for(replica::milliseconds(100));
            assert_true(it.peer(0, 2).state_of(0).connection == state::connection::connected);
            it.nodes[2]->data_disk(0).faults.hung = true;
            assert_int_equal(writes_and_flushes_at_once(it), protocol == options::protocol::a);
            it.nodes[2]->data_disk(0).unhang();
            it.all_equal();
        }
    }
}

// The peer would take its disk for one that has every completed write.
void the_primary_waits_for_a_peer_that_has_not_stored_the_change(void**) {
    mesh_story it(with_distant_node(options::protocol::c));
    it.between(0, 2).faults.cut = true;
    change_protocol(it, 0, 2, options::protocol::a);
    assert_false(writes_and_flushes_at_once(it));
}

void a_primary_that_loses_its_disk_does_not_go_on_with_less_than_it_has_acknowledged(void**) {
    mesh_settings given = with_distant_node();
    given.each.resource.quorum = options::node_count::off;
    mesh_story it(given);
    it.kill(1);
    it.between(0, 2).faults.cut = true;
    assert_true(writes_and_flushes_at_once(it));
    it.nodes[0]->data_disk(0).faults.dead = true;
    assert_true(it.write(0, 1) == fate::waits);
    it.between(0, 2).faults.cut = false;
    assert_true(it.write(0, 2) == fate::waits);
    it.nodes[0]->data_disk(0).faults.dead = false;
    it.adjust(0);
    assert_true(it.write(0, 3) == fate::done);
    it.all_equal();
}

void no_read_goes_to_the_distant_node(void**) {
    mesh_settings given = with_distant_node();
    given.each.disk.read_balancing = options::read_balancing::prefer_remote;
    mesh_story it(given);
    it.kill(1);
    it.submit(0, 0, mesh_world::operation::read, 0, 8); // renews the read lease
    it.run_for(replica::milliseconds(50));
    it.between(0, 2).faults.cut = true;
    it.submit(0, 0, mesh_world::operation::read, 0, 8);
    assert_true(writes_and_flushes_at_once(it));
}

void a_distant_disk_that_fails_a_completed_write_still_trails(void**) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        mesh_settings given = with_distant_node();
        given.disks = 2;
        given.each.external_metadata = true;
        mesh_story it(given, {}, seed);
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.all_equal();
        assert_true(it.write(0) == fate::done);
        disk& distant = it.nodes[1]->data_disk(0);
        distant.faults.hung = true;
        assert_true(writes_and_flushes_at_once(it));
        assert_done(it.await([&](const auto& done) { it.engine(0).detach(0, true, done); }));
        it.run_for(replica::milliseconds(50));
        distant.faults = {.write_error_permille = 1000};
        distant.unhang();
        it.calm_down();
        distant.faults = {};
        it.demote(0);
        it.adjust_all();
        it.all_equal();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_for_what_the_protocol_of_each_connection_wants),
        cmocka_unit_test(a_disk_that_was_waited_for_counts_more_even_if_it_has_crashed),
        cmocka_unit_test(
            a_primary_that_loses_its_disk_does_not_go_on_with_less_than_it_has_acknowledged),
        cmocka_unit_test(either_node_changes_the_protocol_of_a_live_connection),
        cmocka_unit_test(the_primary_waits_for_a_peer_that_has_not_stored_the_change),
        cmocka_unit_test(no_read_goes_to_the_distant_node),
        cmocka_unit_test(a_distant_disk_that_fails_a_completed_write_still_trails),
    };
    return cmocka_run_group_tests_name("simulation_mesh_protocols", tests, nullptr, nullptr);
}

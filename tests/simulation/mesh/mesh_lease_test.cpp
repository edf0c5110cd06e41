// A replaced Primary of a mesh returns no stale data. The world checks every read.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

mesh_settings slow_to_notice(mesh_settings given) {
    given.each.net.ping_int_s = 10;
    return given;
}

void read_for(mesh_story& it, unsigned id, instant time) {
    for (const instant end = it.events.now() + time;
         it.events.now() < end && it.failure().empty();) {
        if (it.nodes[id]->requests_open() < 8) {
            it.submit(id, 0, mesh_world::operation::read, 0, 8);
        }
        it.run_for(replica::milliseconds(5));
    }
}

void take_over_beside_reader(mesh_story& it, unsigned old, unsigned next) {
    bool is_promoted = false;
    it.engine(next).primary(false, [&](const replica::outcome& end) { is_promoted = end.ok; });
    for (unsigned turn = 0; turn < 1000 && !is_promoted; ++turn) {
        read_for(it, old, replica::milliseconds(5));
    }
    assert_true(is_promoted);
    it.submit(next, 0, mesh_world::operation::write, 0, 8, true);
    read_for(it, old, replica::seconds(2));
    assert_string_equal(it.failure().c_str(), "");
    assert_int_equal(it.nodes[next]->requests_open(), 0);
    assert_int_not_equal(it.nodes[old]->requests_open(), 0);
}

void drop(mesh_story& it, unsigned id, unsigned other) {
    it.between(id, other).faults.cut = true;
    assert_done(it.await([&](const auto& done) { it.peer(id, other).disconnect(true, done); }));
}

void an_isolated_primary_stops_reading_before_its_successor_writes(void**) {
    for (const mesh_settings& given : {hosts(3), hosts(2, 1), mixed()}) {
        mesh_story it(slow_to_notice(given));
        read_for(it, 0, replica::milliseconds(20));
        drop(it, 1, 0);
        drop(it, 2, 0);
        take_over_beside_reader(it, 0, 1);
    }
}

void a_restarted_node_honours_the_lease_that_it_granted(void**) {
    mesh_settings given = slow_to_notice(hosts(3));
    given.each.read_lease_ms = 3000;
    mesh_story it(given);
    read_for(it, 0, replica::milliseconds(20));
    it.cut_off(0, true);
    for (const unsigned id : {1U, 2U}) {
        it.nodes[id]->crash(false);
        it.adjust(id);
    }
    it.run_for(replica::seconds(1));
    take_over_beside_reader(it, 0, 1);
}

void a_diskless_primary_does_not_read_from_a_minority(void**) {
    mesh_story it(slow_to_notice(hosts(3, 1)));
    it.demote(0);
    assert_done(it.promote(3));
    it.calm_down();
    for (const unsigned id : {1U, 2U}) {
        drop(it, id, 0);
        drop(it, id, 3);
    }
    take_over_beside_reader(it, 3, 1);
}

void one_silent_peer_does_not_delay_reads(void**) {
    mesh_story it(slow_to_notice(hosts(3)));
    it.cut_off(2, true);
    read_for(it, 0, replica::seconds(2));
    assert_int_equal(it.link(0, 2), state::connection::connected);
    assert_in_range(it.completed(), 398, 400);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_isolated_primary_stops_reading_before_its_successor_writes),
        cmocka_unit_test(a_restarted_node_honours_the_lease_that_it_granted),
        cmocka_unit_test(a_diskless_primary_does_not_read_from_a_minority),
        cmocka_unit_test(one_silent_peer_does_not_delay_reads),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

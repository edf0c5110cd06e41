// Changes of role while a disk hangs, without a daemon that detaches it.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::seconds;

namespace {

mesh_settings with_default_timeouts(mesh_settings given) {
    given.each.net.timeout_ds = options::net_options{}.timeout_ds;
    given.each.net.ko_count = options::net_options{}.ko_count;
    return given;
}

struct hung_story : mesh_story {
    explicit hung_story(const mesh_settings& given) : mesh_story(with_default_timeouts(given)) {
        assert_true(write(0) == fate::done);
    }

    void hang(unsigned id) { nodes[id]->data_disk(0).faults.hung = true; }

    // Until the hung disk has been dropped, and all requests have succeeded without it.
    void outlast(operation op, unsigned count) {
        for (unsigned index = 0; index < count; ++index) {
            submit(0, 0, op, op == operation::flush ? 0 : index * 8,
                   op == operation::flush ? 0 : 8);
        }
        assert_true(run_until([this] { return nodes[0]->requests_open() == 0; }, seconds(60)));
        assert_int_equal(errors(), 0);
    }

    void move(unsigned from, unsigned to, instant limit) {
        const instant start = events.now();
        demote(from);
        assert_done(promote(to));
        submit(to, 0, operation::write, 0, 8, true);
        assert_true(run_until([&] { return nodes[to]->requests_open() == 0; }, limit));
        assert_in_range(events.now() - start, 0, limit);
        assert_int_equal(errors(), 0);
    }

    void recover(unsigned id) {
        nodes[id]->data_disk(0).unhang();
        calm_down();
        adjust(id);
        calm_down();
        all_equal();
    }
};

void the_role_moves_after_the_primary_has_dropped_a_hung_secondary(void**) {
    for (const mesh_settings& given : {hosts(3), hosts(3, 0, options::node_count::off), hosts(4)}) {
        for (const unsigned writes : {1U, 64U}) {
            hung_story it(given);
            it.hang(2);
            it.outlast(mesh_world::operation::write, writes);
            it.move(0, 1, seconds(7));
            it.move(1, 0, seconds(1));
            it.recover(2);
        }
    }
}

void a_secondary_is_readable_after_a_hung_one_was_dropped(void**) {
    mesh_settings given;
    given.each.resource.auto_promote = true;
    hung_story it(given);
    it.hang(2);
    it.outlast(mesh_world::operation::write, 1);
    it.demote(0);
    it.run_for(seconds(7));
    it.submit(1, 0, mesh_world::operation::read, 0, 8);
    it.calm_down();
    assert_int_equal(it.nodes[1]->requests_open() + it.errors(), 0);
}

// No write has shown the hang, so the disk gets the whole of timeout x ko-count.
void the_role_moves_past_a_disk_that_began_to_hang_while_idle(void**) {
    hung_story it(hosts(3));
    it.hang(2);
    it.move(0, 1, seconds(43));
    it.recover(2);
}

void the_role_moves_away_from_a_disk_that_cannot_store_the_demotion(void**) {
    hung_story it(hosts(3));
    it.hang(0);
    it.engine(0).secondary([](const replica::outcome&) {});
    it.run_for(seconds(1));
    assert_done(it.promote(1));
    assert_true(it.write(1) == fate::done);
    it.recover(0);
}

void a_slow_disk_keeps_its_connections_during_a_move(void**) {
    hung_story it(hosts(3));
    const auto drops = it.watch_log(1, "connection lost");
    it.hang(2);
    it.events.after(seconds(20), [&it] { it.nodes[2]->data_disk(0).unhang(); });
    it.move(0, 1, seconds(21));
    assert_int_equal(*drops, 0);
    it.all_equal();
}

void a_primary_gives_up_its_role_after_disk_timeout(void**) {
    using operation = mesh_world::operation;
    for (mesh_settings given : {hosts(2, 0, options::node_count::off), hosts(3)}) {
        for (const operation op : {operation::write, operation::read, operation::flush}) {
            given.each.disk.disk_timeout_ds = 20;
            hung_story it(given);
            it.hang(0);
            it.outlast(op, 4);
            assert_true(it.disk_of(0) == state::disk::diskless);
            it.move(0, 1, seconds(1));
            it.move(1, 0, seconds(1));
            it.recover(0);
        }
    }
}

void a_hung_secondary_stalls_the_primary_of_a_pair_only_once(void**) {
    for (const bool is_detached : {false, true}) {
        hung_story it(hosts(2, 0, options::node_count::off));
        it.hang(1);
        it.outlast(mesh_world::operation::write, 4);
        it.calm_down();
        it.move(0, 0, seconds(1));
        if (is_detached) {
            assert_done(it.await([&it](const auto& done) { it.engine(1).detach(0, true, done); }));
        } else {
            it.nodes[1]->data_disk(0).unhang();
        }
        it.calm_down();
        assert_true(it.link(0, 1) == state::connection::connected);
        it.recover(1);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_role_moves_after_the_primary_has_dropped_a_hung_secondary),
        cmocka_unit_test(a_secondary_is_readable_after_a_hung_one_was_dropped),
        cmocka_unit_test(the_role_moves_past_a_disk_that_began_to_hang_while_idle),
        cmocka_unit_test(the_role_moves_away_from_a_disk_that_cannot_store_the_demotion),
        cmocka_unit_test(a_slow_disk_keeps_its_connections_during_a_move),
        cmocka_unit_test(a_primary_gives_up_its_role_after_disk_timeout),
        cmocka_unit_test(a_hung_secondary_stalls_the_primary_of_a_pair_only_once),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

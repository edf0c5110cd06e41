// allow-two-primaries in a mesh. The world checks every read.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

using operation = mesh_world::operation;

mesh_settings shared(mesh_settings given) {
    given.each.net.allow_two_primaries = true;
    return given;
}

void load(mesh_story& it, unsigned id) {
    for (std::uint64_t block = 0; block < 3; ++block) {
        it.submit(id, 0, operation::write, (block + id) * 8, 8);
        it.submit(id, 0, operation::read, 0, 64);
    }
}

void serves(mesh_story& it, unsigned id) {
    it.calm_down();
    load(it, id);
    it.calm_down();
    assert_int_equal(it.nodes[id]->requests_open(), 0);
    assert_int_equal(it.errors(), 0);
}

// Node 2 is promoted beside node 0, both write, and node 0 is demoted. False: that has ended before
// the fault.
bool migrate_with_fault(const mesh_settings& given, unsigned moment, unsigned victim, bool dies) {
    mesh_story it(given);
    unsigned stage = 0;
    const auto next_stage = [&stage](const replica::outcome&) { ++stage; };
    it.engine(2).primary(false, next_stage);
    it.run_until(
        [&] {
            if (stage == 1) {
                ++stage;
                load(it, 0);
                load(it, 2);
            } else if (stage == 2 && it.nodes[0]->requests_open() == 0) {
                ++stage;
                load(it, 2);
                it.engine(0).secondary(next_stage);
            }
            return moment-- == 0;
        },
        replica::seconds(10));
    const bool has_ended = stage == 4 && it.nodes[2]->requests_open() == 0;
    dies ? it.nodes[victim]->crash(false) : it.cut_off(victim, true);
    it.calm_down();
    const unsigned survivor = 2 - victim;
    if (stage < 2 || survivor == 0) {
        assert_done(it.promote(survivor));
    }
    serves(it, survivor);
    return !has_ended;
}

void the_other_primary_survives_a_loss_at_each_moment_of_a_migration(void**) {
    for (const mesh_settings& given : {shared(hosts(3)), shared(hosts(2, 1))}) {
        unsigned moment = 0;
        for (bool goes_on = true; goes_on; ++moment) {
            for (const unsigned victim : {0U, 2U}) {
                for (const bool dies : {true, false}) {
                    goes_on = migrate_with_fault(given, moment, victim, dies);
                }
            }
        }
        assert_in_range(moment, 100, 5000);
    }
}

void the_option_is_switched_online_but_not_under_two_primaries(void**) {
    mesh_story it;
    const auto allow = [&it](bool is_on) {
        options::net_options net = it.settings.each.net;
        net.allow_two_primaries = is_on;
        return it.peer(1, 0).change_net_options(net);
    };
    assert_true(says(it.promote(1), "Multiple primaries"));
    assert_done(allow(true));
    assert_done(it.promote(1));
    serves(it, 1);
    assert_int_equal(it.peer(2, 1).state_of(0).peer_role, state::role::primary);
    assert_true(says(it.promote(2), "Multiple primaries"));
    assert_int_equal(allow(false).code, 164);
    assert_false(it.disconnect(0, 1).ok);
    assert_false(it.disconnect(1, 0).ok);
    it.demote(0);
    assert_done(allow(false));
    serves(it, 1);
    it.all_equal();
}

void a_primary_without_its_leader_follows_on_no_quorum(void**) {
    for (const auto policy : {options::on_no_data::suspend_io, options::on_no_data::io_error}) {
        mesh_settings given = shared(hosts(3));
        given.each.resource.on_no_quorum = policy;
        mesh_story it(given);
        assert_done(it.promote(1));
        it.between(0, 1).faults.cut = true;
        assert_true(it.write(1) ==
                    (policy == options::on_no_data::io_error ? fate::failed : fate::waits));
        assert_false(it.nodes[1]->status().volumes[0].has_quorum);
        assert_true(it.write(0) == fate::done);
        it.between(0, 1).faults.cut = false;
        it.calm_down();
        assert_true(it.write(1) == fate::done);
        it.all_equal();
    }
}

void a_primary_does_not_continue_on_a_disk_that_lacks_its_writes(void**) {
    mesh_story it(shared(hosts(3, 0, options::node_count::off)));
    assert_done(it.detach(2));
    assert_done(it.promote(2));
    it.kill(1);
    assert_true(it.write(2) == fate::done);
    it.kill(0);
    it.adjust(1);
    it.calm_down();
    assert_true(it.write(2) == fate::failed);
}

void the_survivor_fences_the_lost_leader_first(void**) {
    mesh_settings given = shared(hosts(3, 0, options::node_count::off));
    given.fencing = options::fencing::resource_and_stonith;
    mesh_story it(given);
    it.nodes[1]->helper_answers["fence-peer"] = {7, replica::seconds(12)};
    assert_done(it.promote(1));
    it.kill(0);
    assert_true(it.write(1) == fate::waits);
    serves(it, 1);
}

void a_second_primary_says_that_it_waits_for_the_first(void**) {
    mesh_story it(shared(hosts(3)));
    const auto reason = [&it] { return it.nodes[2]->status().volumes[0].waiting_for; };
    assert_done(it.promote(2));
    assert_done(it.await([&](const auto& done) { it.engine(0).suspend_io(done); }));
    load(it, 2);
    assert_string_equal(reason().c_str(), "");
    it.calm_down();
    assert_true(reason().starts_with("waiting for the other Primary"));
    assert_done(it.await([&](const auto& done) { it.engine(0).resume_io(done); }));
    serves(it, 2);
    assert_string_equal(reason().c_str(), "");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_other_primary_survives_a_loss_at_each_moment_of_a_migration),
        cmocka_unit_test(the_option_is_switched_online_but_not_under_two_primaries),
        cmocka_unit_test(a_primary_without_its_leader_follows_on_no_quorum),
        cmocka_unit_test(a_primary_does_not_continue_on_a_disk_that_lacks_its_writes),
        cmocka_unit_test(the_survivor_fences_the_lost_leader_first),
        cmocka_unit_test(a_second_primary_says_that_it_waits_for_the_first),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

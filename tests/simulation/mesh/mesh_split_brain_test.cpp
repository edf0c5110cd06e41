// The after-sb policies of a mesh without a quorum.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

mesh_settings with_policies() {
    mesh_settings made;
    made.each.resource.quorum = options::node_count::off;
    made.each.net.after_sb_0pri = options::after_split_brain::discard_zero_changes;
    made.each.net.after_sb_1pri = options::after_split_brain::discard_secondary;
    return made;
}

// Node 0 is Primary alone, node 1 with node 2.
void split(mesh_story& it) {
    it.cut_off(0, true);
    it.calm_down();
    assert_true(it.promote(1).ok);
    it.calm_down();
}

void the_side_without_changes_gives_way(void**) {
    for (const unsigned writer : {0U, 1U, 2U}) {
        mesh_story it(with_policies());
        split(it);
        assert_true(writer == 2 || it.write(writer) == fate::done); // or nobody
        it.demote(0);
        it.demote(1);
        it.cut_off(0, false);
        it.all_equal();
    }
}

void the_side_without_a_primary_gives_way(void**) {
    for (const unsigned loser : {0U, 1U}) {
        mesh_story it(with_policies());
        split(it);
        assert_true(it.write(loser) == fate::done);
        assert_true(it.write(1 - loser) == fate::done);
        it.demote(loser);
        it.cut_off(0, false);
        it.all_equal();
        assert_int_equal(it.nodes[loser]->helpers_called["initial-split-brain"], 1);
    }
}

void changes_on_both_sides_stay_with_two_primaries_and_with_none(void**) {
    for (const bool are_demoted : {false, true}) {
        mesh_story it(with_policies());
        split(it);
        for (const unsigned id : {0U, 1U}) {
            assert_true(it.write(id, id) == fate::done);
            if (are_demoted) {
                it.demote(id);
            }
        }
        it.cut_off(0, false);
        it.calm_down();
        for (const unsigned other : {1U, 2U}) {
            assert_true(it.peer(0, other).state_of(0).connection == state::connection::standalone);
            assert_true(it.nodes[other]->state().disk == state::disk::up_to_date);
        }
        assert_true(it.nodes[0]->helpers_called.contains("split-brain"));
        assert_int_equal(it.received_kib(0), 0);
    }
}

void discard_my_data_is_for_one_split_brain_only(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    for (unsigned round = 0; round < 2; ++round) {
        split(it);
        assert_true(it.write(0) == fate::done);
        assert_true(it.write(1) == fate::done);
        it.demote(0);
        const unsigned before = it.called(0, "initial-split-brain");
        it.cut_off(0, false);
        it.calm_down();
        assert_int_equal(it.parted(0, 1), replica::parting::split_brain);
        assert_true(it.called(0, "initial-split-brain") > before);
        assert_done(it.connect(0, 1, true));
        assert_done(it.connect(0, 2, true));
        it.adjust_all();
        it.all_equal();
        it.demote(1);
        assert_done(it.promote(0));
        it.calm_down();
    }
}

void in_a_mixed_mesh_the_lower_node_id_tells_of_one_that_is_solved(void**) {
    for (const unsigned loser : {0U, 1U}) {
        mesh_settings given = with_policies();
        given.is_mixed = true;
        mesh_story it(given);
        split(it);
        assert_true(it.write(loser) == fate::done);
        assert_true(it.write(1 - loser) == fate::done);
        it.demote(loser);
        it.cut_off(0, false);
        it.all_equal();
        assert_int_equal(it.called(0, "initial-split-brain"), loser == 0 ? 1 : 2);
    }
}

void a_promotion_takes_discard_my_data_back(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    split(it);
    assert_true(it.write(1) == fate::done);
    it.demote(0);
    for (const unsigned other : {1U, 2U}) {
        assert_done(it.disconnect(0, other));
        assert_done(it.connect(0, other, true));
    }
    assert_done(it.promote(0));
    assert_true(it.write(0, 1) == fate::done);
    it.demote(0);
    it.cut_off(0, false);
    it.calm_down();
    assert_int_equal(it.parted(0, 1), replica::parting::split_brain);
    assert_int_equal(it.received_kib(0), 0);
}

void discard_my_data_that_was_not_needed_is_forgotten(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    it.demote(0);
    for (const unsigned other : {0U, 1U}) {
        assert_done(it.disconnect(2, other));
        assert_done(it.connect(2, other, true));
    }
    it.adjust_all();
    it.all_equal();
    it.cut_off(0, true);
    it.run_for(replica::seconds(15));
    for (const unsigned id : {0U, 1U}) {
        assert_done(it.promote(id));
        assert_true(it.write(id, id) == fate::done);
        it.demote(id);
    }
    it.kill(1);
    const auto before = it.received_kib(2);
    it.cut_off(0, false);
    it.calm_down();
    assert_int_equal(it.parted(2, 0), replica::parting::split_brain);
    assert_int_equal(it.received_kib(2), before);
}

void two_nodes_that_discard_the_same_data_have_no_split_brain(void**) {
    for (const bool follows : {true, false}) {
        mesh_story it(hosts(3, 0, options::node_count::off));
        split(it);
        assert_true(it.write(1) == fate::done);
        assert_true(it.write(0) == fate::done);
        it.demote(1);
        for (const auto& [id, other] : {std::pair{1U, 0U}, {1U, 2U}, {2U, 1U}, {2U, 0U}}) {
            assert_done(it.disconnect(id, other));
        }
        assert_done(it.connect(1, 2, true));
        assert_done(it.connect(2, 1, true));
        it.cut_off(0, false);
        it.calm_down();
        assert_done(it.connect(1, 0, true));
        assert_true(it.run_until([&it] { return it.called(1, "after-resync-target") != 0; }));
        it.run_for(replica::seconds(1));
        if (follows) {
            assert_done(it.connect(2, 0, true));
            assert_true(it.run_until([&it] { return it.is_in_sync(); }));
            it.all_equal();
            assert_int_equal(it.called(1, "split-brain") + it.called(2, "split-brain"), 0);
        } else {
            assert_true(
                it.run_until([&it] { return it.parted(1, 2) == replica::parting::split_brain; }));
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        in_both_languages(the_side_without_changes_gives_way),
        cmocka_unit_test(the_side_without_a_primary_gives_way),
        in_both_languages(changes_on_both_sides_stay_with_two_primaries_and_with_none),
        in_both_languages(discard_my_data_is_for_one_split_brain_only),
        cmocka_unit_test(in_a_mixed_mesh_the_lower_node_id_tells_of_one_that_is_solved),
        cmocka_unit_test(two_nodes_that_discard_the_same_data_have_no_split_brain),
        in_both_languages(a_promotion_takes_discard_my_data_back),
        in_both_languages(discard_my_data_that_was_not_needed_is_forgotten),
    };
    return cmocka_run_group_tests_name("simulation_mesh_split_brain", tests, nullptr, nullptr);
}

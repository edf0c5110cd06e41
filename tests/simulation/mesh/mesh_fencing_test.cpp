// The handlers fence-peer and unfence-peer with several peers.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

mesh_settings fenced(options::fencing policy = options::fencing::resource_and_stonith,
                     options::node_count quorum = options::node_count::off) {
    mesh_settings made;
    made.fencing = policy;
    made.each.resource.quorum = quorum;
    return made;
}

// Since the last time, each with the mask of the nodes that are up to date.
std::string calls(mesh_story& it, unsigned id) {
    std::string all;
    for (const auto& each : std::exchange(it.nodes[id]->helper_calls, {})) {
        if (each.name.ends_with("fence-peer")) {
            all += each.name + " " + std::to_string(each.up_to_date_nodes.value()) + ";";
        }
    }
    return all;
}

void answers(mesh_story& it, unsigned id, int exit_code, std::uint64_t after_s = 0) {
    it.nodes[id]->helper_answers["fence-peer"] = {exit_code, replica::seconds(after_s)};
    calls(it, id);
}

void a_write_waits_for_the_answer_and_the_peer_is_unfenced_when_it_has_all(void**) {
    mesh_story it(fenced());
    answers(it, 0, 7, 12);
    it.kill(1);
    assert_true(it.write(0) == fate::waits);
    assert_true(it.nodes[0]->status().suspended_fencing);
    assert_true(it.write(0) == fate::done);
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 5;");
    it.adjust(1);
    it.all_equal();
    assert_string_equal(calls(it, 0).c_str(), "unfence-peer 7;");
    assert_string_equal(calls(it, 2).c_str(), "");
}

void beside_drbd_9_a_demotion_waits_for_unfence_peer(void**) {
    mesh_settings given = fenced();
    given.is_mixed = true;
    mesh_story it(given);
    answers(it, 0, 7);
    it.kill(1);
    it.nodes[0]->helper_answers["unfence-peer"] = {0, replica::seconds(20)};
    it.adjust(1);
    it.calm_down();
    it.engine(0).secondary([](const auto&) {});
    it.calm_down();
    assert_true(it.peer(2, 0).state_of(0).peer_role == state::role::primary);
    it.run_for(replica::seconds(20));
    assert_true(it.promote(2).ok);
}

void each_exit_code_has_its_meaning(void**) {
    for (const int code : {0, 1, 3, 4, 5, 6, 7, 124}) {
        mesh_story it(fenced());
        answers(it, 0, code);
        it.kill(2);
        const bool consents = code == 3 || code == 4 || code == 5 || code == 7;
        assert_true(it.write(0) == (consents ? fate::done : fate::waits));
        const std::string made = calls(it, 0);
        assert_true(consents || code == 6 ? made == "fence-peer 3;"
                                          : made.starts_with("fence-peer 3;fence-peer 3;"));
        it.adjust(2);
        assert_true(it.write(0) == fate::done);
        it.all_equal();
    }
}

void a_broken_handler_is_called_again_until_it_answers(void**) {
    mesh_story it(fenced());
    answers(it, 0, 10);
    it.kill(2);
    assert_true(it.write(0) == fate::waits);
    it.run_for(replica::seconds(60));
    answers(it, 0, 4);
    assert_true(it.write(0) == fate::done);
    it.run_for(replica::seconds(60));
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 3;");
}

void resource_only_asks_and_does_not_wait(void**) {
    mesh_story it(fenced(options::fencing::resource_only));
    answers(it, 0, 4, 100);
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 3;");
}

void resume_io_and_force_overrule_the_handler(void**) {
    mesh_story it(fenced());
    it.kill(2);
    assert_true(it.write(0) == fate::waits);
    assert_true(it.await([&](const auto& done) { it.engine(0).resume_io(done); }).ok);
    assert_true(it.write(0) == fate::done);
    it.kill(0);
    assert_int_equal(it.promote(1).code, static_cast<int>(state::verdict::primary_needs_peer));
    assert_true(it.promote(1, true).ok);
    assert_true(it.write(1) == fate::done);
}

void a_primary_that_was_refused_gives_way_without_a_split_brain(void**) {
    mesh_story it(fenced());
    answers(it, 1, 4);
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    assert_true(it.promote(1).ok);
    assert_true(calls(it, 1).starts_with("fence-peer 6;"));
    assert_true(it.write(1) == fate::done);
    it.demote(0);
    it.cut_off(0, false);
    it.all_equal();
}

void unreachable_is_no_consent_for_a_disk_that_was_just_attached(void**) {
    mesh_story it(fenced());
    for (auto& each : it.nodes) {
        each->crash(true);
    }
    it.adjust(2);
    answers(it, 2, 5);
    assert_false(it.promote(2).ok);
    answers(it, 2, 7);
    assert_true(it.promote(2).ok);
    assert_string_equal(calls(it, 2).c_str(), "fence-peer 4;fence-peer 4;");
}

void an_answer_is_void_when_the_peer_was_back_meanwhile(void**) {
    mesh_story it(fenced());
    answers(it, 0, 7, 17);
    it.kill(2);
    it.adjust(2);
    it.all_equal();
    answers(it, 0, 6);
    it.kill(2);
    assert_true(it.write(0) == fate::waits);
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 3;");
}

void who_leaves_in_peace_is_outdated_and_not_fenced(void**) {
    mesh_story it(fenced());
    calls(it, 0);
    for (const unsigned other : {1U, 0U}) {
        assert_true(
            it.await([&](const auto& done) { it.peer(2, other).disconnect(false, done); }).ok);
    }
    assert_true(it.write(0) == fate::done);
    assert_string_equal(calls(it, 0).c_str(), "");
    assert_true(it.nodes[2]->state().disk == state::disk::outdated);
}

void a_primary_without_quorum_fences_nobody(void**) {
    mesh_story it(fenced(options::fencing::resource_and_stonith, options::node_count::majority));
    answers(it, 0, 7);
    it.cut_off(0, true);
    assert_true(it.write(0) == fate::waits);
    assert_string_equal(calls(it, 0).c_str(), "");
}

void a_write_that_was_under_way_waits_also_with_a_quorum(void**) {
    mesh_story it(fenced(options::fencing::resource_and_stonith, options::node_count::majority));
    it.cut_off(2, true);
    assert_true(it.write(0) == fate::waits);
}

void who_has_left_in_order_is_fenced_when_another_node_is_lost(void**) {
    mesh_story it(fenced());
    answers(it, 0, 7);
    assert_true(it.await([&](const auto& done) { it.peer(2, 0).disconnect(false, done); }).ok);
    assert_true(it.write(0) == fate::done);
    assert_string_equal(calls(it, 0).c_str(), "");
    it.between(0, 1).faults.cut = true;
    assert_true(it.write(0) == fate::done);
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 1;fence-peer 1;");
}

void the_handler_is_told_which_peer_is_meant_and_why(void**) {
    mesh_story it(fenced());
    answers(it, 0, 7);
    it.kill(2);
    assert_int_equal(it.nodes[0]->helper_calls.size(), 1);
    assert_true(it.nodes[0]->helper_calls[0].peer == it.engine(0).find_peer(2));
    assert_true(it.nodes[0]->helper_calls[0].reason == "peer-lost");
}

void a_candidate_calls_a_slow_handler_once(void**) {
    mesh_story it(fenced());
    answers(it, 1, 7, 40);
    it.kill(0);
    it.engine(1).primary(false, [](const auto&) {});
    it.calm_down();
    assert_done(it.promote(1));
    assert_int_equal(it.called(1, "fence-peer"), 1);
}

void a_refusal_is_asked_about_again_when_another_disk_is_good(void**) {
    mesh_story it(fenced(options::fencing::resource_only));
    answers(it, 0, 6);
    it.kill(1);
    it.kill(2);
    answers(it, 0, 4);
    it.adjust(1);
    it.all_equal();
    assert_string_equal(calls(it, 0).c_str(), "fence-peer 3;unfence-peer 3;");
}

void a_primary_whose_own_disk_is_good_again_is_unfenced(void**) {
    mesh_story it(fenced());
    assert_done(it.detach(0));
    assert_true(it.write(0) == fate::done);
    calls(it, 0);
    it.adjust(0);
    it.all_equal();
    assert_string_equal(calls(it, 0).c_str(), "unfence-peer 7;unfence-peer 7;");
}

void a_primary_that_is_demoted_while_it_is_frozen_is_not_suspended(void**) {
    mesh_story it(fenced());
    it.kill(2);
    assert_true(it.nodes[0]->status().suspended);
    it.demote(0);
    assert_false(it.nodes[0]->status().suspended);
}

void a_peer_is_fenced_each_time_that_it_is_lost(void**) {
    mesh_story it(fenced());
    for (unsigned round = 0; round < 2; ++round) {
        answers(it, 0, 7);
        it.kill(2);
        assert_string_equal(calls(it, 0).c_str(), "fence-peer 3;");
        it.adjust(2);
        it.all_equal();
    }
}

void nobody_is_promoted_while_the_handler_of_another_node_runs(void**) {
    mesh_story it(fenced());
    answers(it, 0, 7, 100);
    answers(it, 1, 7);
    it.kill(2);
    it.demote(0);
    assert_false(it.promote(1).ok);
    it.run_for(replica::seconds(100));
    assert_done(it.promote(1));
}

void unreachable_is_no_consent_after_a_detach(void**) {
    mesh_story it(fenced());
    it.demote(0);
    it.cut_off(0, true);
    it.calm_down();
    assert_done(it.detach(0));
    it.adjust(0);
    answers(it, 0, 5);
    assert_false(it.promote(0).ok);
}

void a_node_is_not_unfenced_while_its_own_handler_could_still_fence_another(void**) {
    mesh_settings given;
    given.fencing = options::fencing::resource_only;
    mesh_story it(given);
    it.demote(0);
    it.nodes[0]->helper_answers["fence-peer"] = {4, replica::seconds(40)};
    it.nodes[1]->helper_answers["fence-peer"] = {4};
    it.between(0, 1).faults.cut = true;
    it.run_for(replica::seconds(15));
    it.engine(0).primary(false, [](const auto&) {});
    it.calm_down();
    assert_int_equal(it.called(0, "fence-peer"), 1);
    it.cut_off(0, true);
    it.run_for(replica::seconds(12));
    assert_done(it.promote(1));
    it.calm_down();
    const unsigned before = it.called(1, "unfence-peer");
    it.cut_off(0, false);
    it.run_for(replica::seconds(10));
    assert_int_equal(it.called(1, "unfence-peer"), before);
    it.run_for(replica::seconds(10));
    it.all_equal();
    assert_int_equal(it.called(1, "unfence-peer"), before + 1);
}

void in_drbd_9_mode_a_promotion_outlasts_its_handler(void**) {
    mesh_story it(fenced());
    it.engine(0).report_as_drbd_9();
    it.demote(0);
    it.kill(1);
    answers(it, 0, 1, 20);
    it.engine(0).primary(false, [](const auto&) {});
    it.calm_down();
    it.adjust_all();
    assert_false(it.is_primary(0));
    it.run_for(replica::seconds(15));
    assert_true(it.is_primary(0));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        in_both_languages(a_write_waits_for_the_answer_and_the_peer_is_unfenced_when_it_has_all),
        cmocka_unit_test(in_drbd_9_mode_a_promotion_outlasts_its_handler),
        cmocka_unit_test(beside_drbd_9_a_demotion_waits_for_unfence_peer),
        in_both_languages(each_exit_code_has_its_meaning),
        in_both_languages(a_broken_handler_is_called_again_until_it_answers),
        in_both_languages(resource_only_asks_and_does_not_wait),
        in_both_languages(resume_io_and_force_overrule_the_handler),
        in_both_languages(a_primary_that_was_refused_gives_way_without_a_split_brain),
        in_both_languages(unreachable_is_no_consent_for_a_disk_that_was_just_attached),
        in_both_languages(an_answer_is_void_when_the_peer_was_back_meanwhile),
        in_both_languages(who_leaves_in_peace_is_outdated_and_not_fenced),
        in_both_languages(a_primary_without_quorum_fences_nobody),
        in_both_languages(a_write_that_was_under_way_waits_also_with_a_quorum),
        in_both_languages(who_has_left_in_order_is_fenced_when_another_node_is_lost),
        in_both_languages(the_handler_is_told_which_peer_is_meant_and_why),
        in_both_languages(a_candidate_calls_a_slow_handler_once),
        in_both_languages(a_refusal_is_asked_about_again_when_another_disk_is_good),
        cmocka_unit_test(a_primary_whose_own_disk_is_good_again_is_unfenced),
        in_both_languages(a_primary_that_is_demoted_while_it_is_frozen_is_not_suspended),
        in_both_languages(a_peer_is_fenced_each_time_that_it_is_lost),
        in_both_languages(nobody_is_promoted_while_the_handler_of_another_node_runs),
        in_both_languages(unreachable_is_no_consent_after_a_detach),
        in_both_languages(a_node_is_not_unfenced_while_its_own_handler_could_still_fence_another),
    };
    return cmocka_run_group_tests_name("simulation_mesh_fencing", tests, nullptr, nullptr);
}

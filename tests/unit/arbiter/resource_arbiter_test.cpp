#include "daemon/arbiter/pair_arbiter.hpp"

#include <string>
#include <vector>

#include "unit/arbiter/lone_node.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;
using namespace lockstep::lone_node;
using reason = pair_arbiter::reason;
using enum fence_cause;

// --- a Primary has lost its peer ---

// `lockstep create` for a resource that is in use: two steps, and the service goes on.
void a_primary_lives_through_the_making_of_its_record(void**) {
    node here;
    here.kept.in_sync = {};
    here.engine([](engine_facts& its) {
        its = {};
        its.running = its.primary = its.up_to_date = its.connected = its.peer_up_to_date = true;
    });
    assert_true(here.commands.empty() && !here.proposed);
    assert_true(here.arbiter.waits_for() == reason::not_in_sync);
    here.kept = *changed(here.kept, found_set{self}, {self, here.present});
    here.arbiter.record_committed();
    assert_true(here.commands.empty());
    here.commit();
    assert_true(here.kept.primary == self);
}

void a_peer_that_outdates_its_disk_is_left_out_and_then_answered_for(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    assert_int_equal(here.asked.size(), 1);
    assert_true(here.asked[0].at == here.kept.at);
    assert_false(here.proposed.has_value());
    here.arbiter.told(third, outdate_answer{"data", here.kept.at});
    assert_false(here.proposed.has_value());
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    here.arbiter.judged(true);
    assert_true(here.answers.empty()); // it is proposed, not committed
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::outdated});
    assert_true(here.kept.in_sync == node_set{self});
}

// Its daemon has seen that its disk is outdated, and said so to the record first.
void a_peer_that_leaves_the_set_before_it_confirms_is_answered_for(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    const version question = here.asked[0].at;
    here.kept = *changed(here.kept, leave_set{peer}, {peer, here.present});
    here.open = false; // until a majority has it
    here.arbiter.told(peer, outdate_answer{"data", question});
    assert_true(here.answers.empty());
    here.open = true;
    here.arbiter.record_committed();
    assert_true(here.answers == answer_list{fence_answer::outdated});
}

void a_peer_whose_disk_has_failed_is_not_waited_for(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at, false});
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::unreachable});
}

void a_peer_in_the_group_that_does_not_confirm_counts_as_gone(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.wake_at(here.clock + outdate_limit);
    // Too late: it may mean an older question.
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::unreachable});
}

void a_peer_that_is_gone_is_fenced_first_where_there_is_a_device(void**) {
    for (const bool works : {true, false}) {
        node here(true);
        here.is_primary();
        here.loses_the_link();
        here.regroup({self, third});
        here.arbiter.fence_asked(1, link);
        assert_true(here.asked.empty());
        assert_true(here.fenced == std::vector<node_id>{peer});
        assert_false(here.proposed.has_value());
        here.arbiter.fenced(peer, works);
        here.commit();
        assert_true(here.answers ==
                    answer_list{works ? fence_answer::fenced : fence_answer::unreachable});
    }
}

void every_answer_follows_a_version_committed_after_the_question(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.present = {self, third};
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers.empty());
    assert_string_equal(here.commit().c_str(), "leave 2"); // who is out already
    assert_true(here.answers == answer_list{fence_answer::unreachable});
    here.arbiter.fence_asked(2, link);
    assert_int_equal(here.answers.size(), 1);
    here.commit();
    assert_int_equal(here.answers.size(), 2);
}

// The link was there for a moment only, and its loss is asked about before a word of either is
// read.
void old_news_of_a_peer_takes_it_back_into_the_set_no_more(void**) {
    for (const std::uint64_t link :
         {std::uint64_t{0}, std::uint64_t{5}}) { // 0: an in-kernel engine
        node here;
        here.is_primary();
        here.facts.link = link == 0 ? 0 : 4;
        here.loses_the_link();
        here.arbiter.fence_asked(1, fence_cause::link, {link});
        here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
        here.commit();
        assert_true(here.answers == answer_list{fence_answer::outdated});
        const instant asked = here.clock;
        here.clock += 20;
        here.facts.link = link;
        here.engine([](engine_facts& its) { its.connected = its.peer_up_to_date = true; });
        assert_false(here.proposed.has_value());
        if (link == 0) {
            here.wake_at(asked + outdate_limit);
        } else {
            here.engine([](engine_facts& its) { ++its.link; });
        }
        assert_string_equal(here.commit().c_str(), "join 2");
    }
}

void a_minority_answers_nothing_and_fences_nobody(void**) {
    node here(true);
    here.is_primary();
    here.loses_the_link();
    here.regroup({self}, false);
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers.empty() && here.fenced.empty() && !here.proposed);
    assert_true(here.arbiter.waits_for() == reason::no_majority);
    here.regroup({self, third});
    assert_true(here.fenced == std::vector<node_id>{peer});
    here.arbiter.fenced(peer, true);
    here.commit();
    assert_true(here.answers == answer_list{fence_answer::fenced});
}

void what_was_found_out_in_one_view_is_not_used_in_the_next(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_true(here.proposed.has_value());
    const version before = here.kept.at;
    here.regroup({self, peer});
    assert_true(here.answers.empty());
    assert_int_equal(here.asked.size(), 2);
    here.arbiter.told(peer, outdate_answer{"data", before});
    assert_false(here.proposed.has_value());
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    here.commit();
    assert_true(here.answers == answer_list{fence_answer::outdated});
}

void a_link_that_is_back_makes_the_question_void(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.engine([](engine_facts& its) { its.connected = its.peer_up_to_date = true; });
    assert_true(here.answers == answer_list{fence_answer::void_now});
    // Lost again: another question, and the peer is asked again.
    here.loses_the_link();
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_false(here.proposed.has_value());
    here.arbiter.fence_asked(2, link);
    assert_int_equal(here.asked.size(), 2);
}

void a_handler_that_is_faster_than_the_engine_is_answered_for_its_own_loss(void**) {
    node here;
    here.present = {self, third};
    here.is_primary();
    here.arbiter.fence_asked(1, link);
    assert_true(here.arbiter.waits_for() == reason::link);
    assert_false(here.proposed.has_value());
    here.loses_the_link();
    here.commit();
    assert_true(here.answers == answer_list{fence_answer::unreachable});
}

void a_handler_that_asks_when_the_link_is_long_back_is_not_waited_for(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.is_primary();
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers.empty()); // it may be of a loss that the engine has not told of yet
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.answers == answer_list{fence_answer::void_now});
}

void a_peer_whose_disk_has_failed_is_left_out_while_it_is_connected(void**) {
    node here;
    here.is_primary();
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.fence_asked(1, disk);
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::outdated});
}

void a_primary_that_the_record_is_without_is_demoted(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.regroup({self}, false);
    here.arbiter.fence_asked(1, link);
    here.kept.primary = peer; // the others went on
    here.kept.in_sync = {peer};
    here.regroup({self, peer, third});
    assert_true(here.answers == answer_list{fence_answer::self});
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
    here.arbiter.record_committed();
    assert_int_equal(here.commands.size(), 1);
    assert_false(here.proposed.has_value());
}

void a_void_proposal_is_made_again_upon_the_new_record(void**) {
    node here;
    here.present = {self, third};
    here.is_primary();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.proposed.reset();
    ++here.kept.at.counter; // another change came first
    here.arbiter.judged(false);
    assert_true(here.proposed.has_value());
    here.commit();
    assert_true(here.answers == answer_list{fence_answer::unreachable});
}

// --- the record follows the engine ---

void a_primary_that_is_none_any_more_resigns(void**) {
    node here;
    here.is_primary();
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.primary = false; });
    assert_string_equal(here.commit().c_str(), "resign");
}

void a_primary_that_the_record_does_not_know_claims(void**) {
    node here;
    here.is_primary();
    here.kept.primary.reset();
    here.arbiter.record_committed();
    assert_string_equal(here.commit().c_str(), "claim by hand");
}

void who_demotes_a_placed_primary_by_hand_puts_it_on_hold(void**) {
    resource_settings placed = {"data", self, peer, lease, outdate_limit, false};
    placed.automatic = true;
    const auto demote = [](engine_facts& its) { its.primary = false; };
    node here;
    here.is_primary();
    here.arbiter.configure(placed);
    here.engine(demote);
    assert_string_equal(here.commit().c_str(), "resign by hand");
    assert_true(here.kept.held);

    node placement;
    placement.is_primary();
    placement.arbiter.configure(placed);
    placement.arbiter.steps_down(true);
    placement.engine(demote);
    assert_string_equal(placement.commit().c_str(), "resign");

    node closed;
    closed.is_primary();
    closed.arbiter.configure(placed);
    closed.engine([](engine_facts& its) { its.is_auto_promoted = true; });
    closed.engine([](engine_facts& its) { its.primary = its.is_auto_promoted = false; });
    assert_string_equal(closed.commit().c_str(), "resign");

    node crashed;
    crashed.is_primary();
    crashed.arbiter.configure(placed);
    crashed.engine([](engine_facts& its) { its = {}; });
    assert_string_equal(crashed.commit().c_str(), "resign");
}

void a_primary_without_a_majority_is_given_up_only_when_asked_to(void**) {
    node here;
    here.is_primary();
    here.arbiter.abandon();
    assert_true(here.commands.empty()); // there is a majority
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    here.regroup({self}, false);
    assert_true(here.answers.empty());
    here.arbiter.abandon();
    here.arbiter.abandon();
    assert_true(here.answers == answer_list{fence_answer::void_now}); // its disk still counts
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

void a_peer_is_put_back_when_the_engine_says_that_it_has_everything(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    assert_string_equal(here.commit().c_str(), "join 2");
    assert_true(here.kept.in_sync == (node_set{self, peer}));
}

void a_peer_is_not_put_back_while_the_engine_asks_to_leave_it_out(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.arbiter.fence_asked(1, disk);
    here.engine([](engine_facts& its) { its.suspended = "fencing"; });
    assert_false(here.proposed.has_value());
    assert_int_equal(here.asked.size(), 1);
}

// The end of a resync has overtaken the question, and nothing is frozen for it.
void a_peer_that_has_everything_again_is_not_left_out(void**) {
    node here;
    here.is_primary();
    here.arbiter.fence_asked(1, disk);
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    assert_false(here.proposed.has_value());
    assert_int_equal(here.asked.size(), 0);
}

void who_lacks_something_himself_puts_nobody_back(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    assert_false(here.proposed.has_value());
}

void a_node_whose_disk_is_not_good_leaves(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    assert_string_equal(here.commit().c_str(), "leave 1");
    assert_true(here.kept.in_sync == node_set{peer});
}

void a_disk_is_outdated_for_the_primary_of_this_record_only(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.loses_the_link();
    here.arbiter.told(third, outdate_request{"data", here.kept.at});
    here.arbiter.told(peer, outdate_request{"data", {here.kept.at.view, 9}});
    assert_true(here.commands.empty());
    here.arbiter.told(peer, outdate_request{"data", here.kept.at});
    assert_true(here.commands == command_list{engine_command::outdate});
    assert_true(here.confirmed.empty());
    here.arbiter.outdated(true);
    assert_int_equal(here.confirmed.size(), 1);
    assert_true(here.confirmed[0].done);
    here.arbiter.told(peer, outdate_request{"data", here.kept.at});
    here.arbiter.outdated(false);
    assert_false(here.confirmed.at(1).done);
    here.kept.primary.reset();
    here.arbiter.told(peer, outdate_request{"data", here.kept.at});
    assert_int_equal(here.commands.size(), 2);
}

void a_disk_that_was_outdated_for_an_earlier_view_is_not_confirmed(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.loses_the_link();
    here.arbiter.told(peer, outdate_request{"data", here.kept.at});
    here.regroup({self, peer});
    here.arbiter.outdated(true);
    assert_true(here.confirmed.empty());
}

void a_primary_that_lost_its_disk_gives_way_when_it_loses_the_peer(void**) {
    node here;
    here.kept.in_sync = {peer};
    here.kept.primary = self;
    here.engine([](engine_facts& its) {
        its.running = its.primary = its.connected = its.peer_up_to_date = true;
    });
    assert_true(here.commands.empty());
    here.loses_the_link();
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

void the_only_member_of_the_set_is_not_asked_to_leave(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {peer};
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.fence_asked(1, disk);
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_false(here.proposed.has_value());
    assert_true(here.arbiter.waits_for() == reason::not_in_sync);
}

void who_left_the_set_keeps_nobody_from_being_primary(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {peer};
    here.arbiter.want_primary(true);
    here.engine([](engine_facts& its) { its.running = its.connected = true; });
    assert_string_equal(here.commit().c_str(), "resign");
}

void who_needs_the_peer_to_be_primary_connects_again(void**) {
    node here;
    here.present = {self, third};
    here.arbiter.want_primary(true);
    here.engine([](engine_facts& its) { its.running = its.up_to_date = its.connected = true; });
    assert_true(here.commands == command_list{engine_command::drop_link});
    here.loses_the_link();
    here.commit();
    here.engine([](engine_facts& its) {
        its.stands_alone = true;
        its.up_to_date = false;
    });
    assert_true(here.commands ==
                (command_list{engine_command::drop_link, engine_command::connect}));
}

void a_primary_that_goes_on_without_its_peer_claims_so(void**) {
    node here;
    here.engine([](engine_facts& its) { its.running = its.primary = its.up_to_date = true; });
    assert_string_equal(here.commit().c_str(), "claim alone by hand");
}

void a_peer_is_put_back_after_the_engine_has_said_that_its_disk_was_lost(void**) {
    node here;
    here.is_primary();
    here.arbiter.fence_asked(1, disk); // the handler is faster than the engine's word
    assert_int_equal(here.asked.size(), 0);
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::outdated});
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    assert_string_equal(here.commit().c_str(), "join 2");
}

void before_the_engine_was_heard_of_nothing_is_done(void**) {
    node here;
    here.kept.primary = self;
    here.arbiter.record_committed();
    assert_false(here.proposed.has_value());
    assert_true(here.arbiter.waits_for() == reason::no_engine);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_lives_through_the_making_of_its_record),
        cmocka_unit_test(a_peer_that_outdates_its_disk_is_left_out_and_then_answered_for),
        cmocka_unit_test(a_peer_that_leaves_the_set_before_it_confirms_is_answered_for),
        cmocka_unit_test(a_peer_whose_disk_has_failed_is_not_waited_for),
        cmocka_unit_test(a_peer_in_the_group_that_does_not_confirm_counts_as_gone),
        cmocka_unit_test(a_peer_that_is_gone_is_fenced_first_where_there_is_a_device),
        cmocka_unit_test(every_answer_follows_a_version_committed_after_the_question),
        cmocka_unit_test(old_news_of_a_peer_takes_it_back_into_the_set_no_more),
        cmocka_unit_test(a_minority_answers_nothing_and_fences_nobody),
        cmocka_unit_test(what_was_found_out_in_one_view_is_not_used_in_the_next),
        cmocka_unit_test(a_link_that_is_back_makes_the_question_void),
        cmocka_unit_test(a_handler_that_is_faster_than_the_engine_is_answered_for_its_own_loss),
        cmocka_unit_test(a_handler_that_asks_when_the_link_is_long_back_is_not_waited_for),
        cmocka_unit_test(a_peer_whose_disk_has_failed_is_left_out_while_it_is_connected),
        cmocka_unit_test(a_primary_that_the_record_is_without_is_demoted),
        cmocka_unit_test(a_void_proposal_is_made_again_upon_the_new_record),
        cmocka_unit_test(a_primary_that_is_none_any_more_resigns),
        cmocka_unit_test(a_primary_that_the_record_does_not_know_claims),
        cmocka_unit_test(who_demotes_a_placed_primary_by_hand_puts_it_on_hold),
        cmocka_unit_test(a_primary_without_a_majority_is_given_up_only_when_asked_to),
        cmocka_unit_test(a_peer_is_put_back_when_the_engine_says_that_it_has_everything),
        cmocka_unit_test(a_peer_is_not_put_back_while_the_engine_asks_to_leave_it_out),
        cmocka_unit_test(a_peer_that_has_everything_again_is_not_left_out),
        cmocka_unit_test(who_lacks_something_himself_puts_nobody_back),
        cmocka_unit_test(a_node_whose_disk_is_not_good_leaves),
        cmocka_unit_test(a_disk_is_outdated_for_the_primary_of_this_record_only),
        cmocka_unit_test(a_disk_that_was_outdated_for_an_earlier_view_is_not_confirmed),
        cmocka_unit_test(a_primary_that_lost_its_disk_gives_way_when_it_loses_the_peer),
        cmocka_unit_test(the_only_member_of_the_set_is_not_asked_to_leave),
        cmocka_unit_test(who_left_the_set_keeps_nobody_from_being_primary),
        cmocka_unit_test(who_needs_the_peer_to_be_primary_connects_again),
        cmocka_unit_test(a_primary_that_goes_on_without_its_peer_claims_so),
        cmocka_unit_test(a_peer_is_put_back_after_the_engine_has_said_that_its_disk_was_lost),
        cmocka_unit_test(before_the_engine_was_heard_of_nothing_is_done),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

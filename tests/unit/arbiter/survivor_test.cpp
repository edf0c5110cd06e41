// The survivor of a lost Primary: whom it leaves out, how long it waits, and when it is promoted.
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

void a_survivor_claims_waits_out_the_lease_and_is_promoted(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.arbiter.want_primary(true);
    assert_true(here.arbiter.waits_for() == reason::other_primary);
    here.regroup({self, third});
    // Its daemon is gone, and it still writes.
    assert_true(here.arbiter.waits_for() == reason::link_shows_primary);
    here.loses_the_link();
    const instant lost = here.clock;
    here.clock += 10;
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
    assert_true(here.kept.in_sync == node_set{self});
    assert_true(here.arbiter.waits_for() == reason::lease);
    assert_true(here.commands.empty());
    here.wake_at(lost + lease);
    assert_true(here.commands == command_list{engine_command::promote_alone});
    assert_int_equal(here.kept.epoch, 2);
}

void a_link_to_a_peer_that_is_not_in_the_group_is_dropped_before_the_claim(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.regroup({self, third});
    here.arbiter.want_primary(true);
    assert_true(here.commands == command_list{engine_command::drop_link});
    assert_true(here.dropped);
    assert_false(here.proposed.has_value());
    here.facts.stands_alone = true;
    here.loses_the_link();
    here.arbiter.link_dropped();
    assert_string_equal(here.commit().c_str(), "claim alone");
    // Somebody connects it again: the lease begins anew.
    here.engine([](engine_facts& its) {
        its.connected = true;
        its.stands_alone = false;
    });
    assert_int_equal(here.commands.size(), 2);
    assert_true(here.commands[1] == engine_command::drop_link);
    here.clock += 100;
    here.arbiter.link_dropped();
    const instant dropped = here.clock;
    here.facts.stands_alone = true;
    here.loses_the_link();
    here.wake_at(here.clock + lease);
    assert_true(here.commands.back() == engine_command::promote_alone);
    here.engine([](engine_facts& its) { its.primary = its.stands_alone = true; });
    assert_true(here.commands.back() == engine_command::connect);
    here.engine([](engine_facts& its) { its.stands_alone = false; });
    assert_true(here.dropped); // until they are connected
    here.engine([](engine_facts& its) { its.connected = true; });
    here.wake_at(dropped + outdate_limit); // and no late word of the drop comes any more
    assert_false(here.dropped);
}

// The old Primary is there again before its daemon has demoted it: both engines give up.
void two_primaries_that_have_met_are_connected_again(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.regroup({self, third});
    here.loses_the_link();
    here.arbiter.want_primary(true);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
    here.wake_at(here.facts.separated + lease);
    here.engine([](engine_facts& its) { its.primary = true; });
    assert_true(here.commands ==
                (command_list{engine_command::promote_alone, engine_command::connect}));
    // And once more.
    here.engine([](engine_facts& its) { its.stands_alone = false; });
    here.engine([](engine_facts& its) { its.stands_alone = true; });
    assert_int_equal(here.commands.size(), 3);
    assert_true(here.commands.back() == engine_command::connect);
    here.engine([](engine_facts& its) {
        its.stands_alone = false;
        its.connected = true;
    });
    // What somebody disconnects after that stays so, when no late word of the drop comes any more.
    here.clock += outdate_limit;
    here.arbiter.timer();
    here.facts.stands_alone = true;
    here.loses_the_link();
    assert_int_equal(here.commands.size(), 3);
}

void a_primary_that_was_replaced_is_connected_when_it_is_demoted(void**) {
    node here;
    here.is_primary();
    here.facts.stands_alone = true;
    here.loses_the_link();
    here.kept.primary = peer;
    here.kept.in_sync = {peer};
    here.arbiter.record_committed();
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
    here.engine([](engine_facts& its) { its.primary = false; });
    assert_int_equal(here.commands.size(), 2);
    assert_true(here.commands.back() == engine_command::outdate);
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    assert_int_equal(here.commands.size(), 3);
    assert_true(here.commands.back() == engine_command::connect);
}

// Once for each engine and each loss of the link. Beside a primary, and for who is not alone in the
// record, it would not be true.
void who_alone_has_everything_notes_that_the_peer_is_out(void**) {
    for (const bool primary_is_here : {false, true}) {
        node here;
        here.kept.in_sync = {self};
        here.kept.primary = peer;
        here.present = primary_is_here ? node_set{self, peer} : node_set{self, third};
        here.engine([](engine_facts& its) { its.running = its.maybe_up_to_date = true; });
        here.engine([](engine_facts& its) { its.up_to_date = true; });
        assert_int_equal(here.notes.size(), primary_is_here ? 0 : 1);
        here.engine([](engine_facts& its) { its.started = 5; });
        assert_int_equal(here.notes.size(), primary_is_here ? 0 : 2);
        here.kept.in_sync = {self, peer};
        here.engine([](engine_facts& its) { its.started = 6; });
        assert_int_equal(here.notes.size(), primary_is_here ? 0 : 2);
    }
}

void parts_from_the_peer_it_met(engine_facts& its) {
    its.stands_alone = true;
    ++its.refusals;
}

// Its disk is gone, and the peer has not what it works with.
void a_primary_that_refused_its_peer_connects_when_its_disk_is_back(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.running = its.primary = true; });
    here.engine(parts_from_the_peer_it_met);
    assert_true(here.commands.empty());
    here.engine([](engine_facts& its) { its.up_to_date = true; });
    assert_true(here.commands == command_list{engine_command::connect});
}

// While no daemon was here; and one that somebody has disconnected stays so.
void who_gave_up_before_his_daemon_began_is_connected_again(void**) {
    for (const bool gave_up : {true, false}) {
        node here;
        here.kept.primary = self;
        here.kept.in_sync = {self};
        here.facts.running = here.facts.primary = here.facts.up_to_date = true;
        here.facts.stands_alone = true;
        here.facts.gave_up = gave_up;
        here.engine([](engine_facts&) {});
        assert_true(here.commands ==
                    (gave_up ? command_list{engine_command::connect} : command_list{}));
    }
}

// It was connected when the daemon began, and has given up before that has heard all of it.
void who_gave_up_as_his_daemon_began_is_connected_again(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {self};
    here.facts.running = here.facts.primary = here.facts.up_to_date = true;
    here.facts.stands_alone = true;
    here.facts.refusals = 1;
    here.engine([](engine_facts&) {});
    assert_true(here.commands == command_list{engine_command::connect});
}

void a_peer_that_has_just_connected_is_given_time_to_attach_its_disk(void**) {
    node here;
    here.engine([](engine_facts& its) { its.running = its.up_to_date = its.connected = true; });
    here.arbiter.want_primary(true);
    assert_false(here.proposed.has_value());
    here.wake_at(here.clock + outdate_limit);
    assert_string_equal(here.commit().c_str(), "claim");
    assert_true(here.commands == command_list{engine_command::promote});
}

// Whatever keeps them apart may end over there.
void a_peer_that_was_refused_is_tried_less_and_less_often(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    for (const unsigned times : {1U, 2U, 4U, 8U, 16U, 16U}) {
        here.commands.clear();
        here.engine(parts_from_the_peer_it_met); // perhaps before it was heard to connect
        assert_true(here.commands.empty());
        here.wake_at(here.clock + times * outdate_limit);
        assert_true(here.commands == command_list{engine_command::connect});
    }
}

void who_has_found_a_split_brain_waits_for_a_person(void**) {
    node here;
    here.is_primary();
    here.loses_the_link();
    here.facts.split_brain = true;
    here.engine(parts_from_the_peer_it_met);
    assert_true(here.wakes == never && here.commands.empty());
}

// It was demoted again before a word of it was read.
void a_promotion_that_nobody_has_seen_is_over(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    here.commit();
    here.arbiter.promoted(true);
    assert_true(here.commands == command_list{engine_command::promote});
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.commands == (command_list{engine_command::promote, engine_command::promote}));
}

// Its word of the promotion is on its way, as the peer's daemon leaves.
void a_node_that_was_just_promoted_keeps_its_link(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    here.commit();
    here.arbiter.promoted(true);
    here.regroup({self, third});
    here.engine([](engine_facts& its) { its.primary = true; });
    assert_true(here.commands == command_list{engine_command::promote});
}

// Somebody held the device open.
void a_demotion_that_failed_is_tried_again(void**) {
    node here;
    here.is_primary();
    here.kept.primary = peer;
    here.kept.in_sync = {peer};
    here.arbiter.record_committed();
    assert_int_equal(here.commands.size(), 1);
    here.arbiter.steps_down(false);
    const auto demotes = engine_command::demote_with_errors;
    assert_true(here.commands == (command_list{demotes, demotes}));
}

// Somebody promoted it again at once, and the engine's words came together.
void a_demotion_that_nobody_has_seen_is_tried_again(void**) {
    node here;
    here.is_primary();
    here.kept.primary = peer;
    here.kept.in_sync = {peer};
    here.arbiter.record_committed();
    here.arbiter.demoted();
    assert_int_equal(here.commands.size(), 1);
    here.wake_at(here.clock + outdate_limit);
    const auto demotes = engine_command::demote_with_errors;
    assert_true(here.commands == (command_list{demotes, demotes}));
}

// Promoted by hand while another node was about to be: it may be the only one that has everything.
void a_primary_that_gives_way_stays_good_while_it_is_in_the_set(void**) {
    for (const bool is_in : {true, false}) {
        node here;
        here.is_primary();
        here.kept.primary = peer;
        here.kept.in_sync = is_in ? node_set{self, peer} : node_set{peer};
        here.loses_the_link();
        here.arbiter.fence_asked(1, fence_cause::link);
        assert_true(here.commands == command_list{engine_command::demote_with_errors});
        assert_true(here.answers ==
                    answer_list{is_in ? fence_answer::void_now : fence_answer::self});
        // The other one is none any more; but what waits here waits for ever.
        here.kept.primary = self;
        here.arbiter.steps_down(false);
        assert_int_equal(here.commands.size(), 2);
    }
}

// Both disks had failed in turn: the record calls this one good, and the peer's data is newer.
void a_primary_that_is_superseded_is_demoted_whatever_the_record_says(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.loses_the_link();
    here.engine([](engine_facts& its) {
        its.stands_alone = its.gave_up = its.superseded = true;
        its.up_to_date = false;
    });
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
    here.engine([](engine_facts& its) { its.primary = its.superseded = false; });
    assert_string_equal(here.commit().c_str(), "resign");
    assert_true(here.commands.back() == engine_command::connect);
}

// Promoted by hand, and the record does not know it; then its disk and the peer were lost.
void a_primary_that_reaches_no_data_does_not_claim(void**) {
    node here;
    here.engine([](engine_facts& its) { its.running = its.primary = true; });
    assert_string_equal(here.commit().c_str(), "leave 1");
    assert_true(here.kept.in_sync == node_set{peer});
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

// It works with the peer's disk, and refuses a peer that has lost its own. Its own one is back
// then, and nobody will say whether it has everything.
void a_primary_whose_reads_and_writes_all_fail_is_demoted_and_begins_anew(void**) {
    node here;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) {
        its.running = its.primary = its.maybe_up_to_date = true;
        its.suspended = "fencing";
    });
    assert_true(here.commands.empty()); // what waits may go on
    here.engine([](engine_facts& its) {
        its.stands_alone = true;
        its.suspended.clear();
    });
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

// Its link comes back while it asks, and no majority is here at that moment.
void who_is_out_is_not_promoted_because_the_link_is_back(void**) {
    for (const node_set& in_sync : {node_set{peer}, node_set{}, node_set{self, peer}}) {
        node here;
        here.kept.in_sync = in_sync;
        here.engine([](engine_facts& its) { its.running = its.up_to_date = true; });
        here.regroup({self}, false);
        here.arbiter.fence_asked(1, fence_cause::link);
        here.engine([](engine_facts& its) { its.connected = its.peer_up_to_date = true; });
        const bool is_out = in_sync == node_set{peer};
        assert_true(here.answers ==
                    answer_list{is_out ? fence_answer::self : fence_answer::void_now});
    }
}

// It met its successor while no daemon was here.
void who_was_replaced_without_its_daemon_is_connected_again(void**) {
    for (const bool may_be_replaced : {true, false}) {
        node here;
        resource_settings settings{"data", self, peer, lease, outdate_limit};
        settings.may_be_replaced = may_be_replaced;
        pair_arbiter next(settings, here);
        here.kept.primary = peer;
        here.kept.in_sync = {peer};
        here.facts.running = here.facts.stands_alone = true;
        next.engine(here.facts);
        assert_int_equal(here.commands.size(), may_be_replaced ? 1 : 0);
    }
}

// `drbdadm up` is at it, and would fail.
void who_starts_an_engine_connects_it_first(void**) {
    node here;
    resource_settings settings{"data", self, peer, lease, outdate_limit};
    settings.may_be_replaced = true;
    pair_arbiter next(settings, here);
    here.kept.primary = peer;
    here.kept.in_sync = {peer};
    here.facts.running = here.facts.stands_alone = true;
    here.facts.started = here.clock;
    next.engine(here.facts);
    assert_true(here.commands.empty());
    assert_int_equal(here.wakes, here.clock + outdate_limit);
    here.clock = here.wakes;
    next.timer();
    assert_true(here.commands == command_list{engine_command::connect});
}

// Somebody has disconnected them before: that is not this daemon's to end.
void a_link_that_was_disconnected_by_hand_stays_so_after_a_promotion(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.regroup({self, third});
    here.facts.stands_alone = true;
    here.loses_the_link();
    here.arbiter.want_primary(true);
    assert_string_equal(here.commit().c_str(), "claim alone");
    here.wake_at(here.facts.separated + lease);
    here.engine([](engine_facts& its) { its.primary = true; });
    assert_true(here.commands == command_list{engine_command::promote_alone});
    assert_false(here.dropped);
}

void an_engine_that_was_just_started_waits_out_the_lease_too(void**) {
    node here;
    here.present = {self, third};
    here.facts.started = here.clock - 10;
    here.engine([](engine_facts& its) { its.running = its.up_to_date = true; });
    here.arbiter.want_primary(true);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
    here.wake_at(here.facts.started + lease);
    assert_true(here.commands == command_list{engine_command::promote_alone});
}

void the_lease_that_the_peer_has_named_counts_if_it_is_longer(void**) {
    for (const instant named : {lease / 2, lease * 2}) {
        node here;
        here.is_secondary_of_the_peer();
        here.facts.peer_lease = named;
        here.regroup({self, third});
        here.facts.started = here.clock; // another engine than the one that lost the link
        here.loses_the_link();
        here.arbiter.want_primary(true);
        here.stops_waiting_for_the_peer();
        assert_string_equal(here.commit().c_str(), "claim alone");
        here.wake_at(here.facts.separated + std::max(lease, named));
        assert_true(here.commands == command_list{engine_command::promote_alone});
    }
}

void an_engine_that_lost_the_peer_waits_for_its_lease_itself(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.facts.peer_lease = lease;
    here.regroup({self, third});
    here.loses_the_link();
    here.arbiter.want_primary(true);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
    assert_true(here.commands == command_list{engine_command::promote_alone});
}

void who_is_not_in_sync_or_has_no_good_disk_is_not_promoted(void**) {
    node here;
    here.present = {self, third};
    here.kept.in_sync = {peer};
    here.engine([](engine_facts& its) { its.running = its.up_to_date = true; });
    here.arbiter.want_primary(true);
    assert_true(here.arbiter.waits_for() == reason::not_in_sync);
    // Nor is its data taken for the newer when the peer comes back.
    assert_true(here.commands == command_list{engine_command::outdate});
    here.arbiter.record_committed();
    assert_int_equal(here.commands.size(), 1);
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    assert_true(here.arbiter.waits_for() == reason::disk);
    assert_int_equal(here.commands.size(), 1);
    assert_false(here.proposed.has_value());
}

// The engine does not outdate its disk as long as it waits to be promoted.
void who_is_not_in_sync_and_asks_is_told_so_before_the_disk_is_outdated(void**) {
    node here;
    here.present = {self, third};
    here.kept.in_sync = {peer};
    here.engine([](engine_facts& its) { its.running = its.up_to_date = true; });
    here.arbiter.outdated(false);
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers == answer_list{fence_answer::self});
    assert_true(here.commands == (command_list{engine_command::outdate, engine_command::outdate}));
}

void with_its_peer_a_node_is_promoted_without_waiting(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.arbiter.want_primary(true);
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    assert_string_equal(here.commit().c_str(), "claim");
    assert_true(here.commands == command_list{engine_command::promote});
    assert_true(here.kept.in_sync == (node_set{self, peer}));
}

void a_promotion_that_failed_is_tried_again(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    here.commit();
    here.arbiter.promoted(false);
    assert_int_equal(here.commands.size(), 2);
}

void a_peer_that_is_lost_during_a_promotion_is_left_out_first(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    here.commit();
    here.loses_the_link();
    here.arbiter.promoted(false);
    here.stops_waiting_for_the_peer();
    assert_int_equal(here.commands.size(), 1);
    assert_string_equal(here.commit().c_str(), "claim alone");
    here.wake_at(here.facts.separated + lease);
    assert_int_equal(here.commands.size(), 1);
    here.arbiter.told(peer, outdate_answer{"data", here.asked.at(0).at});
    assert_true(here.commands ==
                (command_list{engine_command::promote, engine_command::promote_alone}));
}

// The engine carries out one command after the other: to drop the link would wait for the
// promotion.
void a_promotion_that_asks_about_a_peer_lost_meanwhile_fails_and_begins_anew(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    here.commit();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    assert_true(here.commands == command_list{engine_command::promote});
    here.arbiter.promoted(false);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
}

void an_engine_that_asks_before_it_is_promoted_by_hand_gets_the_lease_waited_out(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.regroup({self, third});
    here.loses_the_link();
    assert_false(here.proposed.has_value());
    here.arbiter.fence_asked(1, link);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone by hand");
    assert_true(here.answers.empty());
    here.wake_at(here.facts.separated + lease);
    assert_true(here.answers == answer_list{fence_answer::unreachable});
}

void a_promotion_by_hand_beside_a_primary_is_refused(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.loses_the_link();
    here.arbiter.fence_asked(1, link);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    here.kept.primary.reset();
    here.kept.in_sync = {peer};
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    here.arbiter.fence_asked(2, link);
    assert_true(here.answers.back() == fence_answer::self);
    assert_false(here.proposed.has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_survivor_claims_waits_out_the_lease_and_is_promoted),
        cmocka_unit_test(a_link_to_a_peer_that_is_not_in_the_group_is_dropped_before_the_claim),
        cmocka_unit_test(two_primaries_that_have_met_are_connected_again),
        cmocka_unit_test(a_primary_that_was_replaced_is_connected_when_it_is_demoted),
        cmocka_unit_test(who_alone_has_everything_notes_that_the_peer_is_out),
        cmocka_unit_test(a_primary_that_refused_its_peer_connects_when_its_disk_is_back),
        cmocka_unit_test(who_gave_up_before_his_daemon_began_is_connected_again),
        cmocka_unit_test(who_gave_up_as_his_daemon_began_is_connected_again),
        cmocka_unit_test(a_peer_that_has_just_connected_is_given_time_to_attach_its_disk),
        cmocka_unit_test(a_peer_that_was_refused_is_tried_less_and_less_often),
        cmocka_unit_test(who_has_found_a_split_brain_waits_for_a_person),
        cmocka_unit_test(a_promotion_that_nobody_has_seen_is_over),
        cmocka_unit_test(a_node_that_was_just_promoted_keeps_its_link),
        cmocka_unit_test(a_demotion_that_failed_is_tried_again),
        cmocka_unit_test(a_demotion_that_nobody_has_seen_is_tried_again),
        cmocka_unit_test(a_primary_that_gives_way_stays_good_while_it_is_in_the_set),
        cmocka_unit_test(a_primary_that_is_superseded_is_demoted_whatever_the_record_says),
        cmocka_unit_test(a_primary_that_reaches_no_data_does_not_claim),
        cmocka_unit_test(a_primary_whose_reads_and_writes_all_fail_is_demoted_and_begins_anew),
        cmocka_unit_test(who_is_out_is_not_promoted_because_the_link_is_back),
        cmocka_unit_test(who_was_replaced_without_its_daemon_is_connected_again),
        cmocka_unit_test(who_starts_an_engine_connects_it_first),
        cmocka_unit_test(a_link_that_was_disconnected_by_hand_stays_so_after_a_promotion),
        cmocka_unit_test(an_engine_that_was_just_started_waits_out_the_lease_too),
        cmocka_unit_test(the_lease_that_the_peer_has_named_counts_if_it_is_longer),
        cmocka_unit_test(an_engine_that_lost_the_peer_waits_for_its_lease_itself),
        cmocka_unit_test(who_is_not_in_sync_or_has_no_good_disk_is_not_promoted),
        cmocka_unit_test(who_is_not_in_sync_and_asks_is_told_so_before_the_disk_is_outdated),
        cmocka_unit_test(with_its_peer_a_node_is_promoted_without_waiting),
        cmocka_unit_test(a_promotion_that_failed_is_tried_again),
        cmocka_unit_test(a_peer_that_is_lost_during_a_promotion_is_left_out_first),
        cmocka_unit_test(a_promotion_that_asks_about_a_peer_lost_meanwhile_fails_and_begins_anew),
        cmocka_unit_test(
            an_engine_that_asks_before_it_is_promoted_by_hand_gets_the_lease_waited_out),
        cmocka_unit_test(a_promotion_by_hand_beside_a_primary_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

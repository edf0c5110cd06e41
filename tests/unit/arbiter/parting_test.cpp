// A node leaves its peer, as it is about to be switched off.
#include <string>

#include "unit/arbiter/lone_node.hpp"

namespace {

using namespace lockstep::lone_node;

void the_record_is_without_who_leaves_before_the_peer_writes_alone(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.arbiter.part(true);
    assert_true(here.is_checking);
    assert_true(here.commands.empty());
    assert_string_equal(here.commit().c_str(), "leave 1");
    assert_true(here.commands == command_list{engine_command::disconnect});
    assert_true(here.dropped);
}

// The peer has been off, and its cache is lost: nobody else has everything.
void who_only_seems_to_be_connected_stays_in_the_record(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.arbiter.part(true);
    here.arbiter.peer_checked(false);
    here.loses_the_link();
    assert_string_equal(here.commit().c_str(), "");
    assert_true(here.kept.in_sync == (node_set{self, peer}));
}

// It takes a while until the view ends in which the peer has gone down.
void who_leaves_asks_whether_the_peer_still_answers(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.loses_the_link();
    here.engine([](engine_facts& its) {
        its.connected = its.peer_up_to_date = its.peer_primary = true;
        ++its.connection;
    });
    here.is_checking = false;
    here.arbiter.part(true);
    assert_true(here.is_checking);
    assert_false(here.proposed.has_value());
}

// What only this node has would be nobody's. The peer's daemon takes the peer out.
void who_leaves_a_peer_without_a_good_disk_stays_in_the_record(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.part(true);
    here.arbiter.peer_checked(true);
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    assert_true(here.proposed.has_value());
}

// What was heard in an earlier view may be about a machine that has gone down since.
void the_word_of_the_link_is_asked_for_in_each_view(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.arbiter.record_committed();
    here.arbiter.peer_checked(true);
    here.regroup({self, peer});
    here.is_checking = false;
    here.wake_at(here.clock + outdate_limit); // it had left the set lately
    assert_true(here.is_checking);
    assert_false(here.proposed.has_value());
    assert_string_equal(here.commit().c_str(), "join 2");
}

// It was told to become Primary just before: first it is that, and is demoted.
void who_is_being_promoted_does_not_leave_yet(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.engine([](engine_facts& its) { its.peer_primary = false; });
    here.arbiter.want_primary(true);
    assert_string_equal(here.commit().c_str(), "claim");
    assert_true(here.commands == command_list{engine_command::promote});
    here.arbiter.want_primary(false);
    here.arbiter.part(true);
    assert_false(here.is_checking);
    here.arbiter.promoted(true);
    here.engine([](engine_facts& its) { its.primary = true; });
    assert_false(here.is_checking);
    here.engine([](engine_facts& its) { its.primary = false; });
    assert_string_equal(here.commit().c_str(), "resign");
    assert_string_equal(here.commit().c_str(), "leave 1");
}

void who_leaves_without_a_majority_waits_for_one_for_a_while(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.regroup({self}, false);
    here.arbiter.part(true);
    assert_true(here.commands.empty());
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.commands == command_list{engine_command::disconnect});
}

void who_stays_after_all_is_connected_again(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.arbiter.part(true);
    here.commit();
    here.arbiter.part(false); // before the engine has done it
    here.arbiter.link_dropped();
    here.engine([](engine_facts& its) {
        its.connected = its.peer_up_to_date = its.peer_primary = false;
        its.stands_alone = true;
        its.up_to_date = false; // as the peer is Primary
        ++its.connection;
    });
    assert_true(here.commands ==
                (command_list{engine_command::disconnect, engine_command::connect}));
}

// The engine's word is late: the peer has left since, and the engine was told that it is out.
void a_peer_that_was_noted_as_out_is_not_taken_back_by_an_old_word(void**) {
    node here;
    here.is_secondary_of_the_peer();
    here.kept.primary.reset();
    here.loses_the_link();
    here.kept.in_sync = {self};
    here.arbiter.record_committed();
    assert_int_equal(here.notes.size(), 1);
    here.engine([](engine_facts& its) {
        its.connected = its.peer_up_to_date = true;
        ++its.connection;
    });
    here.arbiter.peer_noted();
    assert_true(here.is_checking);
    assert_false(here.proposed.has_value());
}

// As to say --discard-my-data, for a split brain that only the peer has seen.
void a_link_that_was_given_back_stays_down_when_a_person_ends_it(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {self};
    here.facts.running = here.facts.primary = here.facts.up_to_date = true;
    here.engine([](engine_facts& its) { its.stands_alone = its.gave_up = true; });
    assert_true(here.commands == command_list{engine_command::connect});
    here.engine([](engine_facts& its) { its.stands_alone = its.gave_up = false; });
    here.engine([](engine_facts& its) { its.stands_alone = true; });
    assert_true(here.commands == command_list{engine_command::connect});
}

void a_late_disconnect_of_the_last_daemon_is_undone_after_one_of_our_own(void**) {
    node here;
    const resource_settings inherited{"data", self, peer, lease, outdate_limit, false, true};
    peer_link link(inherited, here);
    link.drop();
    link.dropped();
    engine_facts apart;
    apart.stands_alone = true;
    engine_facts together;
    together.connected = true;
    link.engine(apart, together);
    here.clock += 2 * outdate_limit;
    link.is_back();
    link.engine(together, apart);
    assert_true(link.is_dropped());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_record_is_without_who_leaves_before_the_peer_writes_alone),
        cmocka_unit_test(who_only_seems_to_be_connected_stays_in_the_record),
        cmocka_unit_test(who_leaves_asks_whether_the_peer_still_answers),
        cmocka_unit_test(who_leaves_a_peer_without_a_good_disk_stays_in_the_record),
        cmocka_unit_test(the_word_of_the_link_is_asked_for_in_each_view),
        cmocka_unit_test(who_is_being_promoted_does_not_leave_yet),
        cmocka_unit_test(who_leaves_without_a_majority_waits_for_one_for_a_while),
        cmocka_unit_test(who_stays_after_all_is_connected_again),
        cmocka_unit_test(a_peer_that_was_noted_as_out_is_not_taken_back_by_an_old_word),
        cmocka_unit_test(a_link_that_was_given_back_stays_down_when_a_person_ends_it),
        cmocka_unit_test(a_late_disconnect_of_the_last_daemon_is_undone_after_one_of_our_own),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

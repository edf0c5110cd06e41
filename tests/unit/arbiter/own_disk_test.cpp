// Disks that fail while the two nodes are connected, and are good again: when the record says so,
// and when the engine goes on.
#include <string>

#include "unit/arbiter/lone_node.hpp"

namespace {

using namespace lockstep::lone_node;
using enum fence_cause;

void loses_its_disk(engine_facts& its) {
    its.up_to_date = false;
}
void has_its_disk_again(engine_facts& its) {
    its.up_to_date = true;
}

void a_primary_whose_disk_failed_goes_on_when_the_record_is_without_it(void**) {
    node here;
    here.is_primary();
    here.arbiter.fence_asked(1, own_disk); // faster than the engine's word
    assert_false(here.proposed.has_value());
    here.engine(loses_its_disk);
    assert_true(here.answers.empty());
    assert_string_equal(here.commit().c_str(), "leave 1");
    assert_true(here.answers == answer_list{fence_answer::outdated});
    assert_true(here.kept.primary == self);
}

void a_primary_joins_the_set_again_when_its_disk_was_resynced(void**) {
    node here;
    here.is_primary();
    here.engine(loses_its_disk);
    here.commit();
    assert_false(here.proposed.has_value());
    here.engine(has_its_disk_again);
    assert_string_equal(here.commit().c_str(), "join 1");
    assert_true(here.kept.in_sync == (node_set{self, peer}));
}

void a_disk_that_fails_while_it_joins_is_out_before_the_engine_goes_on(void**) {
    for (const bool joins_first : {true, false}) {
        node here;
        here.is_primary();
        here.engine(loses_its_disk);
        here.commit();
        here.engine(has_its_disk_again); // "join 1" is on its way
        here.arbiter.fence_asked(1, own_disk);
        here.engine(loses_its_disk);
        assert_true(here.answers.empty());
        if (joins_first) {
            assert_string_equal(here.commit().c_str(), "join 1");
        } else {
            here.proposed.reset();
            here.arbiter.judged(false);
        }
        assert_true(here.answers.empty());
        assert_string_equal(here.commit().c_str(), "leave 1");
        assert_true(here.answers == answer_list{fence_answer::outdated});
        assert_true(here.kept.in_sync == node_set{peer});
    }
}

// The record is; the link calls the peer good.
void is_primary_without_its_peer(node& here) {
    here.is_primary();
    here.arbiter.record_committed();
    here.kept.in_sync = {self};
    ++here.kept.at.counter;
    here.arbiter.record_committed();
}

// Its daemon is faster than the link, which tells of it when local-io-error has ended.
void a_peer_that_has_left_is_not_put_back_before_the_link_knows(void**) {
    node here;
    is_primary_without_its_peer(here);
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    assert_string_equal(here.commit().c_str(), "join 2");
}

// Its daemon had not heard of the end of its resync when the record took it in.
void a_peer_that_has_left_while_the_link_calls_it_good_is_taken_back_later(void**) {
    node here;
    is_primary_without_its_peer(here);
    assert_false(here.proposed.has_value());
    here.wake_at(here.clock + outdate_limit);
    assert_string_equal(here.commit().c_str(), "join 2");
}

// Meanwhile the link has called it bad and good again, or nothing else at all.
void a_peer_whose_disk_was_good_again_before_the_answer_is_put_back(void**) {
    node here;
    here.is_primary();
    here.arbiter.record_committed();
    here.arbiter.fence_asked(1, disk);
    here.engine([](engine_facts& its) {
        its.peer_up_to_date = false;
        its.suspended = "fencing";
    });
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.answers == answer_list{fence_answer::outdated});
    assert_false(here.proposed.has_value());
    here.wake_at(here.clock + outdate_limit);
    assert_string_equal(here.commit().c_str(), "join 2");
}

// The peer was left out for a disk that was good again by then, and is to be taken back in a while.
void a_disk_that_fails_while_the_peer_is_out_for_no_reason_ends_no_writes(void**) {
    node here;
    is_primary_without_its_peer(here);
    here.arbiter.fence_asked(1, own_disk);
    here.engine(loses_its_disk);
    assert_false(here.proposed.has_value());
    here.wake_at(here.clock + outdate_limit);
    assert_string_equal(here.commit().c_str(), "join 2");
    assert_string_equal(here.commit().c_str(), "leave 1");
    assert_true(here.answers == answer_list{fence_answer::outdated});
}

// The engine has its peer again, and ends the handler when it likes.
void a_question_about_a_disk_that_was_resynced_keeps_nobody_out(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {peer};
    here.arbiter.fence_asked(1, disk);
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.told(peer, outdate_answer{"data", here.kept.at});
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    assert_string_equal(here.commit().c_str(), "join 1");
}

void who_is_outside_and_primary_no_more_resigns_whatever_is_wanted(void**) {
    node here;
    here.arbiter.want_primary(true);
    here.is_primary();
    here.kept.in_sync = {peer};
    here.engine([](engine_facts& its) { its.primary = its.up_to_date = false; });
    assert_string_equal(here.commit().c_str(), "resign");
}

void what_changes_otherwise_ends_the_question_about_the_own_disk(void**) {
    for (int how = 0; how < 3; ++how) {
        node here;
        here.is_primary();
        here.regroup({self}, false);
        here.engine(loses_its_disk);
        here.arbiter.fence_asked(1, own_disk);
        assert_true(here.answers.empty());
        if (how == 0) {
            here.loses_the_link();
        } else if (how == 1) {
            here.engine(has_its_disk_again);
        } else {
            here.engine([](engine_facts& its) { its.primary = false; });
        }
        assert_true(here.answers == answer_list{fence_answer::void_now});
    }
}

// The primary may hear of the end of a resync first.
void who_is_put_into_the_set_waits_for_the_word_of_the_own_engine(void**) {
    for (const int how : {0, 1, 2}) {
        node here;
        here.kept.primary = peer;
        here.kept.in_sync = {peer};
        here.engine([](engine_facts& its) {
            its.running = its.connected = its.peer_up_to_date = its.peer_primary = true;
        });
        assert_false(here.proposed.has_value());
        here.kept = *changed(here.kept, join_set{self}, {peer, here.present});
        here.arbiter.record_committed();
        assert_false(here.proposed.has_value());
        if (how == 0) {
            here.engine(has_its_disk_again);
            assert_false(here.proposed.has_value());
            here.engine(loses_its_disk);
        } else if (how == 1) {
            here.wake_at(here.clock + outdate_limit);
        } else {
            here.loses_the_link();
        }
        assert_string_equal(here.commit().c_str(), "leave 1");
    }
}

// The daemon was away, and the handler asks it when the disk has been resynced.
void a_question_about_the_own_disk_that_comes_too_late_keeps_nobody_out(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {peer};
    here.arbiter.fence_asked(1, own_disk);
    assert_true(here.answers.empty() && !here.proposed); // the engine's word may be on its way
    here.wake_at(here.clock + outdate_limit);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    assert_string_equal(here.commit().c_str(), "join 1");
}

// Promoted by hand after a boot, on the word of a peer that has compared its disk with none.
void an_engine_that_never_had_its_disk_vouches_for_no_other(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) {
        its.running = its.primary = its.connected = its.peer_up_to_date = true;
    });
    here.arbiter.fence_asked(1, own_disk);
    here.clock += 2 * outdate_limit;
    here.arbiter.timer();
    assert_string_equal(here.commit().c_str(), "");
    assert_true(here.answers.empty());
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

// No answer of the handler makes that disk UpToDate; a promotion does.
void a_primary_by_hand_that_is_frozen_alone_on_a_consistent_disk_is_demoted(void**) {
    node here;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) {
        its.running = its.primary = its.stands_alone = its.consistent = true;
        its.suspended = "fencing";
    });
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

// What it has written alone is on that disk, and the peer's was compared with none.
void who_is_promoted_after_the_loss_of_his_disk_vouches_for_no_other(void**) {
    node here;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.running = its.connected = its.up_to_date = true; });
    here.engine([](engine_facts& its) { its.up_to_date = false; });
    here.kept.primary = self;
    here.engine([](engine_facts& its) { its.primary = its.peer_up_to_date = true; });
    here.arbiter.fence_asked(1, own_disk);
    here.clock += 2 * outdate_limit;
    here.arbiter.timer();
    assert_string_equal(here.commit().c_str(), "");
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

// As Primary it may refuse its own disk as well, for good.
void a_primary_without_a_disk_that_has_refused_its_peer_is_demoted(void**) {
    node here;
    here.kept.primary = self;
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.running = its.primary = true; });
    assert_true(here.commands.empty());
    here.engine([](engine_facts& its) { its.stands_alone = its.gave_up = true; });
    assert_true(here.commands == command_list{engine_command::demote_with_errors});
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_whose_disk_failed_goes_on_when_the_record_is_without_it),
        cmocka_unit_test(a_primary_joins_the_set_again_when_its_disk_was_resynced),
        cmocka_unit_test(a_disk_that_fails_while_it_joins_is_out_before_the_engine_goes_on),
        cmocka_unit_test(a_peer_that_has_left_is_not_put_back_before_the_link_knows),
        cmocka_unit_test(a_peer_that_has_left_while_the_link_calls_it_good_is_taken_back_later),
        cmocka_unit_test(a_peer_whose_disk_was_good_again_before_the_answer_is_put_back),
        cmocka_unit_test(a_disk_that_fails_while_the_peer_is_out_for_no_reason_ends_no_writes),
        cmocka_unit_test(a_question_about_a_disk_that_was_resynced_keeps_nobody_out),
        cmocka_unit_test(who_is_outside_and_primary_no_more_resigns_whatever_is_wanted),
        cmocka_unit_test(who_is_put_into_the_set_waits_for_the_word_of_the_own_engine),
        cmocka_unit_test(what_changes_otherwise_ends_the_question_about_the_own_disk),
        cmocka_unit_test(a_question_about_the_own_disk_that_comes_too_late_keeps_nobody_out),
        cmocka_unit_test(an_engine_that_never_had_its_disk_vouches_for_no_other),
        cmocka_unit_test(a_primary_by_hand_that_is_frozen_alone_on_a_consistent_disk_is_demoted),
        cmocka_unit_test(who_is_promoted_after_the_loss_of_his_disk_vouches_for_no_other),
        cmocka_unit_test(a_primary_without_a_disk_that_has_refused_its_peer_is_demoted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

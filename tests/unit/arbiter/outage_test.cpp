// All nodes were off, and not all replicas are back: who goes on, and what the others wait for.
#include "daemon/arbiter/pair_arbiter.hpp"

#include <string>

#include "unit/arbiter/lone_node.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;
using namespace lockstep::lone_node;
using reason = pair_arbiter::reason;

constexpr instant boots_within = 60'000;

// It has started anew, and its peer has not.
struct returned final {
    explicit returned(bool device) : it(device) {
        it.arbiter.configure(
            {"data", self, peer, lease, outdate_limit, device, false, true, false, boots_within});
        it.kept.primary = peer;
        it.regroup({self, third});
        it.facts.started = it.clock;
        it.engine(
            [](engine_facts& its) { its.running = its.maybe_up_to_date = its.consistent = true; });
    }
    node it;
};

void without_a_device_it_waits_for_the_peer(void**) {
    returned back(false);
    node& here = back.it;
    here.arbiter.want_primary(true);
    assert_true(here.arbiter.waits_for() == reason::peer_data);
    assert_false(here.arbiter.may_follow_peer());
    assert_int_equal(here.wakes, never);
    assert_false(here.proposed.has_value());
    // Whoever promotes it by hand is told so.
    here.arbiter.fence_asked(1, fence_cause::link);
    assert_true(here.answers == answer_list{fence_answer::void_now});
    // With both nothing is missing.
    here.kept.primary.reset();
    here.regroup({self, peer, third});
    here.engine([](engine_facts& its) {
        its.up_to_date = its.connected = its.peer_up_to_date = true;
        its.consistent = its.maybe_up_to_date = false;
    });
    assert_string_equal(here.commit().c_str(), "claim");
}

void a_device_turns_a_peer_off_that_does_not_come_back(void**) {
    returned back(true);
    node& here = back.it;
    assert_true(here.arbiter.may_follow_peer());
    here.arbiter.want_primary(true);
    assert_true(here.fenced.empty());
    here.wake_at(here.facts.started + boots_within);
    assert_true(here.fenced == std::vector<node_id>{peer});
    assert_true(here.arbiter.waits_for() == reason::fencing);
    assert_false(here.proposed.has_value()); // it may be alive, and have more
    here.arbiter.fenced(peer, true);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
    assert_true(here.notes == command_list{engine_command::outdate_peer});
    here.wake_at(std::max(here.clock, here.wakes));
    assert_true(here.commands.back() == engine_command::promote_alone);
}

void a_device_that_fails_is_asked_again(void**) {
    returned back(true);
    node& here = back.it;
    here.arbiter.want_primary(true);
    here.wake_at(here.facts.started + boots_within);
    here.arbiter.fenced(peer, false);
    assert_true(here.arbiter.waits_for() == reason::peer_data);
    assert_false(here.proposed.has_value());
    here.wake_at(here.clock + boots_within);
    assert_int_equal(here.fenced.size(), 2);
    here.arbiter.fenced(peer, false);
    // Somebody has mended it, and does not wait.
    here.arbiter.fence_asked(1, fence_cause::link);
    assert_int_equal(here.fenced.size(), 3);
    here.arbiter.fenced(peer, true);
    here.stops_waiting_for_the_peer();
    assert_string_equal(here.commit().c_str(), "claim alone");
}

void a_person_does_not_wait_for_a_peer_to_boot(void**) {
    returned back(true);
    node& here = back.it;
    here.arbiter.want_primary(true, true);
    assert_true(here.fenced == std::vector<node_id>{peer});
}

void a_peer_whose_daemon_is_here_is_not_turned_off(void**) {
    returned back(true);
    node& here = back.it;
    here.kept.primary.reset();
    here.regroup({self, peer, third});
    here.arbiter.want_primary(true, true);
    assert_true(here.arbiter.waits_for() == reason::peer_data);
    assert_true(here.fenced.empty());
}

// Else that one could not be promoted either.
void who_needs_the_peer_leaves_the_place_to_it(void**) {
    returned back(false);
    node& here = back.it;
    here.kept.primary = self;
    here.arbiter.want_primary(true);
    assert_false(here.proposed.has_value());
    here.present = {self, peer, third};
    here.arbiter.timer();
    assert_string_equal(here.commit().c_str(), "resign");
    assert_false(here.proposed.has_value());
}

// It is back before the engine has heard that it was out.
void a_peer_is_put_back_when_the_engine_has_heard_that_it_was_out(void**) {
    returned back(false);
    node& here = back.it;
    here.kept.primary.reset();
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.up_to_date = true; });
    assert_true(here.notes == command_list{engine_command::outdate_peer});
    here.engine([](engine_facts& its) { its.connected = its.peer_up_to_date = true; });
    assert_false(here.proposed.has_value());
    here.arbiter.peer_noted();
    assert_string_equal(here.commit().c_str(), "join 2");
}

// It was killed, and drbdadm goes on with what it was told.
void a_link_that_the_daemon_before_has_dropped_late_is_connected_again(void**) {
    node here;
    here.engine([](engine_facts& its) { its.running = its.connected = its.up_to_date = true; });
    const resource_settings settings = {"data", self, peer, lease, outdate_limit, false, true};
    peer_link link(settings, here);
    assert_true(link.is_back() > here.clock);
    engine_facts apart = here.facts;
    apart.connected = false;
    apart.stands_alone = true;
    here.clock += 10 * outdate_limit;
    link.engine(here.facts, apart);
    assert_true(link.is_dropped());
    here.clock += 30 * outdate_limit;
    assert_int_equal(link.is_back(), never);
    link.engine(here.facts, apart); // by a person
    assert_false(link.is_dropped());
}

void a_primary_that_goes_on_alone_by_force_says_so(void**) {
    returned back(false);
    node& here = back.it;
    here.kept.primary = self;
    here.arbiter.want_primary(true);
    here.engine([](engine_facts& its) {
        its.primary = its.up_to_date = true;
        its.consistent = its.maybe_up_to_date = false;
    });
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_true(here.kept.in_sync == node_set{self});
}

// events2 reports the role and the disk in two lines, and a busy node may pause between them.
void a_forced_promotion_whose_role_is_reported_first_keeps_the_node_in_sync(void**) {
    returned back(false);
    node& here = back.it;
    here.kept.primary = self;
    here.arbiter.want_primary(true);
    here.engine([](engine_facts& its) {
        its.primary = true;
        its.maybe_up_to_date = false;
    });
    assert_false(here.proposed.has_value());
    here.engine([](engine_facts& its) {
        its.up_to_date = true;
        its.consistent = false;
    });
    assert_string_equal(here.commit().c_str(), "leave 2");
}

void a_link_stays_ours_though_the_daemon_stood_still_before_it_heard_of_the_drop(void**) {
    node here;
    resource_settings settings;
    settings.outdate_limit = outdate_limit;
    peer_link link(settings, here);
    link.drop(engine_command::disconnect);
    link.dropped();
    here.clock += 10 * outdate_limit;
    assert_int_equal(link.is_back(), here.clock + outdate_limit);
    assert_true(link.is_dropped());
    here.clock += outdate_limit; // no word has come: the command has failed
    assert_int_equal(link.is_back(), never);
    assert_false(link.is_dropped());
}

void beside_a_peer_without_a_disk_the_record_says_whether_ours_is_current(void**) {
    returned back(true);
    node& here = back.it;
    here.arbiter.fence_asked(1, fence_cause::unconfirmed_disk);
    here.open = false;
    here.arbiter.fence_asked(3, fence_cause::unconfirmed_disk);
    here.open = true;
    here.kept.in_sync = {peer};
    here.arbiter.record_committed();
    here.arbiter.fence_asked(2, fence_cause::unconfirmed_disk);
    assert_true((here.answers ==
                 answer_list{fence_answer::outdated, fence_answer::void_now, fence_answer::self}));
}

// Its resync had ended, and its disk failed just afterwards: the engine's word of both is late.
void a_peer_is_not_put_back_by_a_word_from_before_the_question_about_its_disk(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
    here.arbiter.record_committed();
    here.regroup({self, third});
    here.arbiter.fence_asked(1, fence_cause::disk);
    assert_string_equal(here.commit().c_str(), "leave 2");
    assert_int_equal(here.answers.size(), 1);
    here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
    assert_false(here.is_checking || here.proposed.has_value());
}

// A short resync ends before the handler has reached the daemon.
void a_peer_that_was_resynced_since_the_question_is_put_back_at_once(void**) {
    for (const std::uint64_t reported_call : {6U, 7U}) {
        node here;
        here.is_primary();
        here.kept.in_sync = {self};
        here.engine([](engine_facts& its) { its.peer_up_to_date = false; });
        here.arbiter.record_committed();
        here.arbiter.fence_asked(1, fence_cause::disk, {here.facts.link, 7});
        here.facts.disk_call = reported_call;
        here.engine([](engine_facts& its) { its.peer_up_to_date = true; });
        here.proposed.reset();
        here.arbiter.judged(false);
        const bool is_newer = reported_call == 7;
        assert_int_equal(here.answers.size(), is_newer ? 1 : 0);
        assert_int_equal(here.is_checking || here.proposed.has_value(), is_newer);
    }
}

void a_peer_that_has_left_is_put_back_by_a_report_of_a_later_link(void**) {
    node here;
    here.is_primary();
    here.kept.in_sync = {self};
    here.arbiter.record_committed();
    assert_false(here.is_checking || here.proposed.has_value());
    here.engine([](engine_facts& its) { ++its.link; });
    assert_true(here.is_checking || here.proposed.has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_forced_promotion_whose_role_is_reported_first_keeps_the_node_in_sync),
        cmocka_unit_test(without_a_device_it_waits_for_the_peer),
        cmocka_unit_test(a_device_turns_a_peer_off_that_does_not_come_back),
        cmocka_unit_test(a_device_that_fails_is_asked_again),
        cmocka_unit_test(a_person_does_not_wait_for_a_peer_to_boot),
        cmocka_unit_test(a_peer_whose_daemon_is_here_is_not_turned_off),
        cmocka_unit_test(who_needs_the_peer_leaves_the_place_to_it),
        cmocka_unit_test(a_peer_is_put_back_when_the_engine_has_heard_that_it_was_out),
        cmocka_unit_test(a_link_that_the_daemon_before_has_dropped_late_is_connected_again),
        cmocka_unit_test(a_primary_that_goes_on_alone_by_force_says_so),
        cmocka_unit_test(
            a_link_stays_ours_though_the_daemon_stood_still_before_it_heard_of_the_drop),
        cmocka_unit_test(beside_a_peer_without_a_disk_the_record_says_whether_ours_is_current),
        cmocka_unit_test(a_peer_is_not_put_back_by_a_word_from_before_the_question_about_its_disk),
        cmocka_unit_test(a_peer_that_was_resynced_since_the_question_is_put_back_at_once),
        cmocka_unit_test(a_peer_that_has_left_is_put_back_by_a_report_of_a_later_link),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

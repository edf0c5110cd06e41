// Which daemon delivers a notification, and which changes of a verdict get one.
#include "daemon/supervision/mail_batch.hpp"
#include "daemon/supervision/notice_queue.hpp"
#include "daemon/supervision/verdict_changes.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::supervision;

struct three_queues {
    three_queues() { configured({1, 2, 3}); }
    void configured(const node_set& members) {
        for (node_id each = 1; each <= 3; ++each) {
            queues[each - 1].configured(members.contains(each) ? members : node_set{});
        }
    }
    void deliver(const auto&... message) {
        for (notice_queue& each : queues) {
            each.received(message...);
        }
    }
    // How many notices each node would send now, as digits.
    std::string senders() {
        std::string digits;
        for (notice_queue& each : queues) {
            digits += std::to_string(each.take_due().fresh.size());
        }
        return digits;
    }

    notice_queue queues[3] = {notice_queue(1), notice_queue(2), notice_queue(3)};
};

void one_node_delivers_and_the_next_if_that_one_dies_or_declines(void**) {
    three_queues all;
    all.deliver(notice{7, "failover", "r0", "", ""}, second);
    assert_string_equal(all.senders().c_str(), "100");
    assert_string_equal(all.senders().c_str(), "000");
    all.configured({2, 3});
    assert_string_equal(all.senders().c_str(), "010");
    all.configured({1, 2, 3});
    all.deliver(node_id{2}, notices_handled{{7}, false});
    assert_string_equal(all.senders().c_str(), "001");
}

void what_was_delivered_is_not_repeated_after_a_loss(void**) {
    three_queues all;
    all.deliver(notice{7, "failover", "r0", "", ""}, second);
    all.deliver(node_id{1}, notices_handled{{7}, true});
    all.configured({2, 3});
    assert_string_equal(all.senders().c_str(), "000");
}

void a_state_that_several_nodes_report_is_delivered_once(void**) {
    three_queues all;
    std::uint64_t id = 0;
    for (const char* const state : {"Not safe", "Not safe", "Safe", "Safe", "Not safe"}) {
        all.deliver(notice{++id, "verdict", "r0", "", "", "verdict r0", state}, second);
    }
    assert_string_equal(all.senders().c_str(), "300");
}

void only_a_change_that_lasts_is_reported(void**) {
    const status::verdict safe{urgency::none, status::takeover::automatic, "Safe."};
    const status::verdict unsafe{urgency::soon, status::takeover::not_promised, "Not safe: why."};
    verdict_changes changes;
    instant now = 0;
    const auto reports_within = [&](const status::verdict& verdict, unsigned seconds) {
        std::string all;
        for (; seconds > 0; --seconds) {
            for (const notice& each : changes.observe({{"r0", verdict}}, now += second)) {
                all += each.text;
            }
        }
        return all;
    };
    assert_string_equal(reports_within(unsafe, 70).c_str(), "Not safe: why.");
    changes = {};
    assert_string_equal(reports_within(unsafe, 30).c_str(), "");
    assert_string_equal(reports_within(safe, 1).c_str(), "");
    assert_string_equal(reports_within(unsafe, 3).c_str(), "");
    assert_string_equal(reports_within(safe, 20).c_str(), "");
    assert_string_equal(reports_within(unsafe, 20).c_str(), "Not safe: why.");
    assert_string_equal(reports_within(safe, 20).c_str(), "Safe.");
}

void the_attempts_of_a_failed_service_are_one_failure(void**) {
    three_queues all;
    std::uint64_t id = 0;
    const auto fails = [&](const char* resource, instant now) {
        all.deliver(notice{++id, "service-failed", resource, "", ""}, now);
        return all.senders();
    };
    assert_string_equal(fails("r0", second).c_str(), "100");
    assert_string_equal(fails("r0", 40 * second).c_str(), "000");
    assert_string_equal(fails("r1", 40 * second).c_str(), "100");
    all.deliver(notice{++id, "verdict", "r0", "", "", "verdict r0", "Safe"}, 50 * second);
    assert_string_equal(fails("r0", 60 * second).c_str(), "200");
    assert_string_equal(fails("r1", 40 * second + repeated_notice_after).c_str(), "100");
}

void the_most_urgent_view_comes_first_and_once(void**) {
    three_queues all;
    std::uint64_t id = 0;
    all.deliver(notice{++id, "verdict", "r0", "", "", "verdict r0", "Not safe"}, second);
    for (const char* const state :
         {"Not safe, and needs somebody", "Not safe", "Not safe, and needs somebody"}) {
        all.deliver(notice{++id, "verdict", "r1", "", "", "verdict r1", state}, second);
    }
    const auto due = all.queues[0].take_due().fresh;
    assert_int_equal(due.size(), 2);
    assert_string_equal(due.front().resource.c_str(), "r1");
}

void a_reported_failure_is_not_repeated_by_the_verdict(void**) {
    const status::verdict safe{urgency::none, status::takeover::automatic, "Safe."};
    const status::verdict in_doubt{
        .how = urgency::soon, .sentence = "Doubt.", .is_after_failure = true};
    const status::verdict unsafe{urgency::soon, {}, "Not safe."};
    const status::verdict down{urgency::at_once, {}, "Down."};
    const auto reports = [](bool knows_failures, const std::vector<status::verdict>& each_20_s) {
        verdict_changes changes;
        std::string all;
        for (std::size_t at = 0; at < each_20_s.size() * 20; ++at) {
            for (const notice& each :
                 changes.observe({{"r0", each_20_s[at / 20]}}, at * second,
                                 [=](const std::string&) { return knows_failures; })) {
                all += each.text;
            }
        }
        return all;
    };
    assert_string_equal(reports(true, {safe, in_doubt, safe}).c_str(), "Safe.");
    assert_string_equal(reports(false, {safe, in_doubt, safe}).c_str(), "Doubt.Safe.");
    assert_string_equal(reports(true, {safe, in_doubt, unsafe}).c_str(), "Not safe.");
    assert_string_equal(reports(true, {safe, down, unsafe, down, unsafe, safe}).c_str(),
                        "Down.Safe.");
}

void a_mail_waits_for_the_consequences_of_a_failure_but_not_for_ever(void**) {
    mail_batch mail;
    mail.add({9, "verdict", "r2", "safe", "", "verdict r2", "Safe"}, second);
    mail.add({1, "fencing", "", "fenced", "", "fencing n1", "was fenced"}, second);
    mail.add({2, "failover", "r0", "moved", ""}, 3 * second);
    mail.add({3, "verdict", "r0", "down", "", "verdict r0", "Not safe, and needs somebody"},
             6 * second);
    assert_int_equal(mail.due(), 16 * second);
    mail.add({4, "failover", "r1", "moved", ""}, 15 * second);
    mail.add({5, "verdict", "r0", "unsafe", "", "verdict r0", "Not safe"}, 24 * second);
    assert_int_equal(mail.due(), 31 * second);
    std::string summaries;
    for (const notice& each : mail.notices()) {
        summaries += each.summary + " ";
    }
    assert_string_equal(summaries.c_str(), "unsafe fenced moved moved safe ");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(one_node_delivers_and_the_next_if_that_one_dies_or_declines),
        cmocka_unit_test(what_was_delivered_is_not_repeated_after_a_loss),
        cmocka_unit_test(a_state_that_several_nodes_report_is_delivered_once),
        cmocka_unit_test(the_attempts_of_a_failed_service_are_one_failure),
        cmocka_unit_test(the_most_urgent_view_comes_first_and_once),
        cmocka_unit_test(a_reported_failure_is_not_repeated_by_the_verdict),
        cmocka_unit_test(a_mail_waits_for_the_consequences_of_a_failure_but_not_for_ever),
        cmocka_unit_test(only_a_change_that_lasts_is_reported),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

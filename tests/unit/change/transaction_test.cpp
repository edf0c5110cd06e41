// The transaction on a simulated cluster, whose drivers die and whose actions fail.
#include "daemon/cli/change/transaction.hpp"

#include <random>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::change;

// The step N sets the mark N, and its inverse clears it.
std::vector<step> marking_steps(int count) {
    std::vector<step> all;
    for (int at = 0; at < count; ++at) {
        const std::string mark = std::to_string(at);
        all.push_back({{"set", mark, "Set " + mark}, {"clear", mark, "Clear " + mark}});
    }
    return all;
}

struct cluster final : site {
    std::string name = "a";
    std::set<std::string> online = {"a", "b", "c"};
    journal stored;
    std::set<std::string> marks;
    std::string done;        // the actions so far
    std::string failing;     // the text of an action that does its work, and then fails
    int calls_to_death = -1; // of store() and perform()
    bool dies_after_work = false;
    bool fills_own_disk = false; // by the failing action

    const std::string& self() const override { return name; }
    void tell(const std::string&) override {}

    result<std::set<std::string>> store(const journal& what, revision base) override {
        const bool dies = calls_to_death-- == 0;
        const bool is_taken = may_replace(stored, what, base) && (!dies || dies_after_work);
        stored = is_taken ? decode_journal(encode(what)).value() : stored;
        if (fills_own_disk && done.ends_with(failing + ";")) {
            return (fail)("the disk is full");
        }
        return is_taken && !dies ? result<std::set<std::string>>(online)
                                 : (fail)("lost", {}, {}, code_lost);
    }

    result<> perform(const action& what, journal&) override {
        const bool dies = calls_to_death-- == 0;
        if (!dies || dies_after_work) {
            what.name == "set" ? void(marks.insert(what.arguments))
                               : void(marks.erase(what.arguments));
            done += what.text + (what.nodes.empty() ? ";" : " on " + what.nodes.back() + ";");
        }
        return dies                   ? (fail)("lost", {}, {}, code_lost)
               : what.text == failing ? (fail)("it is broken")
                                      : result<>{};
    }

    result<> begin(std::vector<step> steps, bool keeps_failure = false) {
        journal it = following(stored, stored.id + 1, "mark", std::move(steps));
        it.keeps_failure = keeps_failure;
        return drive(it, *this);
    }

    result<> go_on() {
        journal it = stored;
        return drive(it, *this);
    }
};

void a_failed_step_is_undone_with_those_before_it(void**) {
    cluster it;
    it.failing = "Set 1";
    assert_true(it.begin(marking_steps(3)).has_value());
    assert_string_equal(it.done.c_str(), "Set 0;Set 1;Clear 1;Clear 0;");
    assert_true(it.stored.now == phase::put_back && it.stored.steps.empty());
    assert_string_equal(it.stored.failure.c_str(), "it is broken");
    assert_true(it.begin(marking_steps(3), true).has_value());
    assert_true(it.stored.now == phase::kept && it.marks.size() == 2);
}

void the_others_learn_of_a_failure_that_the_driver_cannot_store(void**) {
    cluster it;
    it.failing = "Set 0";
    it.fills_own_disk = true;
    assert_false(it.begin(marking_steps(2)).has_value());
    assert_true(it.stored.now == phase::backward);
}

void after_a_final_step_a_failure_waits_for_the_administrator(void**) {
    cluster it;
    std::vector<step> steps = marking_steps(3);
    steps[1].is_final = true;
    it.failing = "Set 2";
    assert_true(it.begin(steps).has_value());
    assert_true(it.stored.is_stuck && !it.stored.can_be_put_back());
    assert_false(should_take_over(it.stored, "b", it.online));
    it.failing.clear();
    assert_true(it.go_on().has_value() && it.stored.now == phase::finished);
    assert_string_equal(it.done.c_str(), "Set 0;Set 1;Set 2;Set 2;");
}

void a_condition_is_checked_again_by_the_next_driver(void**) {
    cluster it;
    std::vector<step> steps = marking_steps(1);
    steps[0].is_final = true;
    steps[0].forward.condition = {"set", "checked"};
    it.calls_to_death = 2; // after the first store and the condition
    assert_false(it.begin(steps).has_value());
    assert_true(it.marks == std::set<std::string>{"checked"});
    it.marks.clear();
    it.failing = "Set 0"; // the condition has the text of its action
    assert_true(it.go_on().has_value() && it.stored.is_open());
    assert_true(it.marks == std::set<std::string>{"checked"});
    it.failing.clear();
    assert_true(it.go_on().has_value() && it.stored.now == phase::finished);
    assert_true(it.marks.contains("0"));
}

void an_offline_node_is_needed_or_catches_up(void**) {
    cluster it;
    std::vector<step> steps = marking_steps(2);
    steps[0].inverse = {"clear", "0", "Clear 0", place::nodes, {"b", "c"}, if_offline::deferred};
    steps[1].forward = {"set", "1", "Set 1", place::nodes, {"c"}};
    it.online.erase("c");
    assert_true(it.begin(steps, true).has_value() && it.stored.now == phase::put_back);
    assert_string_equal(it.stored.failure.c_str(), "c is offline");
    it.online.insert("c");
    assert_true(should_take_over(it.stored, "c", it.online));
    assert_true(it.begin(marking_steps(1)).has_value() && it.stored.deferred.empty());
    assert_string_equal(it.done.c_str(), "Set 0;Clear 1;Clear 0 on b;Clear 0 on c;Set 0;");
}

void an_action_of_one_node_is_handed_to_it(void**) {
    cluster it;
    std::vector<step> steps = marking_steps(2);
    steps[1].forward = {"set", "1", "Set 1", place::driver_on_node, {"b"}};
    assert_true(it.begin(steps).has_value() && it.stored.is_open() && it.stored.driver.empty());
    assert_false(should_take_over(it.stored, "c", it.online));
    assert_true(should_take_over(it.stored, it.name = "b", it.online));
    assert_true(it.go_on().has_value() && it.stored.now == phase::finished);
}

void a_driver_that_has_missed_a_revision_does_nothing(void**) {
    cluster it;
    const journal earlier = it.stored;
    assert_true(it.begin(marking_steps(1)).has_value());
    journal late = following(earlier, 7, "late", marking_steps(2));
    assert_false(drive(late, it).has_value());
    assert_string_equal(it.done.c_str(), "Set 0;");
}

void any_deaths_of_drivers_end_in_the_old_or_the_new_state(void**) {
    for (unsigned seed = 0; seed < 200; ++seed) {
        std::mt19937 random(seed);
        cluster it;
        it.failing = "Set " + std::to_string(random() % 10);
        do {
            it.calls_to_death = static_cast<int>(random() % 6);
            it.dies_after_work = random() % 2 == 0;
            (void)(it.stored.id == 0 ? it.begin(marking_steps(5)) : it.go_on());
        } while (it.stored.id == 0 || it.stored.is_open());
        const bool has_failed = it.failing < "Set 5";
        assert_true(it.stored.now == (has_failed ? phase::put_back : phase::finished));
        assert_int_equal(it.marks.size(), has_failed ? 0 : 5);
    }
}

void a_damaged_journal_is_refused(void**) {
    journal it = following({}, 1, "mark", marking_steps(2));
    assert_true(decode_journal(encode(it)) == it);
    assert_false(decode_journal(encode(it) + std::string(journal_bytes_max, ' ')).has_value());
    it.position = 2;
    assert_false(decode_journal(encode(it)).has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_step_is_undone_with_those_before_it),
        cmocka_unit_test(the_others_learn_of_a_failure_that_the_driver_cannot_store),
        cmocka_unit_test(after_a_final_step_a_failure_waits_for_the_administrator),
        cmocka_unit_test(a_condition_is_checked_again_by_the_next_driver),
        cmocka_unit_test(an_offline_node_is_needed_or_catches_up),
        cmocka_unit_test(an_action_of_one_node_is_handed_to_it),
        cmocka_unit_test(a_driver_that_has_missed_a_revision_does_nothing),
        cmocka_unit_test(any_deaths_of_drivers_end_in_the_old_or_the_new_state),
        cmocka_unit_test(a_damaged_journal_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

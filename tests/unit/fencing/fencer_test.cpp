// From the question to turn a node off to the answer, through every way that there is.
#include <chrono>
#include <cstring>
#include <filesystem>
#include <string>

#include "daemon/fencing/cluster_conf.hpp"
#include "unit/fencing/world.hpp"

namespace {

using namespace lockstep::fencing;
using namespace std::chrono_literals;
using health = device_facts::health;

void one_device_turns_its_node_off(void**) {
    world its;
    its.node_called("beta", {"b"});
    assert_true(its.start().has_device(2));
    assert_false(its.under_test->has_device(1));
    const outcome what = its.fenced(2);
    assert_true(what.done);
    assert_string_equal(what.how.c_str(), "m1/b");
    assert_string_equal(its.log().c_str(), "b:reboot ");
    const node_facts beta = its.under_test->facts().nodes.at(1);
    assert_true(beta.last->done && beta.last->how == "m1/b" && beta.methods.at(0) == "m1: b");
    const outcome none = its.fenced(1);
    assert_false(none.done);
    contains(none.text, "no fence device");
}

// What fails, hangs, is not there or says "off already" where a success was asked for, is no
// success.
void only_an_agents_word_of_success_counts(void**) {
    world its;
    its.settings.limit = 3s;
    its.node_called("beta", {"fails", "hangs", "lost", "odd", "good"});
    its.settings.devices.at(2).agent = "fence_nobody_has";
    its.put("fails.reboot", "echo no route >&2; exit 1");
    its.put("hangs.reboot", "sleep 1000");
    its.put("odd.reboot", "exit 2");
    its.start();
    const outcome what = its.fenced(2);
    assert_true(what.done);
    assert_string_equal(what.how.c_str(), "m5/good");
    assert_string_equal(its.log().c_str(), "fails:reboot hangs:reboot odd:reboot good:reboot ");
    contains(its.problems, "m1/fails: reboot: exit code 1: no route");
    contains(its.problems, "m2/hangs: reboot: killed because it took too long");
    contains(its.problems, "fence_nobody_has");
    contains(its.problems, "package fence-agents");
    contains(its.problems, "m4/odd: reboot: exit code 2");
}

void it_tries_again_and_says_why_it_gave_up(void**) {
    world its;
    its.settings.retries = 1;
    its.node_called("alpha", {"a"});
    its.node_called("beta", {"b"});
    its.put("a.reboot", "rm a.reboot; exit 1");
    its.put("b.reboot", "echo broken >&2; exit 1");
    its.start();
    assert_true(its.fenced(1).done);
    const outcome failed = its.fenced(2);
    assert_false(failed.done);
    assert_string_equal(failed.text.c_str(), "m1/b: reboot: exit code 1: broken");
    assert_string_equal(its.log().c_str(), "a:reboot a:reboot b:reboot b:reboot ");
}

void two_power_supplies(void**) {
    world its;
    its.node_called("beta", {"a+b"});
    its.put("a.on", "until [ -e go ]; do sleep 0.02; done");
    its.start();
    const outcome what = its.fenced(2);
    assert_true(what.done); // though it takes its time to be on again
    assert_string_equal(what.how.c_str(), "m1/a+b");
    its.until([&] { return its.log() == "a:off b:off a:on "; });
    // It is on again soon, so who asks now waits for the end, and has it turned off again.
    its.under_test->members({1, 2});
    its.fence(2);
    its.put("go", "");
    its.until([&] { return its.outcomes.size() == 2; });
    const std::string both_again = "a:off b:off a:on b:on a:off b:off ";
    assert_string_equal(its.log().substr(0, both_again.size()).c_str(), both_again.c_str());
}

void what_was_just_done_is_not_done_again(void**) {
    world its;
    its.node_called("beta", {"b"});
    its.start().members({1});
    assert_true(its.fenced(2).done);
    const outcome again = its.fenced(2);
    assert_true(again.done);
    assert_string_equal(again.how.c_str(), "m1/b");
    assert_string_equal(its.log().c_str(), "b:reboot ");
    its.under_test->members({1, 2});
    assert_true(its.fenced(2).done);
    assert_string_equal(its.log().c_str(), "b:reboot b:reboot ");
}

void questions_for_one_node_are_one_and_nodes_do_not_wait_for_each_other(void**) {
    world its;
    its.node_called("alpha", {"a"});
    its.node_called("beta", {"b"});
    its.put("a.reboot", "until [ -e go ]; do sleep 0.02; done");
    its.start();
    its.fence(1);
    its.fence(1);
    its.fence(2);
    its.until([&] { return its.outcomes.size() == 1; });
    assert_string_equal(its.outcomes[0].how.c_str(), "m1/b");
    its.put("go", "");
    its.until([&] { return its.outcomes.size() == 3; });
    assert_true(its.outcomes[1].done && its.outcomes[2].done);
    assert_int_equal(its.log().size(), std::string("a:reboot b:reboot ").size());
}

void a_node_that_is_back_in_time_is_left_alone(void**) {
    world its;
    its.node_called("beta", {"b"});
    its.settings.nodes[0].delay = 60s;
    its.start().members({1, 2});
    its.under_test->members({1});
    its.fence(2);
    its.until([&] { return its.under_test->facts().nodes.at(1).at_work; });
    its.under_test->members({1, 2});
    its.until([&] { return its.outcomes.size() == 1; });
    assert_false(its.outcomes[0].done);
    contains(its.outcomes[0].text, "rejoined");
    assert_string_equal(its.log().c_str(), "");
}

void a_broken_device_is_told_before_it_is_needed(void**) {
    world its;
    its.settings.monitor_interval = 1s;
    its.node_called("beta", {"bad", "good", "off"});
    its.node_called("gamma", {"good"});
    its.settings.devices[0].options["tto"] = "x";
    its.put("bad.monitor", "echo no route >&2; exit 1");
    its.put("off.monitor", "exit 2");
    its.start();
    const auto found = [&](std::size_t at) { return its.under_test->facts().devices.at(at); };
    its.until([&] { return found(2).is == health::good; });
    assert_true(found(0).is == health::broken && found(1).is == health::good);
    contains(found(0).complaint, "no route");
    contains(its.problems, "fence device bad does not work");
    contains(its.problems, "no option 'tto': did you mean 'to'?");
    contains(its.problems, "f:2: there is no node 'gamma'");
    std::filesystem::remove(its.directory / "bad.monitor");
    its.until([&] { return found(0).is == health::good; });
    contains(its.notes, "fence device bad works again");
}

void a_device_that_has_never_passed_its_check_proves_nothing(void**) {
    world its;
    its.settings.monitor_interval = 3600s;
    its.node_called("beta", {"blind", "good"});
    its.put("blind.monitor", "echo no such outlet >&2; exit 1");
    its.start();
    assert_string_equal(its.fenced(2).how.c_str(), "m2/good");
    contains(its.problems, "m1/blind: the device has never passed its check: exit code 1: no such");
    assert_true(its.log().find("blind:reboot") == std::string::npos);
}

// --- storage fencing ---

// The device "disk" fences both nodes, each by the plug of its name.
void use_storage_agent(world& its, const std::string& attributes) {
    std::string script = agent_script;
    const std::string no_actions = "<actions/>";
    script.replace(script.find(no_actions), no_actions.size(),
                   "<actions><action name=\"on\" " + attributes +
                       R"(/><action name="off"/><action name="status"/></actions>)");
    its.put("agent", script);
    for (const char* const name : {"alpha", "beta"}) {
        its.node_called(name, {"disk"});
        its.settings.nodes.back().methods[0].uses[0].options["plug"] = name;
    }
}

void fencing_waits_for_unfencing_and_never_lets_the_victim_in(void**) {
    world its;
    use_storage_agent(its, R"(automatic="1" on_target="1")");
    its.device_called("power");
    its.put("plain", agent_script);
    ::chmod((its.directory / "plain").c_str(), 0700);
    its.settings.devices.back().agent = its.directory / "plain";
    its.settings.nodes[1].methods[0].uses.push_back({"power", {}, power::off, "f:4"});
    its.start().members({1, 2});
    assert_true(its.fenced(2).done);
    its.until([&] { return !its.under_test->facts().nodes.at(1).at_work; });
    assert_string_equal(its.log().c_str(), "alpha:on beta:off alpha:status power:off ");
}

void a_device_is_not_used_after_a_failed_unfencing(void**) {
    world its;
    use_storage_agent(its, R"(automatic="1")");
    its.put("alpha.on", "echo no such disk >&2; exit 1");
    its.start().members({1, 2});
    contains(its.fenced(2).text, "unfencing of this node failed: exit code 1: no such disk");
    assert_true(its.under_test->facts().devices.at(0).is == health::broken);
    assert_string_equal(its.log().c_str(), "alpha:on ");
}

void an_unfencing_that_outlasts_the_majority_is_void(void**) {
    world its;
    use_storage_agent(its, R"(automatic="1")");
    its.put("alpha.on", "sleep 1000");
    its.start().members({1, 2});
    its.until([&] { return its.log() == "alpha:on "; });
    its.under_test->members({1});
    contains(its.fenced(2).text, "needs a majority");
    assert_string_equal(its.log().c_str(), "alpha:on ");
}

void the_unfence_section_of_cluster_conf_is_run(void**) {
    world its;
    its.node_called("alpha", {"port"});
    const auto read = parse_cluster_conf(R"(<cluster><clusternodes><clusternode name="alpha">
        <unfence><device name="port" plug="7" action="on"/></unfence></clusternode></clusternodes>
        <fencedevices><fencedevice name="port" agent="x"/></fencedevices></cluster>)",
                                         "c");
    its.settings.nodes[0].unfence = read->nodes.at(0).fencing.unfence;
    its.start().members({1, 2});
    its.until([&] { return !its.notes.empty(); });
    assert_string_equal(its.log().c_str(), "7:on ");
}

// --- Pacemaker ---

void pacemaker_is_asked_first_and_never_beside_us(void**) {
    world its;
    its.settings.pacemaker = true;
    its.node_called("beta", {"b"});
    its.put("events", "runs yes\ndevice alpha no\ndevice beta yes\n");
    its.put("answer", "exit 0");
    its.start();
    its.until([&] { return its.under_test->facts().nodes.at(1).pacemaker; });
    assert_true(its.under_test->facts().pacemaker_runs);
    assert_false(its.under_test->has_device(1));
    assert_string_equal(its.fenced(2).how.c_str(), "pacemaker");
    its.under_test->members({1, 2});
    its.put("answer", "echo refused >&2; exit 1");
    const outcome failed = its.fenced(2);
    assert_false(failed.done);
    contains(failed.text, "refused");
    assert_string_equal(its.log().c_str(), "pacemaker:beta:reboot pacemaker:beta:reboot ");
}

void pacemaker_is_asked_for_what_it_does_by_itself(void**) {
    world its;
    its.settings.pacemaker = true;
    its.put("events", "runs yes\naction off\ndevice beta yes\n");
    its.put("answer", "exit 0");
    its.start();
    its.until([&] { return its.under_test->has_device(2); });
    assert_true(its.fenced(2).done);
    assert_string_equal(its.log().c_str(), "pacemaker:beta:off ");
}

void without_an_answer_of_pacemaker_it_is_our_device(void**) {
    world its;
    its.settings.pacemaker = true;
    its.node_called("beta", {"b"});
    its.put("events", "runs yes\ndevice beta yes\n");
    its.put("answer", "exit 3");
    its.start();
    its.until([&] { return its.under_test->facts().nodes.at(1).pacemaker; });
    assert_string_equal(its.fenced(2).how.c_str(), "m1/b");
    assert_string_equal(its.log().c_str(), "pacemaker:beta:reboot b:reboot ");
}

// It is there, and is no "no Pacemaker": a lost node would not be turned off, and nobody would
// know.
void a_pacemaker_that_can_not_be_asked_is_told_of(void**) {
    world its;
    its.settings.pacemaker = true;
    its.put("client", "#!/bin/sh\necho libstonithd.so.57 is too new >&2\nexit 4\n");
    its.start();
    its.until([&] { return its.problems.find("too new") != std::string::npos; });
    const auto facts = its.under_test->facts();
    assert_int_equal(facts.devices.size(), 1);
    assert_true(facts.devices[0].is == device_facts::health::broken);
    assert_string_equal(facts.devices[0].complaint.c_str(), "libstonithd.so.57 is too new");
    const outcome what = its.fenced(2);
    assert_false(what.done);
    assert_non_null(std::strstr(what.text.c_str(), "too new"));
}

void what_pacemaker_has_fenced_counts_until_somebody_joins(void**) {
    world its;
    its.settings.pacemaker = true;
    its.node_called("beta", {"b"});
    its.put("events", "runs yes\nfenced beta\n");
    its.start();
    its.until([&] { return its.found_off.contains(2); });
    assert_string_equal(its.fenced(2).how.c_str(), "pacemaker");
    assert_string_equal(its.log().c_str(), "");
    its.under_test->members({1, 2});
    its.under_test->members({1});
    assert_string_equal(its.fenced(2).how.c_str(), "m1/b");
}

void a_monitor_that_refuses_its_arguments_is_broken(void**) {
    world its;
    its.settings.monitor_interval = 1s;
    its.node_called("beta", {"cloud"});
    its.put("cloud.monitor", "echo cannot read the key file >&2; exit 2");
    its.start();
    its.until([&] { return its.under_test->facts().devices.at(0).is == health::broken; });
    contains(its.problems, "cannot read the key file");
}

void a_hung_device_is_reported_before_its_agent_reaches_the_limit(void**) {
    world its;
    its.settings.monitor_interval = 1s;
    its.settings.limit = 3600s;
    its.node_called("beta", {"switch"});
    its.start();
    const auto found = [&] { return its.under_test->facts().devices.at(0).is; };
    its.until([&] { return found() == health::good; });
    const auto script = its.directory / "switch.monitor";
    its.put("switch.monitor", "while [ -e " + script.string() + " ]; do sleep 0.1; done");
    its.until([&] { return found() == health::broken; });
    contains(its.problems, "fence device switch does not answer");
    std::filesystem::remove(script);
    its.until([&] { return found() == health::good; });
}

void a_device_that_hangs_in_its_first_check_is_reported(void**) {
    world its;
    its.settings.monitor_interval = 1s;
    its.settings.limit = 3600s;
    its.node_called("beta", {"switch"});
    const auto script = its.directory / "switch.monitor";
    its.put("switch.monitor", "while [ -e " + script.string() + " ]; do sleep 0.1; done");
    its.start();
    const auto found = [&] { return its.under_test->facts().devices.at(0).is; };
    its.until([&] { return found() == health::broken; });
    contains(its.problems, "fence device switch does not answer: its first check takes more");
    std::filesystem::remove(script);
    its.until([&] { return found() == health::good; });
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(one_device_turns_its_node_off),
        cmocka_unit_test(only_an_agents_word_of_success_counts),
        cmocka_unit_test(it_tries_again_and_says_why_it_gave_up),
        cmocka_unit_test(two_power_supplies),
        cmocka_unit_test(what_was_just_done_is_not_done_again),
        cmocka_unit_test(questions_for_one_node_are_one_and_nodes_do_not_wait_for_each_other),
        cmocka_unit_test(a_node_that_is_back_in_time_is_left_alone),
        cmocka_unit_test(a_broken_device_is_told_before_it_is_needed),
        cmocka_unit_test(a_device_that_has_never_passed_its_check_proves_nothing),
        cmocka_unit_test(fencing_waits_for_unfencing_and_never_lets_the_victim_in),
        cmocka_unit_test(a_device_is_not_used_after_a_failed_unfencing),
        cmocka_unit_test(an_unfencing_that_outlasts_the_majority_is_void),
        cmocka_unit_test(the_unfence_section_of_cluster_conf_is_run),
        cmocka_unit_test(pacemaker_is_asked_first_and_never_beside_us),
        cmocka_unit_test(pacemaker_is_asked_for_what_it_does_by_itself),
        cmocka_unit_test(without_an_answer_of_pacemaker_it_is_our_device),
        cmocka_unit_test(a_pacemaker_that_can_not_be_asked_is_told_of),
        cmocka_unit_test(what_pacemaker_has_fenced_counts_until_somebody_joins),
        cmocka_unit_test(a_monitor_that_refuses_its_arguments_is_broken),
        cmocka_unit_test(a_hung_device_is_reported_before_its_agent_reaches_the_limit),
        cmocka_unit_test(a_device_that_hangs_in_its_first_check_is_reported),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Valid files that do not mean what they seem to.
#include "daemon/cli/lint/agents.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/handlers/rules.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

std::vector<lint::mistake> mistakes_in(const std::string& text, bool has_sendmail = true) {
    return lint::find_mistakes(
        text, "f",
        {{"alpha", "beta", "gamma"},
         {{"lockstep:service", {"units", "check"}}, {"fence_x", {"ip", "password", "power_wait"}}},
         has_sendmail});
}

std::string in_services(const std::string& text) {
    return "resource a { services { " + text + " } }";
}

void finds(const std::string& text, const char* part, bool has_sendmail = true) {
    const auto document = settings::parse_document(text, "f").value();
    assert_true(daemon::policies::read(document) && handlers::read_rules(document));
    const auto all = mistakes_in(text, has_sendmail);
    const std::string said = all.empty() ? "nothing" : all.front().what.text();
    if (all.size() != 1 || said.find(part) == std::string::npos ||
        said.find("hunter2") != std::string::npos) {
        fail_msg("%s: %zu, the first is %s", text.c_str(), all.size(), said.c_str());
    }
}

void a_statement_that_replaces_another_is_named(void**) {
    finds("resource a { services { unit a; }\nservices { unit b; } }",
          "f:2: this 'services' replaces that of line 1");
    finds("resource a { exclude beta; exclude gamma; }", "list all nodes in one statement");
    finds("resource a { prefer beta; prefer gamma; }", "this 'prefer' replaces");
    finds("common { promotion self; } common { promotion manual; }", "this 'promotion' replaces");
    finds("resource a { exclude gamma; } common { exclude alpha; }", "resource a may run on alpha");
    finds(in_services("restarts 1; unit a; restarts 2;"), "this 'restarts' replaces");
    finds(in_services("command a { start a; start b; stop c; monitor d; }"), "this 'start'");
    finds(in_services("ocf lockstep:service { units a; units b; }"), "this 'units' replaces");
    finds("resource a { rehearse weekly { check a; check b; } }", "join the two commands by &&");
    finds("handlers { notify mail root; notify log; }", "this 'notify' replaces");
    finds("handlers { limit 5; } common { handlers { limit 6; } }", "this 'limit' replaces");
    finds("handlers { split-brain { then demote; } split-brain { then nothing; } }", "this 'then'");
    finds("fencing { action off; } fencing { action reboot; }", "this 'action' replaces");
    finds("fencing { node alpha { agent fence_x; delay 1; delay 2; } }", "this 'delay' replaces");
}

void a_missing_semicolon_is_named(void**) {
    finds("resource a { prefer alpha\n exclude beta; }", "f:1: 'prefer' has no semicolon");
    finds(in_services("mount /dev/drbd0 /srv\n unit a;"), "'mount' has no semicolon");
    finds("common\nresource a { promotion self; }", "applies to all resources");
    assert_string_equal(
        mistakes_in("resource a { prefer alpha exclude beta; }").at(0).what.remedy.c_str(),
        "add the missing ; before that word");
}

void each_name_is_checked(void**) {
    finds("resource a { prefer Alpha; }", "'Alpha', which corosync.conf does not list");
    finds("common { prefer alpha, beta; }", "without commas: alpha beta gamma");
    finds("common { exclude alpha.example.com; }", "does not list");
    finds("fencing { node Beta { agent fence_x; } }", "'Beta'");
    finds(in_services("ocf lockstep:service { units a; chek hunter2; }"), "did you mean 'check'?");
    finds(in_services("ocf lockstep:service { units a; start_limit 5; }"), "'start-limit'?");
    finds("fencing { device d { agent fence_x; } node beta { device d { pasword hunter2; } } }",
          "did you mean 'password'?");
    finds("fencing { node beta { agent fence_x; password a;hunter2 b; } }", "no parameter '***'");
}

void quotes_and_hidden_characters_are_named(void**) {
    finds("fencing { node beta { agent fence_x; password 'hunter2'; } }", "single quotes");
    finds(in_services("command \"a\x1b[2J\" { start a; stop b; monitor c; }"), "control character");
    finds(in_services("mount /dev/drbd0 /srv/my data ext4;"), "takes 'data' for the type");
    finds("# a comment\rcommon { promotion self; }\r\n", "f:1: a carriage return");
    finds("handlers { notify mail root; }", "no program sendmail", false);
}

void what_adds_up_or_is_meant_is_no_mistake(void**) {
    assert_true(mistakes_in(R"(
        common { exclude alpha; promotion self; handlers { notify mail root; } }
        handlers { notify mail me; verdict { notify log; }
                   split-brain { then freeze; then demote; } }
        resource a { exclude alpha gamma; with b; with c; promotion manual;
            move-back no; move-back no;
            prefer alpha
                   beta;
            handlers { notify log; notify mail you; }
            services { restarts 1; unit a { restarts 2; } unit b { restarts 3; }
                ocf lockstep:service { units a; check "'a b'"; start-limit 5; trace_ra 1; }
                ocf other:agent { anything 1; } } }
        fencing { node alpha { agent fence_x; power-wait 1; delay 1; }
                  node beta { agent fence_x; delay 2; } }
        )")
                    .empty());
    assert_true(mistakes_in("# a\r\ncommon { } # b\r\n").empty());
    assert_true(mistakes_in("# a\rcommon { } # b\r").empty());
}

void only_a_further_mistake_is_new(void**) {
    const auto count_new = [](const std::string& before, const std::string& after) {
        auto accepted = mistakes_in(before);
        int count = 0;
        for (const lint::mistake& each : mistakes_in(after)) {
            count += lint::take_accepted(each, accepted) ? 0 : 1;
        }
        return count;
    };
    const std::string old = "resource a { prefer Alpha; services { } services { } ";
    assert_int_equal(count_new(old + "}", "\n\nresource b { }" + old + "move-back yes; }"), 0);
    assert_int_equal(count_new(old + "}", old + "services { } }"), 1);
    assert_int_equal(count_new(old + "}", old + "} resource b { prefer Alpha; }"), 1);
}

void a_real_agent_names_its_parameters(void**) {
    const std::string text =
        in_services("ocf heartbeat:Dummy { state a; stat b; } ocf no:such { c d; }");
    lint::surroundings around;
    lint::ask_agents(settings::parse_document(text, "f").value(), around);
    const auto all = lint::find_mistakes(text, "f", around);
    assert_int_equal(all.size(), 1);
    assert_string_equal(all[0].what.what.c_str(),
                        "the agent heartbeat:Dummy has no parameter 'stat'");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_statement_that_replaces_another_is_named),
        cmocka_unit_test(a_missing_semicolon_is_named),
        cmocka_unit_test(each_name_is_checked),
        cmocka_unit_test(quotes_and_hidden_characters_are_named),
        cmocka_unit_test(what_adds_up_or_is_meant_is_no_mistake),
        cmocka_unit_test(only_a_further_mistake_is_new),
        cmocka_unit_test(a_real_agent_names_its_parameters),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// What a plan does to the node, in which order, and what the engine is answered. The node is a
// record: programs end as the test says, and nothing is ever reset.
#include <algorithm>
#include <cstring>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/handlers/carry_out.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::handlers;

error failure(const char* what) {
    error made;
    made.what = what;
    return made;
}

class recorded_node final : public node_ports {
public:
    daemon::child_end run(const daemon::program& what) override {
        // The shell has its command in the environment.
        const std::string line = what.words.front() == "/bin/sh"
                                     ? what.environment.front()
                                     : fmt::format("{}", fmt::join(what.words, " "));
        acts.push_back(line);
        inputs.push_back(what.input);
        limits.push_back(what.limit);
        const bool fails = std::ranges::any_of(
            failing, [&](const std::string& each) { return line.find(each) != line.npos; });
        daemon::child_end end;
        end.exit_code = fails ? 17 : 0;
        end.complaint = fails ? "it is in use by postgres://me:hunter2@db/a" : "";
        return end;
    }
    result<> look(const std::string& resource, std::chrono::seconds) override {
        acts.push_back("look " + resource);
        if (failing.contains("look")) {
            return tl::unexpected(failure("no daemon"));
        }
        return {};
    }
    error reset(reset_kind how) override {
        acts.emplace_back(how == reset_kind::boot_again ? "RESET" : "OFF");
        return failure("a test does not reset");
    }
    void log(bool, const std::string& line) override {
        acts.emplace_back("log");
        logged += line + "\n";
    }

    std::string in_order() const { return fmt::format("{}", fmt::join(acts, " | ")); }
    bool has_logged(const char* text) const { return std::strstr(logged.c_str(), text) != nullptr; }

    std::set<std::string> failing;
    std::vector<std::string> acts;
    std::vector<std::string> inputs;
    std::vector<std::chrono::milliseconds> limits;
    std::string logged;
};

occasion at(handler what) {
    return read_occasion(what, "alpha", "r0", [](const char*) { return nullptr; });
}

int carry_out_by(const std::string& text, handler what, recorded_node& node) {
    const auto by = settings::parse_document(text, "f").and_then(read_rules);
    assert_true(by.has_value());
    const occasion when = at(what);
    return carry_out(decide(when, *by), when, node);
}

void nothing_configured_is_success(void**) {
    for (const handler_entry& each : all_handlers()) {
        recorded_node node;
        assert_int_equal(carry_out_by("", each.what, node), 0);
        assert_true(node.in_order().find("RESET") == std::string::npos);
        assert_true(node.has_logged("resource r0"));
    }
}

void people_hear_what_was_done(void**) {
    recorded_node node;
    const char* const text = "handlers { split-brain { notify mail root; then demote; } }";
    assert_int_equal(carry_out_by(text, handler::split_brain, node), 0);
    assert_string_equal(node.in_order().c_str(),
                        "/usr/lib/drbd/scripts/drbd-service-shim.sh sync r0 | "
                        "drbdadm secondary --force r0 | log | sendmail -i -t");
    const std::string& mail = node.inputs.back();
    assert_true(mail.starts_with("To: root\nSubject: alpha: resource r0: split-brain\n\n"));
    assert_non_null(std::strstr(mail.c_str(), "What was done: this node is demoted"));
}

void a_step_that_fails_leads_to_the_way_out(void**) {
    recorded_node node;
    node.failing = {"secondary"};
    assert_int_equal(carry_out_by("", handler::pri_lost_after_sb, node), 1);
    // Not connected: it is Primary still. The log has it before it is reset.
    assert_string_equal(node.in_order().c_str(),
                        "drbdadm secondary --force r0 | log | RESET | log");
    assert_true(node.has_logged("demote failed: exit code 17: it is in use"));
    assert_true(node.has_logged("a test does not reset"));
}

void a_reset_waits_for_those_who_are_told_but_not_long(void**) {
    recorded_node node;
    const char* const text =
        "handlers { notify mail root; limit 600; quorum-lost { then power-off; } }";
    assert_int_equal(carry_out_by(text, handler::quorum_lost, node), 1);
    assert_string_equal(node.in_order().c_str(), "log | sendmail -i -t | OFF | log");
    assert_true(node.limits.back() <= std::chrono::seconds(10));
}

void fencing_itself_waits_for_nobody(void**) {
    recorded_node node;
    const char* const text = "handlers { notify mail root; quorum-lost { then fence-self; } }";
    carry_out_by(text, handler::quorum_lost, node);
    assert_true(node.in_order().starts_with("log | RESET"));
}

void only_what_is_required_refuses_a_resync(void**) {
    const char* const text = "handlers { notify mail root; before-resync-target {"
                             " require \"snapshot\"; then run \"prepare\"; } }";
    recorded_node good;
    assert_int_equal(carry_out_by(text, handler::before_resync_target, good), 0);
    assert_string_equal(
        good.in_order().c_str(),
        "LOCKSTEP_COMMAND=snapshot | LOCKSTEP_COMMAND=prepare | log | sendmail -i -t");
    recorded_node harmless;
    harmless.failing = {"prepare", "sendmail"};
    assert_int_equal(carry_out_by(text, handler::before_resync_target, harmless), 0);
    assert_true(harmless.has_logged("root was not told"));
    recorded_node bad;
    bad.failing = {"snapshot"};
    assert_int_equal(carry_out_by(text, handler::before_resync_target, bad), 1);
    assert_string_equal(bad.in_order().c_str(), "LOCKSTEP_COMMAND=snapshot | log | sendmail -i -t");
    assert_true(bad.has_logged("refused, for 'snapshot' failed"));
    recorded_node discreet;
    discreet.failing = {"hunter2"};
    carry_out_by(R"(handlers { notify command "curl -u me:hunter2 x"; before-resync-target {
                    require "mysql -phunter2"; } })",
                 handler::before_resync_target, discreet);
    assert_true(discreet.has_logged("'mysql -p***' failed"));
    assert_false(discreet.has_logged("hunter2"));
}

void programs_have_their_limit(void**) {
    recorded_node node;
    carry_out_by("handlers { limit 5; out-of-sync { then run x; } }", handler::out_of_sync, node);
    assert_true(node.limits.at(0) == std::chrono::seconds(5));
    recorded_node without;
    carry_out_by("handlers { out-of-sync { then run x; } }", handler::out_of_sync, without);
    assert_true(without.limits.at(0) == limit_default);
}

void settings_that_nobody_can_read_lead_to_no_action(void**) {
    recorded_node node;
    assert_int_equal(carry_out(with_unknown_rules(), at(handler::pri_lost), node), 0);
    assert_string_equal(node.in_order().c_str(), "log");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(nothing_configured_is_success),
        cmocka_unit_test(people_hear_what_was_done),
        cmocka_unit_test(a_step_that_fails_leads_to_the_way_out),
        cmocka_unit_test(a_reset_waits_for_those_who_are_told_but_not_long),
        cmocka_unit_test(fencing_itself_waits_for_nobody),
        cmocka_unit_test(only_what_is_required_refuses_a_resync),
        cmocka_unit_test(programs_have_their_limit),
        cmocka_unit_test(settings_that_nobody_can_read_lead_to_no_action),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

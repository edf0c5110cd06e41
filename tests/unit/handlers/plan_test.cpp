// What is done when a handler is called: by default, by lockstep.conf, and for one resource.
#include <cstring>
#include <map>
#include <string>

#include "daemon/handlers/notice.hpp"
#include "daemon/handlers/plan.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::handlers;

occasion called(handler what, const std::string& resource = "r0") {
    const std::map<std::string, std::string> environment = {{"DRBD_VOLUME", "1"},
                                                            {"DRBD_MINOR", "3"},
                                                            {"DRBD_LL_DISK", "/dev/sdb1"},
                                                            {"DRBD_PEER", "beta"}};
    return read_occasion(what, "alpha", resource, [&](const char* name) {
        const auto found = environment.find(name);
        return found == environment.end() ? nullptr : found->second.c_str();
    });
}

result<rules> read(const std::string& text) {
    return settings::parse_document(text, "f").and_then(read_rules);
}

plan planned(handler what, const std::string& text, const std::string& resource = "r0") {
    const auto by = read(text);
    if (!by) {
        fail_msg("%s", by.error().text().c_str());
    }
    return decide(called(what, resource), *by);
}

void by_default_only_a_primary_that_lost_gives_way(void**) {
    for (const handler_entry& each : all_handlers()) {
        const plan made = planned(each.what, "");
        const bool lost = each.what == handler::pri_lost || each.what == handler::pri_lost_after_sb;
        assert_int_equal(made.otherwise.size(), lost ? 1 : 0);
        assert_true(made.notify.empty() && made.require.empty());
        for (const step& one : made.then) {
            assert_true(one.what == action::look || lost);
        }
        assert_true(handler_called(each.name) == each.what);
        assert_ptr_equal(&entry_of(each.what), &each);
    }
    const plan lost = planned(handler::pri_lost_after_sb, "");
    assert_true(lost.then.at(0).what == action::demote && lost.then.at(1).what == action::connect);
    assert_true(lost.otherwise.at(0).what == action::reboot);
}

void each_statement_goes_from_the_special_to_the_general(void**) {
    const std::string text = "fencing { device x { agent fence_x; } }\n"
                             "handlers {\n"
                             "  notify mail root; limit 20;\n"
                             "  split-brain { notify command \"page me\"; then demote; "
                             "otherwise reboot; }\n"
                             "  out-of-sync { notify log; }\n"
                             "}\n"
                             "resource r1 { prefer alpha; handlers { notify mail r1@x; "
                             "notify mail ops@x; split-brain { then freeze; limit 7; } } }";
    const plan r0 = planned(handler::split_brain, text);
    assert_true(r0.notify == (std::vector<addressee>{{addressee::way::command, "page me"}}));
    assert_true(r0.then == (std::vector<step>{{action::demote, {}}}));
    assert_true(r0.otherwise == (std::vector<step>{{action::reboot, {}}}));
    assert_int_equal(r0.limit.count(), 20);
    const plan r1 = planned(handler::split_brain, text, "r1");
    assert_int_equal(r1.notify.size(), 2);
    assert_true(r1.then == (std::vector<step>{{action::freeze, {}}}));
    assert_int_equal(r1.limit.count(), 7);
    assert_true(planned(handler::out_of_sync, text).notify.empty());
    assert_int_equal(planned(handler::disconnected, text).notify.size(), 1);
}

void other_actions_lose_the_way_out_of_the_default_ones(void**) {
    const plan made = planned(handler::pri_lost, "handlers { pri-lost { then freeze; } }");
    assert_true(made.otherwise.empty());
    const plan none = planned(handler::pri_lost, "handlers { pri-lost { then nothing; } }");
    assert_true(none.then.empty() && none.otherwise.empty());
    const plan told = planned(handler::pri_lost, "handlers { pri-lost { notify mail root; } }");
    assert_int_equal(told.then.size(), 2);
    assert_int_equal(told.otherwise.size(), 1);
}

void the_engine_itself_detaches_after_local_io_error(void**) {
    const std::string text = "handlers { local-io-error { then detach; then fence-self; }"
                             " out-of-sync { then detach; } }";
    assert_true(planned(handler::local_io_error, text).then ==
                (std::vector<step>{{action::fence_self, {}}}));
    assert_int_equal(planned(handler::out_of_sync, text).then.size(), 1);
}

void a_step_is_a_command_for_its_resource_or_volume(void**) {
    const occasion at = called(handler::out_of_sync);
    const auto words = [&](action what) { return command_of({what, "x y"}, at); };
    using list = std::vector<std::string>;
    assert_true(words(action::freeze) == (list{"drbdadm", "suspend-io", "r0"}));
    assert_true(words(action::detach) == (list{"drbdadm", "detach", "r0/1"}));
    assert_true(words(action::demote) == (list{"drbdadm", "secondary", "--force", "r0"}));
    assert_true(words(action::connect) == (list{"drbdadm", "connect", "r0"}));
    for (const action each : {action::nothing, action::run, action::look, action::fence_self,
                              action::reboot, action::power_off}) {
        assert_true(words(each).empty());
    }
}

void refused(const std::string& text, const char* by) {
    const auto got = read(text);
    assert_false(got.has_value());
    if (std::strstr(got.error().text().c_str(), by) == nullptr) {
        fail_msg("%s: %s", text.c_str(), got.error().text().c_str());
    }
}

void what_is_wrong_is_refused_with_its_place(void**) {
    refused("handlers {\n split-brian { } }", "f:2");
    refused("handlers { split-brian { } }", "did you mean 'split-brain'?");
    refused("handlers { split-brain; }", "has a block");
    refused("handlers { split-brain { than demote; } }", "did you mean 'then'?");
    refused("handlers { split-brain { then shoot; } }", "'then shoot' is no action");
    refused("handlers { split-brain { then run; } }", "no action");
    refused("handlers { split-brain { then demote now; } }", "no action");
    refused("handlers { split-brain { require \"x\"; } }", "can't refuse");
    refused("handlers { notify root; }", "notify mail ADDRESS");
    refused("handlers { limit 0; }", "from 1 to 3600");
    refused("handlers { then demote; }", "means nothing here");
    refused("resource r0 { handlers { than { } } }", "means nothing here");
    refused("common { handlers; }", "has a block");
}

void people_read_where_what_and_how_to_go_on(void**) {
    for (const handler_entry& each : all_handlers()) {
        const notice told = notice_of(called(each.what), {"I/O is frozen"});
        for (const std::string& text : {told.line, told.text}) {
            for (const char* const part : {"resource r0", "volume 1", "minor 3", "/dev/sdb1",
                                           "peer beta", each.happened.data(), "I/O is frozen"}) {
                assert_non_null(std::strstr(text.c_str(), part));
            }
            assert_null(std::strchr(text.c_str(), '{'));
        }
        assert_null(std::strchr(told.line.c_str(), '\n'));
        assert_string_equal(told.subject.c_str(),
                            ("alpha: resource r0: " + std::string(each.name)).c_str());
    }
    const notice failed = notice_of(called(handler::local_io_error), {});
    assert_non_null(std::strstr(failed.line.c_str(), "drbdadm attach r0/1"));
    assert_non_null(std::strstr(failed.line.c_str(), "done: nothing"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(by_default_only_a_primary_that_lost_gives_way),
        cmocka_unit_test(each_statement_goes_from_the_special_to_the_general),
        cmocka_unit_test(other_actions_lose_the_way_out_of_the_default_ones),
        cmocka_unit_test(the_engine_itself_detaches_after_local_io_error),
        cmocka_unit_test(a_step_is_a_command_for_its_resource_or_volume),
        cmocka_unit_test(what_is_wrong_is_refused_with_its_place),
        cmocka_unit_test(people_read_where_what_and_how_to_go_on),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

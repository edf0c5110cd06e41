// What the agent reads from its environment, and what it refuses to begin.
#include <string>

#include "ocf/validation.hpp"
#include "unit/ocf/call.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::ocf;

constexpr config::version_numbers drbd_8{8, 4, 11};
constexpr config::version_numbers drbd_9{9, 1, 0};

variables clone_of_pacemaker() {
    return {{"OCF_RESKEY_drbd_resource", "r0"},
            {"OCF_RESKEY_crm_feature_set", "3.16.1"},
            {"OCF_RESKEY_CRM_meta_clone_max", "2"},
            {"OCF_RESKEY_CRM_meta_notify", "true"}};
}

void refused(const result<>& was, int code, const char* by) {
    assert_false(was.has_value());
    assert_int_equal(was.error().code, code);
    assert_false(was.error().remedy.empty());
    if (was.error().text().find(by) == std::string::npos) {
        fail_msg("%s is not in: %s", by, was.error().text().c_str());
    }
}

void taken(const result<>& was) {
    if (!was) {
        fail_msg("%s", was.error().text().c_str());
    }
}

void refuses(const variables& more, int code, const char* by,
             const config::version_numbers& driver = drbd_8) {
    variables all = more;
    all.merge(clone_of_pacemaker());
    refused(check_clone(called("start", all), driver), code, by);
}

void parameters_have_the_values_of_the_table(void**) {
    const parameters with = called("start").with;
    assert_string_equal(with.config_file.c_str(), "/etc/drbd.conf");
    assert_true((with.scores == std::array{0, 10, 1000, 10000}));
    assert_int_equal(with.wait_for_peer.count(), 5);
    assert_string_equal(with.version_from.c_str(), "8.0.0");
    assert_false(with.stop_outdates || with.ignore_missing_notifications ||
                 with.promote_once_beside_primary || with.unfence_if_all_up_to_date ||
                 with.connect_only_after_promote);
    assert_true(with.score_beside_primary == beside_primary::as_ever);
}

void scores_that_fall_are_not_taken_and_said_so(void**) {
    for (const char* bad :
         {"0 10 1000", "0 10 1000 999", "0 10 x 1000", "0 10 1000 10000 1", "-1 0 1 2"}) {
        const call how = called("monitor", {{"OCF_RESKEY_adjust_master_score", bad}});
        assert_true((how.with.scores == std::array{0, 10, 1000, 10000}));
        assert_int_equal(how.remarks.size(), 1);
    }
    const call old = called("monitor", {{"OCF_RESKEY_adjust_master_score", "5 10 1000 10000"}});
    assert_true((old.with.scores == std::array{5, 10, 1000, 10000}));
    assert_true(old.remarks.empty());
}

void no_number_of_seconds_is_no_wait(void**) {
    for (const char* none : {"", "no", "5s"}) {
        assert_int_equal(
            called("start", {{"OCF_RESKEY_wfc_timeout", none}}).with.wait_for_peer.count(), 0);
    }
}

void roles_have_their_new_and_their_old_names(void**) {
    const call now =
        called("notify", {{"OCF_RESKEY_CRM_meta_notify_promoted_uname", "beta "},
                          {"OCF_RESKEY_CRM_meta_notify_unpromoted_uname", "alpha gamma"},
                          {"OCF_RESKEY_CRM_meta_promoted_max", "2"},
                          {"OCF_RESKEY_CRM_meta_promoted_node_max", "1"}});
    const call before = called("notify", {{"OCF_RESKEY_CRM_meta_notify_master_uname", "beta "},
                                          {"OCF_RESKEY_CRM_meta_notify_slave_uname", "alpha gamma"},
                                          {"OCF_RESKEY_CRM_meta_master_max", "2"},
                                          {"OCF_RESKEY_CRM_meta_master_node_max", "1"}});
    for (const call& each : {now, before}) {
        assert_true((each.news.promoted == node_names{"beta"}));
        assert_true((each.news.unpromoted == node_names{"alpha", "gamma"}));
        assert_int_equal(each.clone.promoted_max.value(), 2);
        assert_int_equal(each.clone.promoted_node_max.value(), 1);
    }
}

void a_monitor_without_an_interval_is_a_probe(void**) {
    assert_true(called("monitor").is_probe);
    assert_true(called("monitor", {{"OCF_RESKEY_CRM_meta_interval", "0"}}).is_probe);
    assert_false(called("monitor", {{"OCF_RESKEY_CRM_meta_interval", "10000"}}).is_probe);
    assert_false(called("start").is_probe);
}

void an_action_has_the_clusters_time_or_the_advertised_one(void**) {
    assert_int_equal(called("stop", {{"OCF_RESKEY_CRM_meta_timeout", "5000"}}).limit.count(), 5000);
    assert_int_equal(called("stop").limit.count(), 100000);
    assert_int_equal(called("start").limit.count(), 240000);
}

void an_unknown_action_is_not_implemented(void**) {
    assert_int_equal(read("no_cmd", {}).error().code, code_unimplemented);
    const char* const words[] = {"drbd"};
    const auto none = read_call(
        1, words, [](const char*) { return nullptr; }, "alpha");
    assert_int_equal(none.error().code, code_arguments);
    const char* const more[] = {"drbd", "start", "of a later standard"};
    const auto known = read_call(
        3, more, [](const char*) { return nullptr; }, "alpha");
    assert_true(known->what == action::start);
}

void names_for_other_programs_have_plain_characters(void**) {
    for (const char* good : {"r0", "a-b.c:d/e=f@g%h+I_1"}) {
        taken(check_names(called("start", {{"OCF_RESKEY_drbd_resource", good}}).with));
    }
    refused(check_names(called("start", {{"OCF_RESKEY_drbd_resource", "r0;reboot"}}).with),
            code_configured, "drbd_resource");
    refused(check_names(called("start", {{"OCF_RESKEY_drbdconf", "/etc/$(x)"}}).with),
            code_configured, "drbdconf");
    refused(check_names(read("start", {})->with), code_configured, "drbd_resource");
}

void a_clone_for_two_nodes_with_notifications_is_taken(void**) {
    taken(check_clone(called("start", clone_of_pacemaker()), drbd_8));
    // By hand or by a test, little is said of a clone.
    taken(check_clone(called("start"), drbd_8));
}

void a_clone_that_can_not_work_is_refused(void**) {
    variables no_clone = clone_of_pacemaker();
    no_clone.erase("OCF_RESKEY_CRM_meta_clone_max");
    refused(check_clone(called("start", no_clone), drbd_8), code_configured, "promotable=true");
    refuses({{"OCF_RESKEY_CRM_meta_clone_node_max", "2"}}, code_configured, "clone-node-max=1");
    refuses({{"OCF_RESKEY_CRM_meta_master_node_max", "2"}}, code_configured, "promoted-node-max=1");
    refuses({{"OCF_RESKEY_CRM_meta_promoted_max", "3"}}, code_configured, "promoted-max=1");
    refuses({{"OCF_RESKEY_CRM_meta_clone_max", "3"}}, code_configured, "clone-max=2");
    refuses({{"OCF_RESKEY_CRM_meta_clone_max", "3"}, {"OCF_RESKEY_CRM_meta_master_max", "2"}},
            code_configured, "clone-max=2", drbd_9);
    variables three = clone_of_pacemaker();
    three["OCF_RESKEY_CRM_meta_clone_max"] = "3";
    taken(check_clone(called("start", three), drbd_9));
    taken(check_clone(called("start", three), drbd_8, true));
}

void parameters_are_checked_before_there_is_a_clone(void**) {
    taken(check_clone(called("validate-all", {{"OCF_RESKEY_crm_feature_set", "3.16.1"}}), drbd_8));
    variables without = clone_of_pacemaker();
    without["OCF_RESKEY_CRM_meta_notify"] = "false";
    refused(check_clone(called("validate-all", without), drbd_8), code_configured, "notify=true");
}

void notifications_are_needed_unless_they_are_given_up(void**) {
    refuses({{"OCF_RESKEY_CRM_meta_notify", "false"}}, code_configured, "notify=true");
    variables without = clone_of_pacemaker();
    without.erase("OCF_RESKEY_CRM_meta_notify");
    refused(check_clone(called("start", without), drbd_8), code_configured, "notify=true");
    without["OCF_RESKEY_ignore_missing_notifications"] = "true";
    taken(check_clone(called("start", without), drbd_8));
}

void two_primaries_need_the_resources_permission(void**) {
    const call two = called("promote", {{"OCF_RESKEY_CRM_meta_promoted_max", "2"}});
    refused(check_two_primaries(two, {}), code_configured, "allow-two-primaries");
    taken(check_two_primaries(two, {.two_primaries = true, .peers_to_choose = {}}));
    taken(check_two_primaries(called("promote"), {}));
}

void a_version_of_the_driver_can_be_demanded(void**) {
    const auto check = [](const char* from, const char* below) {
        return check_driver(called("start", {{"OCF_RESKEY_require_drbd_module_version_ge", from},
                                             {"OCF_RESKEY_require_drbd_module_version_lt", below}})
                                .with,
                            drbd_8);
    };
    taken(check("8.4.11", "8.4.12"));
    refused(check("8.4.12", "10.0.0"), code_installed, "8.4.11");
    refused(check("8.0.0", "8.4.11"), code_installed, "8.4.11");
    refused(check("8.4", "10.0.0"), code_configured, "'8.4'");
    refused(check("8.0.0", "10.0.0x"), code_configured, "'10.0.0x'");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(parameters_have_the_values_of_the_table),
        cmocka_unit_test(scores_that_fall_are_not_taken_and_said_so),
        cmocka_unit_test(no_number_of_seconds_is_no_wait),
        cmocka_unit_test(roles_have_their_new_and_their_old_names),
        cmocka_unit_test(a_monitor_without_an_interval_is_a_probe),
        cmocka_unit_test(an_action_has_the_clusters_time_or_the_advertised_one),
        cmocka_unit_test(an_unknown_action_is_not_implemented),
        cmocka_unit_test(names_for_other_programs_have_plain_characters),
        cmocka_unit_test(a_clone_for_two_nodes_with_notifications_is_taken),
        cmocka_unit_test(a_clone_that_can_not_work_is_refused),
        cmocka_unit_test(parameters_are_checked_before_there_is_a_clone),
        cmocka_unit_test(notifications_are_needed_unless_they_are_given_up),
        cmocka_unit_test(two_primaries_need_the_resources_permission),
        cmocka_unit_test(a_version_of_the_driver_can_be_demanded),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// What corosync says of a file that it does not start with, and what is made of it.
#include "daemon/cli/doctor/corosync_refusal.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::doctor;

void the_reason_is_found_among_warnings_and_times(void**) {
    const std::string said = "Dec 22 04:38:17 warning [MAIN  ] Please migrate.\n"
                             "Dec 22 04:38:17 error   [MAIN  ] parse error in config: a: b\n"
                             "Dec 22 04:38:17 error   [MAIN  ] Corosync exiting with status 8\n";
    assert_string_equal(refusal_in(said).c_str(), "a: b");
    assert_string_equal(refusal_in("parse error in config: no key").c_str(), "no key");
    assert_string_equal(refusal_in("").c_str(), "");
}

std::string remedy_of(const std::string& reason) {
    setup all;
    all.corosync.emplace().file = "corosync.conf";
    all.corosync_refusal = reason;
    findings found;
    check_start(all, found);
    assert_int_equal(found.all().size(), 1);
    return found.all().front().what.remedy;
}

void usual_reasons_have_a_way_out(void**) {
    assert_string_equal(remedy_of("Can't open logfile '/var/log/cluster/corosync.log' for reason: "
                                  "No such file or directory (2).")
                            .c_str(),
                        "mkdir -p /var/log/cluster, or name another file in logging { logfile: "
                        "... }");
    assert_string_equal(
        remedy_of("Could not open /etc/corosync/authkey: No such file or directory").c_str(),
        "corosync-keygen on one node, and a copy of /etc/corosync/authkey on the others");
    assert_true(remedy_of("something new").find("corosync -t") != std::string::npos);
}

void a_reason_that_is_known_is_not_said_twice(void**) {
    setup all;
    all.corosync.emplace();
    all.corosync_refusal = "No interfaces defined";
    findings found;
    found.corosync_error("", "there is no nodelist: corosync 3 does not start without", "");
    check_start(all, found);
    assert_int_equal(found.all().size(), 1);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_reason_is_found_among_warnings_and_times),
        cmocka_unit_test(usual_reasons_have_a_way_out),
        cmocka_unit_test(a_reason_that_is_known_is_not_said_twice),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

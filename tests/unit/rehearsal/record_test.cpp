// When a rehearsal is due, and what its report names as the cause.
#include "daemon/services/rehearsal/record.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::rehearsal;

constexpr std::chrono::seconds day{86'400};
constexpr std::int64_t then = 1'800'000'000;

void only_a_pass_waits_for_the_whole_interval(void**) {
    record its{.last = {.time_s = then}, .attempt_ms = then * 1000};
    assert_false(its.is_due(day, then + 86'399));
    assert_true(its.is_due(day, then + 86'400));
    assert_true(its.is_due(day, then - 1));
    its.obstacle = "no systemd-nspawn";
    assert_false(its.is_due(day, then + 3599));
    assert_true(its.is_due(day, then + 3600));
    its.obstacle.clear();
    its.last.failed_step = "unit a";
    assert_true(its.is_due(day, then + 3600));
}

void the_cause_is_the_likeliest_line_of_the_log(void**) {
    const outcome failed{.problem = "it did not start",
                         .log = "Error: the server says:\nWarning: could not raise a limit\n"
                                "FATAL: invalid value for lc_messages\n"
                                "Can't open PID file /run/a.pid: No such file or directory\n"};
    assert_string_equal(failed.cause().c_str(),
                        "it did not start; its log says: FATAL: invalid value for lc_messages");
    const outcome silent{.problem = "it did not start", .log = "starting\n"};
    assert_string_equal(silent.cause().c_str(), "it did not start");
}

void a_stored_password_is_masked(void**) {
    const auto read = decode_records(R"({"r0": {"last": {"problem": "exit code 1: token=hunter2",
        "log": "error: cannot connect to postgres://app:hunter2@db/shop"}}})");
    assert_string_equal(
        read->at("r0").last.cause().c_str(),
        "exit code 1: token=***; its log says: error: cannot connect to postgres://***@db/shop");
}

void results_of_another_shape_or_size_are_refused(void**) {
    assert_false(decode_records(R"({"r0": {"attempt_ms": "now"}})").has_value());
    assert_false(decode_records("{}" + std::string(records_bytes_max, ' ')).has_value());
    assert_int_equal(
        decode_records(R"({"r0": {"attempt_ms": 7, "newer": 1}})")->at("r0").attempt_ms, 7);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(only_a_pass_waits_for_the_whole_interval),
        cmocka_unit_test(the_cause_is_the_likeliest_line_of_the_log),
        cmocka_unit_test(a_stored_password_is_masked),
        cmocka_unit_test(results_of_another_shape_or_size_are_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

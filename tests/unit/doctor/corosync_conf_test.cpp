// corosync.conf as it is read, and the times that follow from it.
#include <string>

#include "daemon/cli/doctor/corosync_conf.hpp"
#include "daemon/pacemaker/cib/duration.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::doctor;

corosync_conf read_conf(const std::string& text) {
    auto made = parse_corosync_conf(text, "f");
    if (!made) {
        fail_msg("%s", made.error().text().c_str());
    }
    return *std::move(made);
}

void sections_and_values_are_told_apart(void**) {
    const auto its = read_conf("# comment\ntotem {\n  token: 1000\n interface {\n token: 7\n }\n}\n"
                               "quorum{\r\n provider: corosync_votequorum\n two_node:1\n"
                               " device {\n  model: net\n }\n}\n"
                               "nodelist {\n node {\n name: a\n nodeid: 1\n quorum_votes: 2\n"
                               " ring0_addr: fd00::1\n }\n node {\n nodeid: 2\n }\n}");
    assert_int_equal(its.token->count(), 1000);
    assert_true(its.counts_votes && its.two_node && its.has_device && !its.wait_for_all);
    assert_int_equal(its.nodes.size(), 2);
    assert_string_equal(its.find_node("a")->address.c_str(), "fd00::1");
    assert_int_equal(its.find_node("a")->votes, 2);
    assert_string_equal(its.nodes[1].where.c_str(), "f:22");
}

void detection_takes_token_and_consensus(void**) {
    assert_int_equal(read_conf("totem {\n token: 1000\n}").detection().count(), 2200);
    assert_int_equal(read_conf("totem {\n token: 1000\n consensus: 1500\n}").detection().count(),
                     2500);
    // Each node more than two adds the coefficient.
    const std::string node = "node {\n}\n";
    assert_int_equal(read_conf("nodelist {\n" + node + node + node + "}").detection().count(),
                     8030);
}

void what_is_wrong_has_its_place(void**) {
    for (const auto& [text, where] :
         {std::pair("totem {\n token: x\n}", "f:2"), std::pair("totem {\n", "f:1"),
          std::pair("\n}", "f:2"), std::pair("totem\n{", "f:1")}) {
        const auto made = parse_corosync_conf(text, "f");
        assert_false(made.has_value());
        assert_string_equal(made.error().where.c_str(), where);
    }
}

void pacemakers_times_have_units(void**) {
    assert_int_equal(cib::duration_of("20")->count(), 20'000);
    assert_int_equal(cib::duration_of("2min")->count(), 120'000);
    assert_int_equal(cib::duration_of("500ms")->count(), 500);
    assert_false(cib::duration_of("PT1M") || cib::duration_of("") || cib::duration_of("5 parsec"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(sections_and_values_are_told_apart),
        cmocka_unit_test(detection_takes_token_and_consensus),
        cmocka_unit_test(what_is_wrong_has_its_place),
        cmocka_unit_test(pacemakers_times_have_units),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

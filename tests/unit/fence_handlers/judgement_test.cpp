// What a handler concludes from what the device and Pacemaker say.
#include <array>
#include <cstring>
#include <string>

#include "daemon/pacemaker/fence_handlers/disks.hpp"
#include "daemon/pacemaker/fence_handlers/judgement.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::fence_handlers;

constexpr const char* proc =
    "version: 8.4.11 (api:1/proto:86-101)\n"
    "srcversion: 0000\n"
    " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
    "    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n"
    " 1: cs:WFConnection ro:Primary/Unknown ds:Consistent/DUnknown C r-----\n"
    "12: cs:Connected ro:Secondary/Primary ds:UpToDate/Inconsistent C r-----\n";

void all_volumes_of_the_resource_count_and_no_others(void**) {
    const disks one = disks_of_proc(proc, "0");
    assert_true(one.configured && one.primary && one.up_to_date && one.peers_up_to_date);
    const disks two = disks_of_proc(proc, "0 1");
    assert_true(two.primary && !two.up_to_date && two.consistent && !two.peers_up_to_date);
    const disks other = disks_of_proc(proc, "12");
    assert_true(!other.primary && other.up_to_date && !other.peers_up_to_date);
    assert_false(disks_of_proc(proc, "0 3").up_to_date);
    assert_false(disks_of_proc(proc, "2").configured);
    assert_false(disks_of_proc(proc, "").configured);
}

void a_device_that_says_nothing_has_no_good_disk(void**) {
    const auto none = disks_of_events("exists -\n", "r0");
    assert_true(none.has_value());
    assert_false(none->configured || none->up_to_date || none->consistent ||
                 none->peers_up_to_date);
    const auto alone = disks_of_events("exists resource name:r0 role:Primary\n"
                                       "exists device name:r0 volume:0 minor:0 disk:UpToDate\n"
                                       "exists device name:r1 volume:0 minor:1 disk:Failed\n",
                                       "r0");
    assert_true(alone->configured && alone->up_to_date && !alone->peers_up_to_date);
    assert_false(disks_of_events("what is this\n", "r0").has_value());
}

void a_constraint_needs_a_reason_good_data_and_quorum(void**) {
    constexpr disks up_to_date = {true, true, true, true, false};
    constexpr disks consistent = {true, false, false, true, false};
    constexpr disks worse = {true, false, false, false, false};
    struct line {
        circumstances all;
        bool place;
        answer code;
    };
    const std::array<line, 11> table = {{
        {{up_to_date, true, true, false, false}, true, answer::fenced},
        {{consistent, true, true, false, false}, true, answer::fenced},
        {{up_to_date, true, false, true, false}, true, answer::off},
        {{consistent, true, false, true, false}, false, answer::unreachable},
        {{up_to_date, true, false, false, false}, true, answer::unreachable},
        {{consistent, true, false, false, true}, true, answer::unreachable},
        {{worse, true, true, false, false}, false, answer::unreachable},
        {{worse, true, false, false, true}, false, answer::unreachable},
        {{up_to_date, false, true, false, false}, false, answer::broken},
        {{{true, true, true, true, true}, true, true, false, false}, false, answer::broken},
        {{{}, true, true, false, false}, false, answer::broken},
    }};
    for (const line& each : table) {
        const verdict its = judge(each.all);
        assert_int_equal(its.place, each.place);
        assert_int_equal(static_cast<int>(its.code), static_cast<int>(each.code));
        assert_false(its.why.empty());
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(all_volumes_of_the_resource_count_and_no_others),
        cmocka_unit_test(a_device_that_says_nothing_has_no_good_disk),
        cmocka_unit_test(a_constraint_needs_a_reason_good_data_and_quorum),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

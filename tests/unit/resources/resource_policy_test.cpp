// What lockstep.conf says of resources.
#include <cstring>
#include <string>

#include "daemon/config/resource_policy.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::daemon;

result<policies> read(const std::string& text) {
    const auto document = settings::parse_document(text, "f");
    assert_true(document.has_value());
    return policies::read(*document);
}

void a_resource_has_what_is_common_and_its_own(void**) {
    const auto all = read("resource r0 { prefer beta alpha; move-back yes; on-no-quorum fail;\n"
                          "services { mount /dev/drbd0 /srv ext4; } }\n"
                          "common { promotion self; }\n"
                          "resource r1 { promotion pacemaker; }\n"
                          "fencing { }\n");
    assert_true(all.has_value());
    const resource_policy& first = all->of("r0");
    assert_true(first.by == promotion::self);
    assert_true(first.move_back && first.fail_without_quorum);
    assert_string_equal(first.prefer.at(0).c_str(), "beta");
    assert_int_equal(first.services.size(), 1);
    assert_true(all->of("r1").by == promotion::pacemaker);
    assert_true(all->of("other").by == promotion::self);
    assert_true(read("")->of("r0").by == promotion::manual);
    assert_int_equal(read("")->score_delay().count(), 5);
    assert_int_equal(read("common { score-delay 0; }")->score_delay().count(), 0);
}

void refused(const std::string& text, const char* because) {
    const auto all = read(text);
    assert_false(all.has_value());
    if (std::strstr(all.error().text().c_str(), because) == nullptr) {
        fail_msg("%s: %s", text.c_str(), all.error().text().c_str());
    }
}

void what_is_wrong_is_named(void**) {
    refused("resorce r0 { }", "did you mean 'resource'?");
    refused("resource { }", "f:1: a resource has one name");
    refused("resource r0 { } resource r0 { }", "twice");
    refused("resource r0;", "has a block");
    refused("common { promotoin self; }", "did you mean 'promotion'?");
    refused("common { promotion auto; }", "one of manual, self, pacemaker, not 'auto'");
    refused("common { prefer; }", "names of nodes");
    refused("common { score-delay soon; }", "score-delay");
    refused("resource r0 { score-delay 5; }", "write it into common");
    refused("common { services { } }", "means nothing here");
    refused("common { on-no-quorum stop; }", "one of freeze, fail");
    refused("resource r0 { promotion pacemaker; services { mount /dev/drbd0 /srv ext4; } }",
            "promotion by Pacemaker");
}

void impossible_relations_are_refused(void**) {
    const std::string self = "common { promotion self; }\n";
    assert_true(read(self +
                     "resource a { } resource b { with a; } resource c { with a b; apart d; }"
                     "resource d { after c; exclude gamma; placement spread; }")
                    .has_value());
    refused(self + "resource a { with b; } resource b { after c; } resource c { with a; }",
            "f:2: the start order has a cycle: a waits for b waits for c waits for a");
    refused(self + "resource a { apart c; } resource b { with a; } resource c { with b; }",
            "a is apart from c, but 'with' puts both on one node");
    refused(self + "resource a { with a; }", "related to itself");
    refused(self + "resource a { with bb; } resource b { }", "bb, which has no section");
    refused(self + "resource a { after b; } resource b { promotion manual; }", "does not place b");
    refused(self + "resource a { prefer x; exclude x; }", "prefers and excludes x");
    refused("common { with a; }", "write: resource NAME { with RESOURCE...; }");
    refused("common { placement even; }", "one of ordered, spread");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_resource_has_what_is_common_and_its_own),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(impossible_relations_are_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

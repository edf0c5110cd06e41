// What a constraint means, and that it is read back as it was placed. (That Pacemaker takes the
// patches is shown by the test fence_handlers.)
#include <cstring>
#include <string>

#include <fmt/format.h>

#include "daemon/pacemaker/cib/peer_constraint.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::cib;

const constraint_name name = {"ms-r0", "drbd-fence-by-handler-r0", "Master"};

configuration with(const std::string& constraints) {
    return *parse_configuration(fmt::format("<cib epoch=\"1\"><configuration><constraints>{}"
                                            "</constraints></configuration></cib>",
                                            constraints),
                                "f");
}

std::string between(const std::string& text, const char* begin, const char* end) {
    const std::size_t from = text.find(begin);
    return text.substr(from, text.find(end, from) + std::strlen(end) - from);
}

void what_was_placed_is_read_back(void**) {
    const peer_constraint what = {{{"#uname", "alpha-1"}, {"si<te", "a\"&b"}}, "node-1.x", {7, 12}};
    const std::string patch = patch_to_place(with(""), name, what);
    const auto found =
        find_constraint(with(between(patch, "<rsc_location", "</rsc_location>")), name);
    assert_true(found.has_value() && found->has_value() && **found == what);
    assert_true(patch_to_place(with(""), name, what).find("delete") == std::string::npos);
    const auto again = with(between(patch, "<rsc_location", "</rsc_location>"));
    assert_true(patch_to_place(again, name, what).find("delete") != std::string::npos);
}

result<std::optional<peer_constraint>> read_rule(const std::string& rule) {
    return find_constraint(with(fmt::format("<rsc_location id=\"{}\" rsc=\"ms-r0\">{}"
                                            "</rsc_location>",
                                            name.id(), rule)),
                           name);
}

void only_a_ban_from_promotion_elsewhere_is_one(void**) {
    const std::string alpha = "<expression attribute=\"#uname\" operation=\"ne\" value=\"alpha\"/>";
    const auto rule = [&](const char* attributes, const std::string& content) {
        return fmt::format("<rule {}>{}</rule>", attributes, content);
    };
    const auto good = read_rule(rule("role=\"Promoted\" score=\"-infinity\"", alpha));
    assert_true(good.has_value() && good->has_value());
    assert_true((*good)->permits({"ALPHA", {}}) && !(*good)->permits({"beta", {}}));
    assert_true((*good)->owner.empty() && (*good)->at == generation{});
    for (const std::string& each :
         {rule("role=\"Master\" score=\"-100\"", alpha), rule("score=\"-INFINITY\"", alpha),
          rule("role=\"Master\" score=\"-INFINITY\"", ""),
          rule("role=\"Master\" score=\"-INFINITY\"", alpha + "<date_expression/>"),
          rule("role=\"Master\" score=\"-INFINITY\" boolean-op=\"or\"", alpha + alpha),
          rule("role=\"Master\" score=\"-INFINITY\"",
               "<expression attribute=\"#uname\" operation=\"eq\" value=\"alpha\"/>")}) {
        assert_false(read_rule(each).has_value());
    }
    assert_false(find_constraint(with(""), name)->has_value());
}

void a_record_comes_after_all_handlers(void**) {
    assert_true((generation{0, 99}) < (generation{1, 0}));
    assert_true((generation{1, 1}) < (generation{1, 2}));
    assert_false((generation{2, 1}) < (generation{1, 2}));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_was_placed_is_read_back),
        cmocka_unit_test(only_a_ban_from_promotion_elsewhere_is_one),
        cmocka_unit_test(a_record_comes_after_all_handlers),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

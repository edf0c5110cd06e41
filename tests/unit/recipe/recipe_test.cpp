// Recipes, and the configuration that they stand for.
#include <filesystem>

#include "daemon/recipe/service_texts.hpp"
#include "kernel/base/text_file.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

constexpr const char* mount_only = "services { mount /dev/drbd0 /srv/a ext4; }\n";

void contains(const std::string& text, const char* part) {
    if (text.find(part) == std::string::npos) {
        fail_msg("\"%s\" is not in \"%s\"", part, text.c_str());
    }
}

void is_refused(const std::string& text, const char* message) {
    const auto read = recipe::parse_recipe(text, "f", "a");
    contains(read ? "it was accepted" : read.error().text(), message);
}

void each_shipped_recipe_serves_both_managers(void**) {
    int count = 0;
    for (const auto& file : std::filesystem::directory_iterator(RECIPES)) {
        const std::string text = read_file_unchanged(file.path()).value();
        recipe::values known = {{"resource", "a"},        {"device", "/dev/drbd0"},
                                {"directory", "/srv/a"},  {"links", "/etc/l.conf"},
                                {"address", "fd00::1"},   {"length", "64"},
                                {"network", "fd00::/64"}, {"interface", "eth0"}};
        const recipe::requirements needed = recipe::parse_requirements(text, "f").value();
        for (const auto& each : needed.variables) {
            known[each.first] = "/x";
        }
        const auto read =
            recipe::parse_recipe(recipe::fill_in(text, "f", known).value(), "f", "a").value();
        contains(recipe::with_services("", "g", read, "a").value(),
                 "        address fd00::1/64 eth0;");
        contains(recipe::crm_text(read, "a", "ms").value(),
                 "primitive a-3-service ocf:lockstep:service");
        contains(recipe::node_files(read, "a", true)
                     .at("/etc/systemd/system/pacemaker.service.d/a.conf"),
                 ".service");
        ++count;
    }
    assert_int_equal(count, 5);
}

void a_value_is_filled_in_only_as_a_plain_word(void**) {
    assert_string_equal(recipe::fill_in("pg@@v@ a@b.c", "f", {{"v", "15"}})->c_str(),
                        "pg@15 a@b.c");
    contains(recipe::fill_in("\n@v@", "f", {{"v", "a;b"}}).error().text(),
             "f:2: @v@ is empty, or no plain word");
    contains(recipe::fill_in("@w@", "f", {}).error().text(), "@w@ has no value");
}

void a_wrong_recipe_is_refused_with_its_line(void**) {
    is_refused("\nlinks /etc/a;", "f:2");
    is_refused("link etc;", "write: link /PATH...;");
    is_refused("link \"/a'b\";", "write: link /PATH...;");
    is_refused("disable a;", "no block 'services'");
    is_refused("services { unit a; }", "first step must mount");
    is_refused(std::string(mount_only) + "link /a;", "must be the last statement");
    is_refused(std::string(recipe::recipe_bytes_max + 1, ' '), "at most 64 KiB");
}

void the_services_go_into_the_section_and_all_else_stays(void**) {
    const auto read = recipe::parse_recipe(mount_only, "f", "a").value();
    const auto changed = [&read](const char* text) {
        return recipe::with_services(text, "g", read, "a").value_or("refused");
    };
    assert_string_equal(
        changed("resource b { }\nresource a { # }\n    promotion self;\n}\n").c_str(),
        "resource b { }\nresource a { # }\n    promotion self;\n"
        "    services { mount /dev/drbd0 /srv/a ext4; }\n}\n");
    contains(changed("resource a { handlers { } }"), "{ } \n    promotion self;\n    services");
    contains(changed("# mine"), "# mine\nresource a {\n    promotion self;\n");
    contains(changed("resource a { services { } }"), "refused");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(each_shipped_recipe_serves_both_managers),
        cmocka_unit_test(a_value_is_filled_in_only_as_a_plain_word),
        cmocka_unit_test(a_wrong_recipe_is_refused_with_its_line),
        cmocka_unit_test(the_services_go_into_the_section_and_all_else_stays),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

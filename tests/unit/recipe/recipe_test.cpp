// Recipes, and the configuration that they stand for.
#include <filesystem>

#include "daemon/cli/recipe/address_choice.hpp"
#include "daemon/cli/recipe/needs.hpp"
#include "daemon/cli/recipe/recipe_check.hpp"
#include "daemon/cli/recipe/recipe_reader.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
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

recipe::recipe filled_in(const std::filesystem::path& file) {
    const std::string text = read_file_unchanged(file).value();
    recipe::values known = {{"resource", "a"},        {"device", "/dev/drbd0"},
                            {"directory", "/srv/a"},  {"links", "/etc/l.conf"},
                            {"address", "fd00::1"},   {"length", "64"},
                            {"network", "fd00::/64"}, {"interface", "eth0"}};
    const recipe::requirements needed = recipe::parse_requirements(text, "f").value();
    for (const auto& each : needed.variables) {
        known[each.name] = each.name == "project" || each.name == "data" ? "/x" : "60";
    }
    const auto read = recipe::parse_recipe(recipe::fill_in(text, "f", known).value(), file, "a");
    if (!read) {
        fail_msg("%s", read.error().text().c_str());
    }
    return *read;
}

// Users have copied them as their own.
void the_recipes_of_release_0_3_keep_their_meaning(void**) {
    const std::map<std::string, std::vector<std::string>> links = {
        {"iscsi", {"/etc/tgt"}},
        {"mariadb", {"/etc/mysql", "/x"}},
        {"nfs", {"/var/lib/nfs", "/etc/exports"}},
        {"postgresql", {"/etc/postgresql", "/var/lib/postgresql"}},
        {"samba", {"/etc/samba", "/var/lib/samba"}}};
    for (const auto& [name, paths] : links) {
        const recipe::recipe read =
            filled_in(RELEASED_RECIPES "/30d5ab7b/recipes/" + name + ".conf");
        assert_true(read.links == paths);
        assert_true(read.access.empty());
        assert_int_equal(read.files.size(), name == "nfs" ? 4 : 0);
        assert_int_equal(read.steps.size(), name == "nfs" ? 6 : 5);
    }
}

void the_recipes_of_release_0_4_keep_their_meaning(void**) {
    struct meaning {
        std::vector<std::string> links;
        std::size_t files;
    };
    const std::map<std::string, meaning> all = {
        {"compose", {{"/x"}, 2}},
        {"iscsi", {{"/etc/tgt"}, 0}},
        {"libvirt", {{}, 2}},
        {"mariadb", {{"/etc/mysql"}, 0}},
        {"nfs", {{"/var/lib/nfs", "/etc/exports"}, 4}},
        {"postgresql", {{"/etc/postgresql", "/var/lib/postgresql"}, 0}},
        {"samba", {{"/etc/samba", "/var/lib/samba"}, 1}}};
    for (const auto& [name, wanted] : all) {
        const recipe::recipe read =
            filled_in(RELEASED_RECIPES "/6c8715d7/recipes/" + name + ".conf");
        assert_true(read.links == wanted.links);
        assert_int_equal(read.files.size(), wanted.files);
        assert_int_equal(read.declared.data_paths.size(), 1);
        assert_int_equal(recipe::health_checks(read).size(), 1);
    }
}

void each_shipped_recipe_serves_both_managers(void**) {
    int count = 0;
    for (const auto& file : std::filesystem::directory_iterator(RECIPES)) {
        const recipe::recipe read = filled_in(file.path());
        if (file.path().stem() != "libvirt") { // a guest has its own addresses
            contains(recipe::with_statements("", "g", "a", {read.services_text}).value(),
                     "        address fd00::1/64 eth0;");
            contains(recipe::without_interface(read, "a").services_text, "address fd00::1/64;");
        }
        contains(recipe::crm_text(read, "a", "ms").value(),
                 file.path().stem() == "compose" ? "primitive a-4-service ocf:lockstep:service"
                                                 : "primitive a-3-service ocf:lockstep:service");
        contains(recipe::node_files(read, "a", true)
                     .at("/etc/systemd/system/pacemaker.service.d/a.conf"),
                 ".service");
        assert_true(read.access.empty());
        assert_int_equal(read.declared.data_paths.size(), 1);
        assert_int_equal(recipe::health_checks(read).size(), 1);
        ++count;
    }
    assert_int_equal(count, 7);
}

void the_steps_of_an_address_are_removed_or_replaced(void**) {
    const std::string text = "services {\nunit a;\naddress @address@/@length@;\n"
                             "ocf lockstep:tickle {\naddress @address@;\n}\nunit b;\n}\n";
    assert_string_equal(recipe::without_address_steps(text, "f", "")->c_str(),
                        "services {\nunit a;\n\n\n\n\nunit b;\n}\n");
    contains(recipe::without_address_steps(text, "f", "heartbeat:awsvip ip=@address@").value(),
             "unit a;\n    ocf heartbeat:awsvip { ip \"@address@\"; after-settling yes; }\n\n");
    contains(recipe::without_address_steps(text, "f", "a:b c=\"").error().text(), "no parameter");
    contains(recipe::without_address_steps(mount_only, "f", "a:b").error().text(),
             "no step 'address'");
    contains(recipe::without_address_steps("services {\nunit a; address @address@;\n}", "f", "")
                 .error()
                 .text(),
             "f:2: this step needs an address");
}

void a_missing_ability_is_named_with_its_package(void**) {
    assert_true(recipe::check_needs({"program sh no-such-package"}).has_value());
    const std::string said =
        recipe::check_needs({"program no-such-program one", "agent heartbeat:none one"})
            .error()
            .text();
    contains(said, "the program no-such-program, the agent heartbeat:none");
    assert_true(said.ends_with("install one"));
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

result<recipe::recipe> read_here(const std::string& text) {
    return recipe::read_recipe(text, "f", {{"resource", "a"}, {"directory", "/srv/a"}},
                               [](const auto&) { return result<>{}; });
}

void is_not_read(const std::string& text, const char* message) {
    const auto made = read_here(text + "\n" + mount_only);
    contains(made ? "it was accepted" : made.error().text(), message);
}

void a_slip_is_refused_with_its_line(void**) {
    is_not_read("\ndisable wiki.service\nlink /var/lib/wiki;", "f:2: 'disable' has no semicolon");
    is_not_read("disable wiki.service link /var/lib/wiki;", "write: disable NAME...;");
    is_not_read("file /x \"a\"\ninitialize \"b\";", "'file' has no semicolon");
    is_not_read("packages a\ndisable b;", "'packages' has no semicolon");
    is_not_read("file /x 'A = 1';", "single quotes");
    is_not_read("file /x A = 1;", "double quotes");
    is_not_read(R"(file /x "A="1"";)", "double quotes");
    is_not_read("# a\rlink /a;", "f:1: a carriage return");
    is_not_read("file /x a { mode 8; }", "write: mode 0640;");
    is_not_read("services { mount /a /b c;\nocf heartbeat:Dummy { stat a; } }",
                "f:2: the agent heartbeat:Dummy has no parameter 'stat'");
    is_not_read(std::string("\xff\xfe#\0", 4), "UTF-16");
}

void a_variable_is_filled_in_or_refused(void**) {
    const auto made = read_here(std::string(R"(# @foo@ is no placeholder here
        variable pg_ver "echo @resource@1"; variable VER2 "echo @pg_ver@2; echo more";
        file /x "# @VER2@" "mysql://u:p@at@ss@db";
        )") + mount_only);
    assert_string_equal(made.value().files.at("/x").c_str(), "# a12\nmysql://u:p@ss@db\n");
    std::vector<std::vector<std::string>> checked;
    assert_true(recipe::read_recipe(
                    std::string("packages a b-@v@; variable v \"echo 1\";\n") + mount_only, "f", {},
                    [&checked](const auto& names) {
                        checked.push_back(names);
                        return result<>{};
                    })
                    .has_value());
    assert_true(checked == (decltype(checked){{"a"}, {"a", "b-1"}}));
    is_not_read("link @Directory@;", "f:1: @Directory@ has no value");
    is_not_read("variable pg-ver true;", "no name of a variable");
    is_not_read("variable directory true;", "@directory@ has a value already");
    is_not_read("variable v true;\nvariable v false;", "f:2: @v@ has a value already");
    is_not_read(R"(variable v "echo usage; exit 2";)", "v has failed: exit code 2: usage");
    is_not_read("variable v yes;", "it printed more than");
}

void any_line_ends_will_do(void**) {
    const auto made =
        read_here("# a\rdisable nginx php8.2-fpm a.socket;\rservices { mount /a /b c; }\r").value();
    assert_true(made.disabled ==
                (std::vector<std::string>{"nginx.service", "php8.2-fpm.service", "a.socket"}));
    const std::string both =
        recipe::with_statements("# a\rresource b { }\r", "g", "a", {made.services_text}).value();
    assert_int_equal(settings::parse_document(both, "g")->size(), 2);
}

void a_file_with_a_secret_is_for_root_unless_the_recipe_says_otherwise(void**) {
    const auto made = read_here(std::string(R"(
        file /env "A=1" "DB_PASSWORD=x"; file /ini "[client]" "password = x"; file /.pgpass "a:b";
        file /php "define('DB_PASSWORD', 'x');" { group www-data; }
        file /script "exit" { mode 755; } file /plain "A=1";
        )") + mount_only)
                          .value();
    for (const char* const each : {"/env", "/ini", "/.pgpass"}) {
        assert_int_equal(made.access.at(each).mode, 0600);
    }
    assert_int_equal(made.access.at("/php").mode, 0640);
    assert_string_equal(made.access.at("/php").group.c_str(), "www-data");
    assert_int_equal(made.access.at("/script").mode, 0755);
    assert_false(made.access.contains("/plain"));
}

void optional_and_own_units_are_not_required(void**) {
    const auto read = recipe::parse_recipe(
                          "file /etc/systemd/system/own@.service x;\nservices { mount /d /m ext4;"
                          "ocf lockstep:service { units \"-maybe main\"; } unit own@one; }",
                          "f", "a")
                          .value();
    assert_true(recipe::required_units(read) == std::vector<std::string>{"main.service"});
}

void a_unit_must_not_start_before_its_links(void**) {
    const auto read =
        recipe::parse_recipe("disable web.service; link /w;\nservices { mount /d /m ext4;\n"
                             "unit web; links /etc/drbdlinks-a.conf; }",
                             "f", "a")
            .value();
    contains(recipe::check_steps(read, "/d", "a").error().text(),
             "f:3: web.service would start before");
}

void the_services_go_into_the_section_and_all_else_stays(void**) {
    const auto read = recipe::parse_recipe(mount_only, "f", "a").value();
    const auto changed = [&read](const char* text) {
        return recipe::with_statements(text, "g", "a", {read.services_text}).value_or("refused");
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
        cmocka_unit_test(the_recipes_of_release_0_3_keep_their_meaning),
        cmocka_unit_test(the_recipes_of_release_0_4_keep_their_meaning),
        cmocka_unit_test(each_shipped_recipe_serves_both_managers),
        cmocka_unit_test(the_steps_of_an_address_are_removed_or_replaced),
        cmocka_unit_test(a_missing_ability_is_named_with_its_package),
        cmocka_unit_test(a_value_is_filled_in_only_as_a_plain_word),
        cmocka_unit_test(a_wrong_recipe_is_refused_with_its_line),
        cmocka_unit_test(a_slip_is_refused_with_its_line),
        cmocka_unit_test(a_variable_is_filled_in_or_refused),
        cmocka_unit_test(any_line_ends_will_do),
        cmocka_unit_test(a_file_with_a_secret_is_for_root_unless_the_recipe_says_otherwise),
        cmocka_unit_test(optional_and_own_units_are_not_required),
        cmocka_unit_test(a_unit_must_not_start_before_its_links),
        cmocka_unit_test(the_services_go_into_the_section_and_all_else_stays),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

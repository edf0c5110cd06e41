// The edits of the life cycle keep what the administrator has written.
#include <sstream>

#include "daemon/cli/editing/corosync_edit.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/editing/outline.hpp"
#include "daemon/cli/editing/resource_edit.hpp"
#include "daemon/cli/editing/settings_merge.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::editing;

constexpr const char* pair = R"(# resource r0 { is ours }
resource "r0" {
	disk { fencing resource-and-stonith; }
	net { shared-secret "a;}#"; } # keep it
	handlers { fence-peer "lockstep fence-peer"; split-brain "page"; }
	on a { disk /dev/a; address 192.0.2.1:7789; }
	on b {
		disk /dev/b;
	}
}
resource r1 { on a { } }
)";

void a_pair_becomes_a_mesh(void**) {
    config::volume volume;
    volume.implicit = true;
    volume.minor = 3;
    volume.disk = "/dev/c";
    volume.meta_disk = "internal";
    const auto text = with_hosts(pair, "r0",
                                 {{"a", "0", {}, {}},
                                  {"b", "1", {}, {}},
                                  {"c", "2", {"ipv6", "fd00::3", "7789"}, {volume}}})
                          .and_then([](const auto& it) { return with_quorum(it, "r0", false); });
    assert_string_equal(text.value().c_str(), R"(# resource r0 { is ours }
resource "r0" {
	net { shared-secret "a;}#"; } # keep it
	handlers { split-brain "page"; }
	on a { disk /dev/a; address 192.0.2.1:7789; node-id 0; }
	on b {
		disk /dev/b;
		node-id 1;
	}
	on "c" { node-id 2; address ipv6 [fd00::3]:7789; device minor 3; )"
                                              R"(disk "/dev/c"; meta-disk internal; }
	connection-mesh { hosts "a" "b" "c"; }
	options { quorum majority; }
}
resource r1 { on a { } }
)");
}

void a_resource_or_its_services_are_removed(void**) {
    assert_string_equal(without_resource(pair, "r0").value().c_str(),
                        "# resource r0 { is ours }\nresource r1 { on a { } }\n");
    assert_string_equal(without_resource(pair, "r2").value().c_str(), pair);
    assert_string_equal(
        without_services("resource r0 {\n  prefer a;\n  services {\n    unit x;\n  }\n}\n", "r0")
            .value()
            .c_str(),
        "resource r0 {\n  prefer a;\n}\n");
}

void wrong_braces_are_refused_with_their_line(void**) {
    assert_string_equal(parse_outline("a;\n}\n").error().where.c_str(), "line 2");
    assert_false(parse_outline("a {").has_value());
    assert_false(parse_outline(std::string(100'000, '{')).has_value());
}

void a_third_node_ends_two_node(void**) {
    assert_string_equal(
        with_node("totem {\n  config_version: 9\n}\nquorum {\n  two_node: 1\n}\n"
                  "# nodelist {\nnodelist {\n  node {\n  }\n}\n",
                  "c", 3, {"192.0.2.3", "198.51.100.3"})
            .value()
            .c_str(),
        "totem {\n  config_version: 10\n}\nquorum {\n}\n# nodelist {\nnodelist {\n  node {\n  }\n"
        "    node {\n        name: c\n        nodeid: 3\n        ring0_addr: 192.0.2.3\n"
        "        ring1_addr: 198.51.100.3\n    }\n}\n");
    assert_false(with_node("totem {\n}\n", "c", 3, {"192.0.2.3"}).has_value());
}

void corosyncs_key_may_be_elsewhere(void**) {
    assert_true(key_file_in("totem {\n  # keyfile: /old\n}\n") == std::nullopt);
    assert_true(key_file_in("totem {\n  key: abc\n}\n") == "");
    assert_true(key_file_in("totem {\n  keyfile: /root/k\n  key: abc\n}\n") == "/root/k");
}

void a_device_replaces_two_node_and_an_earlier_device(void**) {
    const std::string before = "totem {\n}\nquorum {\n  provider: p\n  two_node: 1\n}\n";
    const std::string first = with_device(before, "one", std::chrono::seconds(3)).value();
    assert_true(first.find("timeout: 6000") != first.npos && first.find("two_node") == first.npos);
    assert_string_equal(with_device(first, "two", {}).value().c_str(),
                        with_device(before, "two", std::chrono::seconds(3)).value().c_str());
}

// qnetd 3.0.0 needs up to 20 s with that time-out.
void corosync_waits_for_a_slow_device(void**) {
    const std::string released = "quorum {\ndevice {\ntimeout: 2000\nsync_timeout: 4000\n}\n}\n";
    for (const auto& made : {with_device("quorum {\n}\n", "q", std::chrono::seconds(1)),
                             with_device(released, "q", std::chrono::seconds(9), true)}) {
        assert_true(made.value().find("sync_timeout: 31400\n") != std::string::npos);
    }
}

void another_device_keeps_the_settings_of_the_administrator(void**) {
    const auto with = [](const std::string& host, const std::string& algorithm) {
        return "quorum {\n\tdevice {\n\t\tmodel: net\n\t\tvotes: 1\n\t\ttimeout: 7\n"
               "\t\tsync_timeout: 9\n\t\tnet {\n\t\t\t# ours\n\t\t\thost: " +
               host + "\n\t\t\ttie_breaker: 2\n\t\t\talgorithm: " + algorithm +
               "\n\t\t\ttls: required\n\t\t}\n\t\theuristics {\n\t\t\ttimeout: 5\n"
               "\t\t\texec_a: /bin/true\n\t\t}\n\t}\n}\n";
    };
    assert_string_equal(with_device(with("one", "lms"), "two", {}).value().c_str(),
                        with("two", "ffsplit").c_str());
}

void a_host_that_loses_its_disk_keeps_its_other_statements(void**) {
    config::volume volume;
    volume.number = 1;
    volume.minor = 3;
    volume.disk = "none";
    const auto with = [](const std::string& disks, const std::string& mesh) {
        return "resource r0 {\n  on a { # rack 4\n    node-id 0;\n    volume 1 {\n"
               "      device /dev/drbd3;\n      disk { al-extents 7; }\n" +
               disks + "    }\n  }\n" + mesh + "}\n";
    };
    const std::string mesh = "  connection-mesh { hosts \"a\"; }\n";
    assert_string_equal(with_hosts(with("      disk /dev/a;\n      meta-disk internal;\n", ""),
                                   "r0", {{"a", "0", {}, {volume}, true}})
                            .value()
                            .c_str(),
                        with("      disk none;\n", mesh).c_str());
    volume.implicit = true;
    volume.disk = "/dev/b";
    volume.meta_disk = "internal";
    assert_string_equal(
        with_hosts("resource r0 { on a { node-id 0; disk none; # new\n} }", "r0",
                   {{"a", "0", {}, {volume}, true}})
            .value()
            .c_str(),
        "resource r0 { on a { node-id 0; disk \"/dev/b\"; # new\n    device minor 3;\n"
        "    meta-disk internal;\n} connection-mesh { hosts \"a\"; } }");
}

void a_new_password_keeps_the_delay_and_a_backslash(void**) {
    const std::string statement = fencing_statement("a", R"(fence_x password="a\b" ip=2)").value();
    assert_string_equal(with_fencing("fencing { }\nfencing {\n  node a {\n    delay 10; # wins\n"
                                     "    agent fence_x;\n    password old;\n    plug 1;\n"
                                     "    device pdu { plug 2; }\n  }\n}\n",
                                     "a", statement)
                            .value()
                            .c_str(),
                        "fencing { }\nfencing {\n  node a {\n    delay 10; # wins\n"
                        "    agent fence_x;\n    password \"a\\\\b\";\n"
                        "    device pdu { plug 2; }\n    ip \"2\";\n  }\n}\n");
}

void an_endless_line_is_not_read_to_its_end(void**) {
    std::istringstream input("fence_x a=1\n" + std::string(1'000'000, 'x'));
    assert_string_equal(read_device(input).c_str(), "fence_x a=1");
    assert_false(fencing_statement("a", read_device(input)).has_value());
    assert_true(input.tellg() < 5000);
}

constexpr const char* added = R"(resource r0 {
    promotion self;
    rehearse weekly;
    with r1;
    services { unit a; }
}
)";

void a_merge_shares_the_sections_and_can_be_repeated(void**) {
    const std::string wanted = "resource r0 { rehearse daily; with r2; } handlers { limit 5; }";
    const std::string merged = with_merged(added, wanted, {}).value();
    assert_string_equal(merged.c_str(), R"(resource r0 {
    # BEGIN lockstep apply --merge
    rehearse daily; with r2;
    # END lockstep apply --merge
    promotion self;
    with r1;
    services { unit a; }
}

handlers {
    # BEGIN lockstep apply --merge
    limit 5;
    # END lockstep apply --merge
}
)");
    assert_string_equal(with_merged(merged, wanted, {}).value().c_str(), merged.c_str());
    assert_string_equal(
        with_merged(merged, "", {}).value().c_str(),
        "resource r0 {\n    promotion self;\n    with r1;\n    services { unit a; }\n}\n\n");
    assert_string_equal(with_merged(added, "", {}).value().c_str(), added);
}

void a_merge_leaves_out_what_names_a_future_resource(void**) {
    assert_string_equal(
        with_merged(added, "resource db { prefer a; } resource r0 { prefer db; after db; }", {"db"})
            .value()
            .c_str(),
        with_merged(added, "resource r0 { prefer db; }", {}).value().c_str());
}

void a_merge_keeps_the_services_in_the_block_of_the_earlier_role(void**) {
    const std::string block = std::string("# BEGIN ANSIBLE MANAGED BLOCK\nnonsense;\n") + added +
                              "handlers { limit 5; }\n# END ANSIBLE MANAGED BLOCK\n";
    assert_string_equal(with_merged(block, "", {}).value().c_str(), added);
}

void a_merge_refuses_what_it_could_not_find_again(void**) {
    assert_false(with_merged(added, "prefer a;", {}).has_value());
    assert_false(with_merged(added, "common {\n# END lockstep apply --merge\n}", {}).has_value());
    assert_false(with_merged("common {\n# BEGIN lockstep apply --merge\n}", "", {}).has_value());
}

void the_options_of_a_fencing_device_stay_text(void**) {
    const std::string statement =
        fencing_statement("a", R"(fence_x ip=1;} password="b \" c")").value();
    assert_string_equal(statement.c_str(),
                        R"(node "a" { agent fence_x; ip "1;}"; password "b \" c"; })");
    const std::string once = with_fencing("", "a", statement).value();
    assert_string_equal(with_fencing(once, "a", statement).value().c_str(), once.c_str());
    for (const char* wrong : {"", "rm x=1", "fence_x secret", "fence_x a= secret",
                              "fence_x a=", "fence_x a=\"secret", "fence_x a=1\nb=secret"}) {
        const auto refused = fencing_statement("a", wrong);
        assert_true(!refused && refused.error().text().find("secret") == std::string::npos);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_becomes_a_mesh),
        cmocka_unit_test(a_resource_or_its_services_are_removed),
        cmocka_unit_test(wrong_braces_are_refused_with_their_line),
        cmocka_unit_test(a_third_node_ends_two_node),
        cmocka_unit_test(corosyncs_key_may_be_elsewhere),
        cmocka_unit_test(a_device_replaces_two_node_and_an_earlier_device),
        cmocka_unit_test(corosync_waits_for_a_slow_device),
        cmocka_unit_test(another_device_keeps_the_settings_of_the_administrator),
        cmocka_unit_test(a_host_that_loses_its_disk_keeps_its_other_statements),
        cmocka_unit_test(a_new_password_keeps_the_delay_and_a_backslash),
        cmocka_unit_test(an_endless_line_is_not_read_to_its_end),
        cmocka_unit_test(a_merge_shares_the_sections_and_can_be_repeated),
        cmocka_unit_test(a_merge_leaves_out_what_names_a_future_resource),
        cmocka_unit_test(a_merge_keeps_the_services_in_the_block_of_the_earlier_role),
        cmocka_unit_test(a_merge_refuses_what_it_could_not_find_again),
        cmocka_unit_test(the_options_of_a_fencing_device_stay_text),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// The edits of the life cycle keep what the administrator has written.
#include "daemon/cli/editing/corosync_edit.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/editing/outline.hpp"
#include "daemon/cli/editing/resource_edit.hpp"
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
                        with_device(before, "two", {}).value().c_str());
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
        cmocka_unit_test(the_options_of_a_fencing_device_stay_text),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

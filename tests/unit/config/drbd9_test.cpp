// Configurations as they are written for DRBD 9.
#include "unit/config/assert_error.hpp"

using namespace lockstep::config;
using namespace config_tests;

namespace {

void connections_of_9_are_brought_to_the_form_of_8_4(void**) {
    const reading found =
        read("resource r { device minor 1; disk /dev/s; meta-disk internal;\n"
             "on a { node-id 0; } on b { node-id 1; }\n"
             "connection { host a address 10.0.0.1:7788; host b address 10.0.0.2:7789;\n"
             " net { protocol A; fencing resource-only; } disk { c-max-rate 1M; }\n"
             " volume 0 { disk { c-min-rate 2M; } } } }");
    assert_true(found.valid());
    const resource& owner = found.first();
    assert_string_equal(owner.hosts[1]->address->setup_text().c_str(), "ipv4:10.0.0.2:7789");
    assert_true(owner.hosts[1]->node_id == "1");
    assert_string_equal(value(owner.net_options, "protocol").c_str(), "A");
    assert_string_equal(value(owner.disk_options, "fencing").c_str(), "resource-only");
    assert_string_equal(value(owner.disk_options, "c-max-rate").c_str(), "1M");
    assert_string_equal(value(owner.hosts[0]->volumes[0].disk_options, "c-min-rate").c_str(), "2M");
    assert_true(read(pair_of("connection { host alpha port 9; host beta; }")).valid());
    assert_error(read(pair_of("connection { host alpha; host gamma; }")),
                 "names host gamma, for which there is no section");
}

void what_a_connection_says_beats_its_resource(void**) {
    for (const char* text : {"net { timeout 5; fencing dont-care; } connection { host alpha; host "
                             "beta; net { timeout 6; fencing resource-only; } }",
                             "connection { host alpha; host beta; net { timeout 6; fencing "
                             "resource-only; } } net { timeout 5; fencing dont-care; }"}) {
        const reading found = read(pair_of(text));
        assert_true(found.valid());
        const resource& owner = found.first();
        assert_int_equal(owner.net_options.size(), 1);
        assert_string_equal(value(owner.net_options, "timeout").c_str(), "6");
        assert_int_equal(owner.disk_options.size(), 1);
        assert_string_equal(value(owner.disk_options, "fencing").c_str(), "resource-only");
    }
}

void a_required_driver_version_is_compared(void**) {
    assert_true(
        read("require-drbd-module-version-ge 8.4.0;\nrequire-drbd-module-version-lt 9.0;").valid());
    assert_error(read("require-drbd-module-version-ge 9.0.16;"),
                 "requires a driver version ge 9.0.16, and this one is 8.4.11");
    assert_error(read("require-drbd-module-version-xx 8.4;"), "requires a driver version");
    for (const char* version : {"x", "8", "8.", "8.4.11.1", "8.4x", ""}) {
        assert_error(read(std::string("require-drbd-module-version-eq ") + version + ";"),
                     "a version like");
    }
    assert_true(read("require-drbd-module-version-eq 8.4.11;").valid());
}

void a_connection_mesh_of_two_is_a_connection(void**) {
    const reading found =
        read(pair_of("connection-mesh { hosts alpha beta; net { protocol B; } }"));
    assert_true(found.valid());
    assert_string_equal(value(found.first().net_options, "protocol").c_str(), "B");
    assert_error(read(pair_of("connection-mesh { hosts a b c; }")), "the connection names host a");
}

void a_path_of_9_gives_the_addresses(void**) {
    const reading found = read("resource r { device minor 1; disk /dev/s; meta-disk internal;\n"
                               "on a { node-id 0; } on b { node-id 1; }\n"
                               "connection { path { host a address 10.0.0.1:1; host b address "
                               "10.0.0.2:1; } } }");
    assert_true(found.valid());
    assert_string_equal(found.first().hosts[0]->address->setup_text().c_str(), "ipv4:10.0.0.1:1");
}

void options_of_9_are_kept_and_their_absence_of_effect_is_said(void**) {
    const reading found = read(pair_of("options { quorum majority; auto-promote no; }"));
    assert_true(found.valid());
    assert_string_equal(value(found.first().resource_options, "quorum").c_str(), "majority");
    assert_true(contains(found.text(), "quorum has no effect here: lockstepd provides quorum"));
    const reading called = read(pair_of("handlers { quorum-lost x; disconnected y; }"));
    assert_true(called.valid() && called.text().empty()); // by lockstepd
    assert_error(read(pair_of("net { tls true; }")), "tls true: the value must be yes or no");
    assert_error(read(pair_of("net { transport rdma; }")), "TCP is the only transport");
}

void the_answer_of_9s_drbdsetup_show_is_read(void**) {
    diagnostics found;
    const auto doc = parse_show(
        "show",
        "resource r0 { _this_host { node-id 0; volume 0 { device minor 0; disk \"/dev/sda\"; "
        "meta-disk internal; disk { size 16s; } } } connection { _peer_node_id 1; path { "
        "_this_host ipv4 10.0.0.1:7789; _remote_host ipv4 10.0.0.2:7789; } net { timeout 80; } "
        "volume 0 { disk { resync-rate 500k; } } } }",
        found);
    assert_true(found.valid());
    const resource& owner = *doc->resources[0];
    assert_int_equal(owner.hosts.size(), 2);
    assert_string_equal(owner.hosts[0]->address->setup_text().c_str(), "ipv4:10.0.0.1:7789");
    assert_string_equal(owner.hosts[1]->address->setup_text().c_str(), "ipv4:10.0.0.2:7789");
    assert_string_equal(value(owner.net_options, "timeout").c_str(), "80");
    assert_string_equal(value(owner.hosts[0]->volumes[0].disk_options, "resync-rate").c_str(),
                        "500k");
}

void values_that_only_9_has_are_read_as_the_nearest(void**) {
    const auto read_as = [](const std::string& section, const std::string& name,
                            const std::string& given) {
        const reading found = read(pair_of(section + " { " + name + " " + given + "; }"));
        assert_true(found.valid());
        assert_true(contains(found.text(), "x.conf:2: " + name + " " + given + " is for DRBD 9"));
        const resource& owner = found.first();
        return value(section == "net" ? owner.net_options : owner.disk_options, name);
    };
    assert_string_equal(read_as("net", "rr-conflict", "retry-connect").c_str(), "disconnect");
    assert_string_equal(read_as("net", "rr-conflict", "auto-discard").c_str(), "disconnect");
    assert_string_equal(read_as("disk", "resync-rate", "5G").c_str(), "4194304k");
    assert_string_equal(read_as("disk", "c-max-rate", "100K").c_str(), "250k");
    assert_string_equal(read_as("disk", "c-max-rate", "0").c_str(), "4194304k"); // no limit
}

void files_that_only_drbd_9_accepts_are_read(void**) {
    const std::string head = "resource r { device minor 0; disk /dev/a; meta-disk internal; ";
    for (const char* hosts :
         {"on a { node-id 0; } }",
          "on a { node-id 0; address 10.0.0.1:1; } connection-mesh { hosts a; } }"}) {
        const reading single = read(head + hosts);
        assert_true(single.valid() && single.first().is_mesh());
    }
    assert_true(contains(
        read(head + "on a { node-id 0; } on b { node-id 1; } on c { node-id 2; } }").text(),
        "nothing connects its hosts"));
    const std::string rest =
        " { node-id 1; } connection { host a address 10.0.0.1:1; host b address 10.0.0.2:1; } }";
    assert_true(read(head + "on a.example.org { node-id 0; } on b" + rest).valid());
    assert_false(read(head + "on ab.example.org { node-id 0; } on b" + rest).valid());
    assert_true(read(head + "stacked-on-top-of low { node-id 0; address 10.0.0.1:1; } on b { "
                            "node-id 1; address 10.0.0.2:1; } }")
                    .valid());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(connections_of_9_are_brought_to_the_form_of_8_4),
        cmocka_unit_test(what_a_connection_says_beats_its_resource),
        cmocka_unit_test(a_required_driver_version_is_compared),
        cmocka_unit_test(a_connection_mesh_of_two_is_a_connection),
        cmocka_unit_test(a_path_of_9_gives_the_addresses),
        cmocka_unit_test(options_of_9_are_kept_and_their_absence_of_effect_is_said),
        cmocka_unit_test(the_answer_of_9s_drbdsetup_show_is_read),
        cmocka_unit_test(values_that_only_9_has_are_read_as_the_nearest),
        cmocka_unit_test(files_that_only_drbd_9_accepts_are_read),
    };
    return cmocka_run_group_tests_name("config of DRBD 9", tests, nullptr, nullptr);
}

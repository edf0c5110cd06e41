// Which resources of drbd.conf a daemon serves, with whom, and how far they protect.
#include "daemon/lockstepd/resource_table.hpp"

#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using daemon::configured_resource;

struct conf_file {
    explicit conf_file(const std::string& text) {
        char path[] = "/tmp/lockstep-conf-XXXXXX";
        ::close(::mkstemp(path));
        name = path;
        std::ofstream(name) << "global { usage-count no; }\n" << text;
    }
    ~conf_file() { ::unlink(name.c_str()); }
    std::string name;
};

std::string resource(const std::string& name, const std::string& sections, int number = 0) {
    std::string text = "resource " + name + " { " + sections;
    for (const char* host : {"alpha", "beta"}) {
        text += std::string(" on ") + host + " { device /dev/drbd" + std::to_string(number) +
                "; disk /dev/sdb" + std::to_string(number) +
                "; meta-disk internal; address 10.0.0." + (host[0] == 'a' ? "1" : "2") + ":" +
                std::to_string(7000 + number) + "; }";
    }
    return text + " }\n";
}

configured_resource only(const std::string& text) {
    const conf_file file("common { disk { fencing resource-and-stonith; } net { protocol C; } }\n" +
                         text);
    const auto read = daemon::read_resources(file.name, "alpha");
    if (!read) {
        fail_msg("%s", read.error().text().c_str());
    }
    assert_int_equal(read->all.size(), 1);
    return read->all.front();
}

void the_peer_is_the_other_host(void**) {
    const auto its = only(resource("r0", ""));
    assert_string_equal(its.name.c_str(), "r0");
    assert_true(its.peer_names == std::vector<std::string>{"beta"});
    assert_true(its.protects);
    assert_false(its.two_primaries);
}

configured_resource mesh_with(const char* to_beta, const char* to_gamma, const char* between) {
    std::string text = "resource r0 { options { quorum majority; } device minor 0; disk /dev/sdb; "
                       "meta-disk internal;";
    int id = 0;
    for (const char* host : {"alpha", "beta", "gamma"}) {
        text += std::string(" on ") + host + " { node-id " + std::to_string(id) +
                "; address 10.0.0." + std::to_string(id + 1) + ":7000; }";
        ++id;
    }
    return only(text + " connection { host alpha; host beta; net { protocol " + to_beta +
                "; } } connection { host alpha; host gamma; net { protocol " + to_gamma +
                "; } } connection { host beta; host gamma; net { protocol " + between + "; } } }");
}

void hosts_with_protocol_c_between_them_form_a_site(void**) {
    const auto distant = mesh_with("C", "A", "A");
    assert_true(distant.protects);
    assert_int_equal(distant.mesh.at(0).site, distant.site);
    assert_int_not_equal(distant.mesh.at(1).site, distant.site);
    assert_false(mesh_with("C", "A", "C").protects); // gamma would count as local
}

void what_loses_writes_does_not_protect(void**) {
    assert_false(only(resource("r0", "net { protocol A; }")).protects);
    assert_false(only(resource("r0", "net { protocol B; }")).protects);
    assert_false(only(resource("r0", "disk { fencing resource-only; }")).protects);
    assert_false(only(resource("r0", "disk { fencing dont-care; }")).protects);
}

void two_primaries_are_seen(void**) {
    assert_true(only(resource("r0", "net { allow-two-primaries; }")).two_primaries);
    assert_true(only(resource("r0", "net { allow-two-primaries yes; }")).two_primaries);
    assert_false(only(resource("r0", "net { allow-two-primaries no; }")).two_primaries);
}

void other_nodes_resources_are_not_served(void**) {
    const conf_file file(resource("r0", "") + resource("r1", "", 1));
    const auto here = daemon::read_resources(file.name, "beta");
    assert_int_equal(here->all.size(), 2);
    assert_true(here->all.back().peer_names == std::vector<std::string>{"alpha"});
    assert_int_equal(daemon::read_resources(file.name, "gamma")->all.size(), 0);
}

void what_a_failing_disk_leads_to_is_the_volumes_word_first(void**) {
    const conf_file file("common { disk { on-io-error pass_on; } }\n" + resource("r0", "") +
                         resource("r1", "disk { on-io-error call-local-io-error; }", 1) +
                         "resource r2 { volume 0 { device minor 5; disk /dev/sdc; meta-disk "
                         "internal; disk { on-io-error detach; } } volume 1 { device minor 6; disk "
                         "none; } on alpha { address 10.0.0.1:7005; } on beta { address "
                         "10.0.0.2:7005; } }\n");
    assert_true(daemon::read_on_io_error(file.name, "alpha") ==
                (daemon::on_io_error_table{{{"r0", 0}, "pass_on"},
                                           {{"r1", 0}, "call-local-io-error"},
                                           {{"r2", 0}, "detach"}}));
    const conf_file silent(resource("r0", ""));
    assert_true(daemon::read_on_io_error(silent.name, "alpha") ==
                (daemon::on_io_error_table{{{"r0", 0}, "detach"}}));
    assert_true(daemon::read_on_io_error("/nonexistent/drbd.conf", "alpha").empty());
}

void handlers_are_each_resources_or_common_to_all(void**) {
    const std::string own = resource("r0", "handlers { disconnected x; }") + resource("r1", "", 1);
    const conf_file file(own);
    using names = std::set<std::string>;
    assert_true(daemon::resources_with_handler(file.name, "alpha", "disconnected") == names{"r0"});
    assert_true(daemon::resources_with_handler(file.name, "alpha", "quorum-lost") == names{});
    assert_true(daemon::resources_with_handler(file.name, "gamma", "disconnected") == names{});
    const conf_file common("common { handlers { quorum-lost y; } }\n" + own);
    assert_true(daemon::resources_with_handler(common.name, "alpha", "quorum-lost") ==
                (names{"r0", "r1"}));
    assert_false(daemon::resources_with_handler("/nonexistent", "alpha", "x").has_value());
}

void a_file_that_is_not_valid_is_an_error_with_its_place(void**) {
    const conf_file file("common { nonsense; }\n");
    const auto all = daemon::read_resources(file.name, "alpha");
    assert_false(all.has_value());
    assert_non_null(std::strstr(all.error().text().c_str(), file.name.c_str()));
    assert_false(daemon::read_resources("/nonexistent/drbd.conf", "alpha").has_value());
}

void a_resource_with_errors_does_not_hide_the_others(void**) {
    const conf_file file("resource r0 { nonsense; }\n" + resource("r1", "", 1));
    const auto read = daemon::read_resources(file.name, "alpha");
    assert_true(read.has_value());
    assert_int_equal(read->all.size(), 1);
    assert_string_equal(read->all.front().name.c_str(), "r1");
    assert_true(read->unusable == std::set<std::string>{"r0"});
    assert_non_null(std::strstr(read->errors.c_str(), "got 'nonsense'"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_peer_is_the_other_host),
        cmocka_unit_test(hosts_with_protocol_c_between_them_form_a_site),
        cmocka_unit_test(what_loses_writes_does_not_protect),
        cmocka_unit_test(two_primaries_are_seen),
        cmocka_unit_test(other_nodes_resources_are_not_served),
        cmocka_unit_test(what_a_failing_disk_leads_to_is_the_volumes_word_first),
        cmocka_unit_test(handlers_are_each_resources_or_common_to_all),
        cmocka_unit_test(a_file_that_is_not_valid_is_an_error_with_its_place),
        cmocka_unit_test(a_resource_with_errors_does_not_hide_the_others),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

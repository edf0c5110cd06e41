// The block `services` of lockstep.conf: each kind of step, what holds for one and for all, and
// that what is wrong is named with its place and a way out.
#include <cstring>
#include <string>

#include "daemon/config/service_settings.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::services;
using std::chrono::seconds;

result<std::vector<service_step>> read(const std::string& text) {
    const auto document = settings::parse_document("services {\n" + text + "\n}", "f");
    assert_true(document.has_value());
    return parse_services(document->at(0), "r0");
}

service_step only(const std::string& text) {
    const auto steps = read(text);
    if (!steps) {
        fail_msg("%s: %s", text.c_str(), steps.error().text().c_str());
    }
    assert_int_equal(steps->size(), 1);
    return steps->at(0);
}

void steps_are_in_the_order_in_which_they_are_written(void**) {
    const auto steps = read("mount /dev/drbd0 /srv/data/ ext4 noatime,nodev;\n"
                            "links /etc/drbdlinks.conf;\n"
                            "unit postgresql;\n"
                            "ocf heartbeat:apache { configfile \"/srv/a b\"; }\n"
                            "command exports { start a; stop b; monitor c; }\n"
                            "address 192.0.2.10/24 eth0;");
    assert_true(steps.has_value());
    const char* const names[] = {"mount /srv/data",         "links /etc/drbdlinks.conf",
                                 "unit postgresql.service", "ocf heartbeat:apache r0-apache",
                                 "command exports",         "address 192.0.2.10"};
    assert_int_equal(steps->size(), std::size(names));
    for (std::size_t at = 0; at < std::size(names); ++at) {
        assert_string_equal(steps->at(at).name.c_str(), names[at]);
        assert_int_equal(steps->at(at).after_settling, at == 5);
    }
    assert_string_equal(steps->at(5).where.c_str(), "f:7");
    const auto& mount = std::get<mount_step>(steps->at(0).what);
    assert_string_equal(mount.options.c_str(), "noatime,nodev");
    const auto& agent = std::get<agent_step>(steps->at(3).what);
    assert_string_equal(agent.parameters.at(0).second.c_str(), "/srv/a b");
    assert_true(read("").value().empty());
}

void an_address_is_an_agent_that_tells_the_network(void**) {
    const service_step four = only("address 192.0.2.10/24 eth0;");
    const auto& agent = std::get<agent_step>(four.what);
    assert_string_equal(agent.type.c_str(), "IPaddr2");
    assert_string_equal(agent.parameters.at(1).second.c_str(), "24");
    const service_step six = only("address 2001:db8::1/64 eth0;");
    assert_string_equal(std::get<agent_step>(six.what).instance.c_str(), "r0-2001.db8..1");
    assert_true(only("ocf heartbeat:IPaddr2 { ip 192.0.2.1; }").after_settling);
}

void a_step_may_differ_from_all(void**) {
    const auto steps = read("unit a { start-limit 600; restarts 0; after-settling yes; }\n"
                            "ocf heartbeat:Dummy { monitor-interval 0; state /x; }\n"
                            "start-limit 30; stop-limit 40; monitor-limit 50; restarts 5;\n"
                            "on-stop-failure give-up;");
    assert_true(steps.has_value());
    const service_step& unit = steps->at(0);
    assert_true(unit.start_limit == seconds(600) && unit.stop_limit == seconds(40));
    assert_true(unit.restarts == 0 && unit.after_settling && !unit.kill_users);
    const service_step& agent = steps->at(1);
    assert_true(agent.start_limit == seconds(30) && agent.monitor_limit == seconds(50));
    assert_true(agent.monitor_interval == seconds(0) && agent.restarts == 5);
    assert_int_equal(std::get<agent_step>(agent.what).parameters.size(), 1);
}

// The other node waits that long.
void an_address_is_gone_after_the_limits_of_it_and_what_needs_it(void**) {
    const auto after = [](const std::string& text) {
        return reachable_after_stop(read(text).value()).count();
    };
    assert_int_equal(after("unit a; unit b;"), 0);
    assert_int_equal(after("unit a; address 192.0.2.10/24 eth0;"), 12);
    assert_int_equal(after("unit a; address 192.0.2.10/24 eth0 { stop-limit 3; } unit b;"), 107);
    assert_int_equal(after("stop-limit 4; address 192.0.2.10/24 eth0;"), 6);
}

void what_is_wrong_is_named_with_its_place(void**) {
    const struct {
        const char* text;
        const char* says; // in the error's text
    } cases[] = {
        {"moutn /dev/drbd0 /srv ext4;", "did you mean 'mount'"},
        {"mount /dev/drbd0 /srv;", "write: mount"},
        {"mount drbd0 /srv ext4;", "whole paths"},
        {"mount /dev/drbd0 / ext4;", "whole paths"},
        {"mount /dev/drbd0 /srv ext4 { start-limt 3; }", "did you mean 'start-limit'"},
        {"links drbdlinks.conf;", "whole path"},
        {"unit;", "write: unit"},
        {"unit --force;", "write: unit"},
        {"ocf Dummy;", "PROVIDER:TYPE"},
        {"ocf ../../tmp:x;", "PROVIDER:TYPE"},
        {"ocf heartbeat:Dummy { a-b c; }", "no parameter 'a-b'"},
        {"ocf heartbeat:Dummy { state; }", "has one value"},
        {"command x { start a; stop b; }", "write: command"},
        {"command x { start a; stop b; monitor c; moniter d; }", "did you mean 'monitor'"},
        {"address 192.0.2.10 eth0;", "write: address"},
        {"address 192.0.2.10/33 eth0;", "write: address"},
        {"address 192.0.2.10/24 eth0 eth1;", "write: address"},
        {"unit \"\";", "empty word"},
        {"restarts many;", "'restarts' is a number"},
        {"start-limit 0;", "'start-limit' is a number"},
        {"on-stop-failure maybe;", "kill or give-up"},
        {"after-settling yes;", "block of the step"},
    };
    for (const auto& each : cases) {
        const auto steps = read(each.text);
        assert_false(steps.has_value());
        if (std::strstr(steps.error().text().c_str(), each.says) == nullptr) {
            fail_msg("%s: %s", each.text, steps.error().text().c_str());
        }
        assert_string_equal(steps.error().where.c_str(), "f:2");
    }
    const auto twice = read("unit a;\nunit a.service;");
    assert_non_null(std::strstr(twice.error().what.c_str(), "there already, at f:2"));
    assert_string_equal(twice.error().where.c_str(), "f:3");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(steps_are_in_the_order_in_which_they_are_written),
        cmocka_unit_test(an_address_is_an_agent_that_tells_the_network),
        cmocka_unit_test(a_step_may_differ_from_all),
        cmocka_unit_test(an_address_is_gone_after_the_limits_of_it_and_what_needs_it),
        cmocka_unit_test(what_is_wrong_is_named_with_its_place),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

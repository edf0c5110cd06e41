// Where fence devices are written down: lockstep.conf, or cman's cluster.conf. What is read is what
// was meant, and what is wrong is named with its place and the way out.
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>
#include <unistd.h>

#include "daemon/fencing/cluster_conf.hpp"
#include "daemon/fencing/settings.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::fencing;

const char* const no_file = "/nonexistent/cluster.conf";

result<plan> read(const std::string& text, const std::string& cluster_conf = no_file) {
    const auto document = settings::parse_document(text, "f");
    assert_true(document.has_value());
    return read_plan(*document, "f", cluster_conf);
}

void a_device_of_its_own_takes_one_block(void**) {
    const auto made = read("fencing { node alpha { agent fence_ipmilan; ip 192.0.2.1;\n"
                           "password secret; } }");
    assert_true(made.has_value());
    assert_string_equal(made->source.c_str(), "f");
    const device* const its = made->find_device("alpha");
    assert_non_null(its);
    assert_string_equal(its->agent.c_str(), "fence_ipmilan");
    assert_int_equal(its->options.size(), 2);
    assert_string_equal(its->options.at("password").c_str(), "secret");
    assert_int_equal(made->find_node("alpha")->methods.size(), 1);
    assert_string_equal(made->find_node("alpha")->methods[0].uses[0].device.c_str(), "alpha");
}

void methods_devices_and_times(void**) {
    const auto made = read(R"(fencing {
        action off; retries 3; limit 20; monitor-interval 0; pacemaker no;
        device left { agent fence_apc; action reboot; }
        device right { agent fence_apc; }
        device storage { agent fence_scsi; }
        node beta {
            delay 5;
            method power { device left { plug 2; } device right { plug 3; action off; } }
            device storage;
        }
    })");
    assert_true(made.has_value());
    assert_true(made->action == power::off && !made->pacemaker);
    assert_int_equal(made->retries, 3);
    assert_int_equal(made->limit.count(), 20);
    assert_int_equal(made->monitor_interval.count(), 0);
    const fenced_node* const beta = made->find_node("beta");
    assert_int_equal(beta->delay.count(), 5);
    assert_int_equal(beta->methods.size(), 2);
    const method& power_method = beta->methods[0];
    assert_string_equal(power_method.name.c_str(), "power");
    assert_true(power_method.uses[0].action == power::reboot); // the device's
    assert_string_equal(power_method.uses[0].options.at("plug").c_str(), "2");
    assert_true(power_method.uses[1].action == power::off);
    assert_string_equal(beta->methods[1].name.c_str(), "storage");
    assert_false(beta->methods[1].uses[0].action.has_value());
}

void without_a_section_there_is_no_device(void**) {
    const auto made = read("other { }");
    assert_true(made.has_value());
    assert_true(made->devices.empty() && made->source.empty());
}

void wrong(const result<plan>& made, const char* what, const char* where, const char* remedy) {
    assert_false(made.has_value());
    const error& told = made.error();
    if (told.what.find(what) == std::string::npos || told.where != where ||
        told.remedy.find(remedy) == std::string::npos) {
        fail_msg("%s (%s)", told.text().c_str(), told.where.c_str());
    }
}

void what_is_wrong_is_named(void**) {
    wrong(read("fencing {\n devcie a { agent x; } }"), "devcie", "f:2", "device");
    wrong(read("fencing {\n device a { ip 1; } }"), "no agent", "f:2", "agent fence_");
    wrong(read("fencing {\n node a { } }"), "no fence device is given", "f:2", "device");
    wrong(read("fencing { device left { agent x; }\n node a { device lfet; } }"), "'lfet'", "f:2",
          "'left'");
    wrong(read("fencing {\n action on; }"), "off or reboot", "f:2", "");
    wrong(read("fencing { device a { agent x;\n ip 1; ip 2; } }"), "twice", "f:2", "");
    wrong(read("fencing { device a { agent x; }\n device a { agent x; } }"), "twice", "f:2", "");
    wrong(read("fencing {\n device a { agent x; action explode; } }"), "explode", "f:2", "reboot");
    wrong(read("fencing {\n device a { agent x; \"o p\" 1; } }"), "can't be handed", "f:2", "");
}

// --- cman ---

constexpr const char* cluster_conf = R"(<?xml version="1.0"?>
<cluster name="red" config_version="4">
  <cman two_node="1" expected_votes="1"/>
  <fence_daemon post_fail_delay="3" post_join_delay="30"/>
  <clusternodes>
    <clusternode name="alpha" nodeid="1" votes="2">
      <fence>
        <method name="power">
          <device name="pdu1" port="1" action="off"/>
          <device name="pdu2" port="1" option="off"/>
          <device name="pdu1" port="1" action="on"/>
        </method>
        <method name="empty"/>
        <method name="ilo"><device name="ilo-alpha"/></method>
      </fence>
    </clusternode>
    <clusternode name="beta"/>
  </clusternodes>
  <fencedevices>
    <fencedevice agent="fence_apc" name="pdu1" ipaddr="192.0.2.3" passwd="a&amp;b"/>
    <fencedevice agent="fence_apc" name="pdu2" ipaddr="192.0.2.4"/>
    <fencedevice agent="fence_ilo" name="ilo-alpha" action="reboot"/>
  </fencedevices>
  <rm><service name="web"/></rm>
</cluster>)";

void a_cluster_conf_is_read_as_cman_did(void**) {
    const auto read_one = parse_cluster_conf(cluster_conf, "c");
    assert_true(read_one.has_value());
    assert_string_equal(read_one->name.c_str(), "red");
    assert_true(read_one->two_node && read_one->expected_votes == 1U);
    assert_int_equal(read_one->devices.size(), 3);
    assert_string_equal(read_one->devices[0].options.at("passwd").c_str(), "a&b");
    const cman_node& alpha = read_one->nodes.at(0);
    assert_true(alpha.id == 1U && alpha.votes == 2);
    assert_int_equal(alpha.fencing.delay.count(), 3);
    assert_int_equal(alpha.fencing.methods.size(), 2);
    const auto& uses = alpha.fencing.methods[0].uses;
    assert_true(uses[1].action == power::off && uses[2].action == power::on);
    assert_string_equal(uses[0].options.at("port").c_str(), "1");
    assert_true(alpha.fencing.methods[1].uses[0].action == power::reboot);
    const cman_node& beta = read_one->nodes.at(1);
    assert_true(!beta.id && beta.votes == 1 && beta.fencing.methods.empty());
}

void bad_cluster_confs(void**) {
    const auto refused = [](const std::string& text, const char* what, const char* where) {
        const auto made = parse_cluster_conf(text, "c");
        assert_false(made.has_value());
        if (made.error().what.find(what) == std::string::npos || made.error().where != where) {
            fail_msg("%s", made.error().text().c_str());
        }
    };
    refused("<cluster>\n<a></cluster>", "invalid XML", "c:2");
    refused("", "invalid XML", "c:1");
    refused("<fence/>", "'fence'", "c:1");
    refused("<cluster><clusternodes>\n<clusternode nodeid='1'/></clusternodes></cluster>",
            "no name", "c:2");
    refused("<cluster><clusternodes><clusternode name='a'><fence><method name='1'>\n"
            "<device name='x'/></method></fence></clusternode></clusternodes></cluster>",
            "no fence device 'x'", "c:2");
    refused("<cluster><fencedevices>\n<fencedevice name='x'/></fencedevices></cluster>", "no agent",
            "c:2");
    // One line of the agent's input may not become two.
    refused("<cluster><fencedevices>\n<fencedevice name='x' agent='y' p='a&#10;action=on'/>"
            "</fencedevices></cluster>",
            "can't be handed", "c:2");
}

void cluster_conf_is_taken_where_lockstep_conf_has_no_device(void**) {
    char path[] = "/tmp/lockstep-cluster-conf-XXXXXX";
    ::close(::mkstemp(path));
    std::ofstream(path) << cluster_conf;
    const auto by_itself = read("fencing { pacemaker no; }", path);
    const auto own = read("fencing { node a { agent x; } }", path);
    const auto refused = read("fencing { cluster-conf no; }", path);
    const auto named = read(std::string("fencing { cluster-conf ") + path + "; }");
    const auto both =
        read(std::string("fencing { node a { agent x; } cluster-conf ") + path + "; }");
    std::ofstream(path) << "<cluster";
    const auto bad = read("", path);
    std::remove(path);
    assert_true(by_itself && by_itself->devices.size() == 3 && by_itself->nodes.size() == 1);
    assert_string_equal(by_itself->source.c_str(), path);
    assert_true(own && own->devices.size() == 1);
    assert_true(refused && refused->devices.empty());
    assert_true(named && named->devices.size() == 3);
    wrong(both, "both here and in cluster.conf", "f", "take out");
    assert_true(!bad && bad.error().remedy.find("cluster-conf no;") != std::string::npos);
    wrong(read(std::string("fencing { cluster-conf ") + no_file + "; }"), "cannot be opened",
          no_file, "cluster-conf no;");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_device_of_its_own_takes_one_block),
        cmocka_unit_test(methods_devices_and_times),
        cmocka_unit_test(without_a_section_there_is_no_device),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(a_cluster_conf_is_read_as_cman_did),
        cmocka_unit_test(bad_cluster_confs),
        cmocka_unit_test(cluster_conf_is_taken_where_lockstep_conf_has_no_device),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// Agents as the package fence-agents ships them: what they say of themselves is understood, and one
// that needs no device is told to turn a node off.
#include <array>
#include <fstream>
#include <string>

#include "unit/fencing/world.hpp"

namespace {

using namespace lockstep::fencing;
using health = device_facts::health;

std::string first_word_of(const std::filesystem::path& file) {
    std::ifstream input(file);
    std::string word;
    input >> word;
    return word;
}

void an_agent_turns_a_node_off(void**) {
    world its;
    its.settings.limit = std::chrono::seconds(60);
    its.settings.monitor_interval = std::chrono::seconds(3600);
    its.settings.action = power::off;
    const std::string status = its.directory / "status";
    its.put("status", "on");
    its.settings.devices.push_back({"dummy", "fence_dummy", {{"status_file", status}}, "f:1"});
    its.node_called("beta", {"dummy"});
    its.start();
    its.until([&] { return its.under_test->facts().devices.at(0).is == health::good; });
    assert_string_equal(its.problems.c_str(), "");
    assert_true(its.fenced(2).done);
    assert_string_equal(first_word_of(status).c_str(), "off");
}

void their_options_are_known(void**) {
    // An option that has its old name is good, and one with a slip of the finger is found.
    constexpr std::array<const char*, 4> agents = {"fence_apc", "fence_ipmilan", "fence_virsh",
                                                   "fence_redfish"};
    world its;
    its.settings.limit = std::chrono::seconds(60);
    for (const char* const each : agents) {
        its.settings.devices.push_back(
            {each, each, {{"ipaddr", "192.0.2.1"}, {"login", "x"}, {"pasword", "x"}}, "f:1"});
    }
    its.start();
    const auto told = [&] {
        for (const device_facts& each : its.under_test->facts().devices) {
            if (each.complaint.empty()) {
                return false;
            }
        }
        return true;
    };
    its.until(told);
    for (const device_facts& each : its.under_test->facts().devices) {
        assert_string_equal(each.complaint.c_str(),
                            "it has no option 'pasword': did you mean 'password'?");
    }
}

void an_option_with_a_default_is_not_missing(void**) {
    world its;
    its.settings.devices.push_back(
        {"pve", "fence_pve", {{"ip", "127.0.0.1"}, {"nonsense", "x"}}, "f:1"});
    its.start();
    its.until([&] { return !its.problems.empty(); });
    assert_string_equal(its.under_test->facts().devices.at(0).complaint.c_str(),
                        "it has no option 'nonsense'");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_agent_turns_a_node_off),
        cmocka_unit_test(their_options_are_known),
        cmocka_unit_test(an_option_with_a_default_is_not_missing),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

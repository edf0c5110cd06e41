// The kernel does not choose a service address as a source. Each test has its own network.
#include "daemon/services/steps/address_source.hpp"

#include <sched.h>

#include <cstdlib>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using services::source_rules;

settings::ip_address address(const char* text) {
    return settings::ip_address::from_text(text).value();
}

void shell(const std::string& line) {
    assert_int_equal(std::system(line.c_str()), 0);
}

void new_network() {
    assert_int_equal(::unshare(CLONE_NEWNET), 0);
    shell("ip link set lo up && ip link add eth0 up type veth peer eth1 && ip link set eth1 up");
}

void expect_source(const char* destination, const char* wanted) {
    const auto source = services::source_towards(address(destination)).value();
    assert_string_equal(source ? source->text().c_str() : "none", wanted);
}

void an_agents_ipv6_address_is_no_source(void**) {
    new_network();
    expect_source("fd00::1", "none");
    shell("ip address add fd00::11/64 dev eth0 nodad && ip address add fd00::99/64 dev eth0 nodad");
    expect_source("fd00::1", "fd00::99");
    assert_true(source_rules().follow({address("fd00::99")}, {}).has_value());
    expect_source("fd00::1", "fd00::11");

    source_rules next_daemon;
    assert_true(next_daemon.follow({}, {}).has_value());
    expect_source("fd00::1", "fd00::11");
    shell("ip address delete fd00::99/64 dev eth0");
    assert_true(next_daemon.follow({}, {}) && next_daemon.is_idle());
    shell("! ip addrlabel | grep fd00");
}

void a_host_in_the_subnet_of_only_the_service_is_reached_from_the_node(void**) {
    new_network();
    shell("ip address add 192.0.2.11/24 dev eth0 && ip route add default via 192.0.2.1 && "
          "ip address add 198.51.100.99/24 dev eth0");
    const services::address_set served = {address("198.51.100.99")};
    const services::address_set hosts = {address("198.51.100.5"), address("203.0.113.5")};
    expect_source("198.51.100.5", "198.51.100.99");
    source_rules rules;
    for (int round = 0; round < 2; ++round) {
        assert_true(rules.follow(served, hosts).has_value());
        expect_source("198.51.100.5", "192.0.2.11");
        expect_source("198.51.100.6", "198.51.100.99");
    }
    shell("ip address delete 198.51.100.99/24 dev eth0");
    assert_true(source_rules().follow(served, hosts).has_value());
    shell("! ip route | grep -e 198.51.100 -e 203.0.113");
}

void without_an_own_address_there_the_source_stays(void**) {
    new_network();
    shell("ip address add 192.0.2.11/24 dev eth1 && ip address add 198.51.100.99/24 dev eth0");
    assert_true(
        source_rules().follow({address("198.51.100.99")}, {address("198.51.100.5")}).has_value());
    expect_source("198.51.100.5", "198.51.100.99");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_agents_ipv6_address_is_no_source),
        cmocka_unit_test(a_host_in_the_subnet_of_only_the_service_is_reached_from_the_node),
        cmocka_unit_test(without_an_own_address_there_the_source_stays)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

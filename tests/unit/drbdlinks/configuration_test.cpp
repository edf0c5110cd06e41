// What the calls mean together.
#include <cstring>
#include <string>

#include "agent/drbdlinks/configuration.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::drbdlinks;

result<configuration> read(const std::string& text) {
    return parse_calls(text, "f").and_then(understand);
}

void expect_link(const configuration& of, std::size_t at, const char* source,
                 const char* destination, bool bind = false) {
    assert_true(at < of.links.size());
    assert_string_equal(of.links[at].source.c_str(), source);
    assert_string_equal(of.links[at].destination.c_str(), destination);
    assert_int_equal(of.links[at].bind, bind);
}

void a_link_leads_below_the_mountpoint_or_where_it_says(void**) {
    const auto of = read("link('/etc/httpd/')\nlink('/var/lib/pgsql', '/shared/db//')\n"
                         "link(src='/a', dest=None)\nmountpoint('/shared/')\n");
    assert_true(of.has_value());
    assert_string_equal(of->mountpoint.c_str(), "/shared");
    assert_int_equal(of->links.size(), 3);
    expect_link(*of, 0, "/etc/httpd", "/shared/etc/httpd");
    expect_link(*of, 1, "/var/lib/pgsql", "/shared/db");
    expect_link(*of, 2, "/a", "/shared/a");
}

void switches_are_on_without_a_number(void**) {
    const auto of = read("mountpoint('/s', shared=1); restartsyslog(); restartCron(1); debug(0)\n"
                         "cleanthisconfig(); selinux(0)");
    assert_true(of->shared && of->restart_syslog && of->restart_cron && of->clean_at_boot);
    assert_true(!of->debug && of->selinux == false);
    const auto silent = read("mountpoint('/s')");
    assert_true(!silent->shared && !silent->restart_syslog && !silent->restart_cron);
    assert_true(!silent->clean_at_boot && !silent->selinux.has_value());
}

void bind_mounts_are_for_the_links_that_follow(void**) {
    const auto of = read("mountpoint('/s')\nlink('/a')\nusebindmount(1)\nlink('/b')\n"
                         "usebindmount(0)\nlink('/c')");
    expect_link(*of, 0, "/a", "/s/a", false);
    expect_link(*of, 1, "/b", "/s/b", true);
    expect_link(*of, 2, "/c", "/s/c", false);
}

void of_two_links_with_one_source_the_first_counts(void**) {
    const auto of = read("mountpoint('/s')\nlink('/a')\nlink('/a/', '/s/other')");
    assert_int_equal(of->links.size(), 1);
    expect_link(*of, 0, "/a", "/s/a");
}

void refused(const std::string& text, const char* by, const char* where, int code = code_refused) {
    const auto of = read(text);
    assert_false(of.has_value());
    if (std::strstr(of.error().text().c_str(), by) == nullptr) {
        fail_msg("%s: %s", text.c_str(), of.error().text().c_str());
    }
    assert_string_equal(of.error().where.c_str(), where);
    assert_int_equal(of.error().code, code);
}

void what_makes_no_sense_is_refused_with_its_place(void**) {
    refused("\nlink('/a')", "needs a mountpoint()", "f:2", code_link_without_mountpoint);
    refused("lnik('/a')", "Did you mean link()?", "f:1");
    refused("reboot()", "there is no function reboot()", "f:1");
    refused("link('/a', '/b', '/c')", "too many arguments", "f:1");
    refused("link('/a', dst='/b')", "no argument dst", "f:1");
    refused("link('/a', src='/b')", "given twice", "f:1");
    refused("link()", "needs the path", "f:1");
    refused("link('/')", "needs the path", "f:1");
    refused("link(1)", "in quotes", "f:1");
    refused("mountpoint()", "needs a path", "f:1");
    refused("debug('no')", "without quotes", "f:1");
}

void impossible(const std::string& text, const char* by, const char* where) {
    const auto good = check_places(*read(text));
    assert_false(good.has_value());
    assert_non_null(std::strstr(good.error().text().c_str(), by));
    assert_string_equal(good.error().where.c_str(), where);
}

void links_within_links_and_to_themselves_are_impossible(void**) {
    impossible("mountpoint('/s')\nlink('/etc')\nlink('/etc/httpd')", "lies within /etc", "f:3");
    impossible("mountpoint('/s')\nlink('/etc/httpd')\nlink('/etc')", "lies within /etc", "f:2");
    impossible("mountpoint('/s')\nlink('/a//b')\nlink('/a/b')", "lies within", "f:2");
    impossible("mountpoint('/srv/r0')\nlink('/srv')", "would hide its own destination", "f:2");
    impossible("mountpoint('/srv/r0')\nlink('/srv/r0', '/x')", "would hide", "f:2");
    impossible("mountpoint('/s')\nlink('/a', '/a/b')", "would hide", "f:2");
    assert_true(check_places(*read("mountpoint('/s')\nlink('/a')\nlink('/ab')\nlink('/b','/a')"))
                    .has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_link_leads_below_the_mountpoint_or_where_it_says),
        cmocka_unit_test(switches_are_on_without_a_number),
        cmocka_unit_test(bind_mounts_are_for_the_links_that_follow),
        cmocka_unit_test(of_two_links_with_one_source_the_first_counts),
        cmocka_unit_test(what_makes_no_sense_is_refused_with_its_place),
        cmocka_unit_test(links_within_links_and_to_themselves_are_impossible),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

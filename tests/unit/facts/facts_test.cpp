// Which files hold state, which units belong to a service, and what an administrator declares.
#include <fcntl.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/listeners.hpp"
#include "daemon/services/facts/outside_writes.hpp"
#include "daemon/services/facts/process_facts.hpp"
#include "daemon/services/facts/service_files.hpp"
#include "daemon/services/facts/unit_family.hpp"
#include "daemon/services/steps/pacemaker_steps.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::facts;
using words = std::vector<std::string>;

void a_file_is_state_unless_something_excuses_it(void**) {
    const words declared{"/var/lib/app/cache", "*.tmp", "/opt/*/logs/"};
    const auto appended = [&](const char* path) { return class_of({path}, declared); };
    const auto rewritten = [&](const char* path) {
        return class_of({path, storage::local, true, true}, declared);
    };
    assert_true(appended("/var/log/postgresql/postgresql-15-main.log") == file_class::log);
    assert_true(appended("/var/log/mysql/error") == file_class::log);
    assert_true(rewritten("/var/log/samba/log.smbd") == file_class::log);
    assert_true(rewritten("/var/log/wtmp") == file_class::log);
    assert_true(rewritten("/var/log/mysql/mysql-bin.000001") == file_class::state);
    assert_true(rewritten("/var/log/mysql/ib_logfile0") == file_class::state);
    assert_true(appended("/data/journal.log") == file_class::state);
    assert_true(rewritten("/tmp/ib1") == file_class::transient);
    assert_true(rewritten("/opt/app/app.pid") == file_class::transient);
    assert_true(rewritten("/tmpdata/table") == file_class::state);
    assert_true(rewritten("/data/a.lock/table") == file_class::state);
    assert_true(rewritten("/var/lib/app/cache/a/b") == file_class::declared_local);
    assert_true(rewritten("/var/lib/app/cache2") == file_class::state);
    assert_true(rewritten("/data/a.tmp") == file_class::declared_local);
    assert_true(appended("/opt/app/logs/today") == file_class::declared_local);
    assert_true(class_of({"/data/a", storage::shared}, {}) == file_class::replicated);
    assert_true(class_of({"/data/a", storage::local, false}, {}) == file_class::transient);
}

void the_kernel_tells_what_a_process_writes(void**) {
    std::string directory = std::filesystem::temp_directory_path() / "facts.XXXXXX";
    directory = std::filesystem::canonical(::mkdtemp(directory.data()));
    const auto opened = [&](const char* name, int flags) {
        const std::string path = directory + "/" + name;
        assert_int_equal(::write(owned_fd(::creat(path.c_str(), 0600)).get(), "x", 1), 1);
        return owned_fd(::open(path.c_str(), flags));
    };
    const owned_fd held[] = {opened("read", O_RDONLY), opened("appended", O_WRONLY | O_APPEND),
                             opened("deleted", O_RDWR), opened("table", O_RDWR)};
    ::unlink((directory + "/deleted").c_str());
    void* const mapped =
        ::mmap(nullptr, 1, PROT_WRITE, MAP_SHARED, opened("mapped", O_RDWR).get(), 0);
    auto storages = storage_map::read().value();
    words found;
    for (const file_evidence& each : open_files_of(::getpid(), storages, {}, true).written) {
        if (each.path.starts_with(directory) && each.has_content) {
            found.push_back(each.path.substr(directory.size()) +
                            (each.is_random_access ? "+" : ""));
        }
    }
    ::munmap(mapped, 1);
    std::filesystem::remove_all(directory);
    words expected{"/appended", "/table+"};
    if (::geteuid() == 0) { // only root may follow the links of mappings
        expected.emplace_back("/mapped+");
    }
    assert_true(std::ranges::is_permutation(found, expected));
    assert_int_equal(read_process(::getpid())->parent, ::getppid());
}

void a_unit_stands_for_its_members(void**) {
    const unit_family family = parse_unit_family(
        "Id=postgresql.service\nWants=rsyslog.service\nConsistsOf=postgresql@15-main.service\n\n"
        "Listen=[::]:7 (Stream)\nListen=/run/a:8 (Stream)\nId=echo.socket\n\n"
        "Wants=app.service\nId=app.target\n");
    assert_true(family.contains("postgresql@15-main.service"));
    assert_true(family.contains("echo@3-a.service"));
    assert_true(family.contains("app.service"));
    assert_false(family.contains("rsyslog.service"));
    assert_true(family.ports == std::set<std::uint16_t>{7});
}

void data_paths_are_whole_paths_from_a_command_that_succeeds(void**) {
    assert_true(run_data_paths("echo /a; echo; echo '/b c'")->paths == (words{"/a", "/b c"}));
    assert_non_null(std::strstr(run_data_paths("echo a").error().what.c_str(), "'a'"));
    assert_non_null(std::strstr(run_data_paths("echo no >&2; false").error().what.c_str(), "no"));
    assert_true(class_of_data_path("/tmp/none/a", storage::local, {}) == file_class::state);
    assert_true(class_of_data_path("/tmp/none/a", storage::local, words{"/tmp/none"}) ==
                file_class::declared_local);
}

void declarations_are_no_steps_and_reach_pacemaker(void**) {
    const auto with = [](const std::string& more) {
        return recipe::parse_recipe("services { mount /dev/drbd0 /srv/a ext4; " + more + " }\n",
                                    "f", "a");
    };
    const auto read = with("data-paths \"echo /a\"; data-paths \"echo /b\"; local-files /c *.d; "
                           "unchecked-addresses fd00::1;")
                          .value();
    assert_true(services::are_same(read.steps, with("")->steps));
    assert_non_null(std::strstr(recipe::crm_text(read, "a", "ms")->c_str(),
                                " lockstep-local-files=\"/c *.d\""));
    services::service_declarations back;
    services::add_declarations(services::meta_attributes_for(read.declared), back);
    assert_true(back.local_files == read.declared.local_files);
    assert_true(back.unchecked_addresses == words{"fd00::1"});
    assert_true(run_data_paths(back.data_paths.at(0))->paths == (words{"/a", "/b"}));
    for (const char* wrong : {"local-files /a unit b;", "local-files;", "data-paths echo /a;",
                              "unchecked-addresses 192.0.2.1/24;"}) {
        assert_string_equal(with(wrong).error().where.c_str(), "f:1");
    }
}

void a_subject_has_what_the_steps_start(void**) {
    const auto read = recipe::parse_recipe(
        "services { mount /dev/drbd0 /srv/a ext4; unit a; ocf heartbeat:apache web { }\n"
        "command b { start \"systemctl -q start b c.socket >/dev/null; systemctl stop d && "
        "/etc/init.d/e start\"; stop x; monitor y; }\n"
        "address 192.0.2.1/24 eth0; address fd00::1/64 eth0; unchecked-addresses fd00::1; }\n",
        "f", "r");
    const subject its = subject_of(read->steps, read->declared);
    assert_true(its.units == (words{"a.service", "b.service", "c.socket", "e.service"}));
    assert_true(its.instances == (words{"web", "r/b"}));
    assert_true(its.addresses == words{"192.0.2.1"});
    assert_true(question_in(to_line(question{{"r", its}}))->at("r") == its);
}

void a_socket_accepts_the_addresses_of_its_family(void**) {
    listener any_of_ipv6;
    assert_true(any_of_ipv6.accepts("fd00::1") && any_of_ipv6.accepts("192.0.2.1"));
    any_of_ipv6.is_ipv6_only = true;
    assert_true(any_of_ipv6.accepts("fd00::1") && !any_of_ipv6.accepts("192.0.2.1"));
    const listener any_of_ipv4{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff}};
    assert_true(!any_of_ipv4.accepts("fd00::1") && any_of_ipv4.accepts("192.0.2.1"));
    const listener bound{{0xfd, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};
    assert_true(bound.accepts("fd00::1") && !bound.accepts("fd00::2"));
}

void only_newer_processes_show_a_restart(void**) {
    const outside_write write{"a.service", true, {100, 7}, "a"};
    assert_false(was_restarted(write, {{"a.service", {100, 7}}}));
    assert_false(was_restarted(write, {{"b.service", {200, 9}}}));
    assert_true(was_restarted(write, {{"a.service", {100, 8}}}));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_state_unless_something_excuses_it),
        cmocka_unit_test(the_kernel_tells_what_a_process_writes),
        cmocka_unit_test(a_unit_stands_for_its_members),
        cmocka_unit_test(data_paths_are_whole_paths_from_a_command_that_succeeds),
        cmocka_unit_test(declarations_are_no_steps_and_reach_pacemaker),
        cmocka_unit_test(a_subject_has_what_the_steps_start),
        cmocka_unit_test(a_socket_accepts_the_addresses_of_its_family),
        cmocka_unit_test(only_newer_processes_show_a_restart),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

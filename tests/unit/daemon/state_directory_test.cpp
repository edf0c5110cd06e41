// The state directory of a daemon: what it holds outlives the daemon and a full disk, and is never
// taken for nothing.
#include <fcntl.h>
#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>

#include "daemon/cluster/store/state_directory.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using daemon::state_directory;

struct place {
    place() {
        char name[] = "/tmp/lockstep-state-XXXXXX";
        above = ::mkdtemp(name);
        path = above + "/lockstepd";
    }
    ~place() { std::filesystem::remove_all(above); }

    std::string above;
    std::string path;
};

arbiter::ledger_state state_of(std::uint64_t promised, std::size_t resources = 1) {
    arbiter::ledger_state out;
    out.promised = promised;
    out.votes = true;
    out.cluster.at = {promised, 1};
    out.cluster.incarnation = 5;
    out.cluster.nodes = {{1, 1}, {2, 1}, {3, 1}};
    for (std::size_t number = 0; number < resources; ++number) {
        auto& record = out.resources["r" + std::to_string(number)];
        record.at = {promised, 2};
        record.incarnation = 7;
        record.primary = 1;
        record.in_sync = {1, 2};
    }
    return out;
}

state_directory opened(const place& at) {
    auto made = state_directory::open(at.path);
    if (!made) {
        fail_msg("%s", made.error().text().c_str());
    }
    return *std::move(made);
}

void what_was_kept_is_there_again(void**) {
    const place at;
    {
        auto first = opened(at);
        assert_false(first.load()->has_value());
        assert_true(first.save(state_of(3)).has_value());
        assert_true(first.save(state_of(4, 50)).has_value());
        assert_true(first.keep_dropped({{"r1", true}}).has_value());
        assert_true(first.keep_dropped({{"r2", true}}).has_value());
        assert_true(first.keep_dropped({{"r1", false}}).has_value());
    }
    const auto second = opened(at);
    assert_true(**second.load() == state_of(4, 50));
    assert_true(*second.dropped() == std::set<std::string>{"r2"});
}

void only_one_daemon_has_it(void**) {
    const place at;
    const auto first = opened(at);
    const auto second = state_directory::open(at.path);
    assert_false(second.has_value());
    assert_non_null(std::strstr(second.error().text().c_str(), "another daemon"));
    assert_non_null(std::strstr(second.error().text().c_str(), at.path.c_str()));
}

void a_damaged_file_is_not_no_file(void**) {
    const place at;
    auto directory = opened(at);
    assert_true(directory.save(state_of(3)).has_value());
    std::filesystem::resize_file(at.path + "/state", 30);
    const auto loaded = directory.load();
    assert_false(loaded.has_value());
    assert_non_null(std::strstr(loaded.error().text().c_str(), "/state"));
    assert_int_equal(std::filesystem::file_size(at.path + "/state"), 30);
}

// What was kept, as a program would find it that starts now.
result<std::optional<arbiter::ledger_state>> found(const place& at) {
    return state_directory::look_into(at.path);
}

void change_byte(const std::string& path, std::size_t at) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    file.seekg(static_cast<std::streamoff>(at));
    const int before = file.get();
    file.seekp(static_cast<std::streamoff>(at));
    file.put(static_cast<char>(before ^ 1));
}

// One that was cut off by a crash was promised to nobody; one that was kept is never forgotten.
void the_last_state_that_is_whole_counts(void**) {
    const place at;
    const std::string path = at.path + "/state";
    auto directory = opened(at);
    assert_true(directory.save(state_of(3)).has_value());
    const std::size_t first = std::filesystem::file_size(path);
    assert_true(directory.save(state_of(4)).has_value());
    const std::size_t both = std::filesystem::file_size(path);
    assert_true(**found(at) == state_of(4));
    change_byte(path, both - 1);
    assert_false(found(at).has_value());
    change_byte(path, both - 1);
    change_byte(path, first); // as if nobody had said yet that it is there
    assert_true(**found(at) == state_of(4));
    change_byte(path, both - 1);
    assert_true(**found(at) == state_of(3));
    std::filesystem::resize_file(path, first + 5);
    assert_true(**found(at) == state_of(3));
    change_byte(path, first - 1);
    assert_false(found(at).has_value());
}

void the_file_does_not_grow_for_ever(void**) {
    const place at;
    auto directory = opened(at);
    std::size_t largest = 0;
    for (std::uint64_t promised = 1; promised < 300; ++promised) {
        assert_true(directory.save(state_of(promised, 50)).has_value());
        largest = std::max<std::size_t>(largest, std::filesystem::file_size(at.path + "/state"));
    }
    assert_true(largest < 100'000);
    assert_true(**found(at) == state_of(299, 50));
}

void a_file_that_was_moved_away_is_made_again(void**) {
    const place at;
    auto directory = opened(at);
    assert_true(directory.save(state_of(3)).has_value());
    std::filesystem::rename(at.path + "/state", at.path + "/elsewhere");
    assert_false(found(at)->has_value());
    assert_true(directory.save(state_of(4)).has_value());
    assert_true(**found(at) == state_of(4));
}

void a_list_of_links_that_is_none_is_an_error(void**) {
    const place at;
    auto directory = opened(at);
    std::ofstream(at.path + "/dropped-links") << "r1\n";
    assert_false(directory.dropped().has_value());
    assert_false(directory.keep_dropped({{"r2", true}}).has_value());
}

// As long as nothing can be written the promise of before stands, and a later one is kept again.
void a_full_disk_refuses_and_forgets_nothing(void**) {
    const place at;
    auto directory = opened(at);
    assert_true(directory.save(state_of(3)).has_value());
    ::signal(SIGXFSZ, SIG_IGN);
    rlimit before = {};
    ::getrlimit(RLIMIT_FSIZE, &before);
    const rlimit small = {64, before.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &small);
    const auto saved = directory.save(state_of(4, 50));
    ::setrlimit(RLIMIT_FSIZE, &before);
    assert_false(saved.has_value());
    assert_non_null(std::strstr(saved.error().text().c_str(), "make room"));
    assert_true(**directory.load() == state_of(3));
    assert_true(directory.save(state_of(5)).has_value());
    assert_true(**directory.load() == state_of(5));
}

// A daemon that died while it wrote leaves a half of a new file.
void a_half_new_file_is_not_read(void**) {
    const place at;
    {
        auto directory = opened(at);
        assert_true(directory.save(state_of(3)).has_value());
    }
    std::ofstream(at.path + "/state.new") << "LSTP";
    auto directory = opened(at);
    assert_true(**directory.load() == state_of(3));
    assert_true(directory.save(state_of(4)).has_value());
    assert_true(**directory.load() == state_of(4));
}

void the_directory_above_must_be_there(void**) {
    const auto made = state_directory::open("/nonexistent/lockstepd");
    assert_false(made.has_value());
    assert_non_null(std::strstr(made.error().text().c_str(), "--state-directory"));
}

// A directory of an earlier version has no such file: its node runs what it did.
void standby_outlives_the_daemon_until_it_is_taken_back(void**) {
    const place at;
    {
        auto earlier = opened(at);
        assert_true(earlier.save(state_of(3)).has_value());
        assert_true(earlier.keep_dropped({{"r0", true}}).has_value());
    }
    {
        auto first = opened(at);
        assert_true(*first.standby() == false);
        assert_true(first.keep_standby(true).has_value());
        assert_true(*first.standby());
    }
    {
        auto next = opened(at);
        assert_true(*next.standby());
        assert_int_equal((*next.load())->promised, 3);
        assert_true(*next.dropped() == std::set<std::string>{"r0"});
        assert_true(next.keep_standby(false).has_value());
    }
    assert_false(*opened(at).standby());
    std::ofstream(at.path + "/standby") << "nonsense";
    assert_false(opened(at).standby().has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_was_kept_is_there_again),
        cmocka_unit_test(only_one_daemon_has_it),
        cmocka_unit_test(a_damaged_file_is_not_no_file),
        cmocka_unit_test(the_last_state_that_is_whole_counts),
        cmocka_unit_test(the_file_does_not_grow_for_ever),
        cmocka_unit_test(a_file_that_was_moved_away_is_made_again),
        cmocka_unit_test(a_list_of_links_that_is_none_is_an_error),
        cmocka_unit_test(a_full_disk_refuses_and_forgets_nothing),
        cmocka_unit_test(a_half_new_file_is_not_read),
        cmocka_unit_test(the_directory_above_must_be_there),
        cmocka_unit_test(standby_outlives_the_daemon_until_it_is_taken_back),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

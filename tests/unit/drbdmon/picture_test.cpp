// What drbdmon shows on terminals of any size.
#include "agent/drbdmon/picture.hpp"

#include <string>
#include <vector>

#include "agent/drbdmon/changes.hpp"
#include "unit/cmocka.hpp"
#include "unit/control/samples.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::drbdmon;
using control::snapshot;
namespace samples = control::samples;

snapshot named(const std::string& name) {
    snapshot made = samples::resource_in_sync();
    made.resource = name;
    return made;
}

snapshot syncing(const std::string& name) {
    snapshot made = named(name);
    samples::set_role(made, state::role::primary);
    samples::set_connection(made, state::connection::sync_source);
    samples::peer(made).state.peer_disk = state::disk::inconsistent;
    samples::peer(made).progress = samples::sync_begun();
    samples::peer(made).progress.done_permille = 500;
    return made;
}

std::vector<std::string> text_of(const scene& now, size of) {
    std::vector<std::string> all;
    for (const line& each : picture_of(now, of)) {
        std::string text;
        for (const span& part : each) {
            text += part.text;
        }
        assert_true(text.size() <= of.columns);
        all.push_back(text.substr(0, text.find_last_not_of(' ') + 1));
    }
    assert_int_equal(all.size(), of.rows);
    return all;
}

void a_small_terminal_shows_what_matters(void**) {
    scene now;
    now.node = "alpha";
    now.time = "12:00:00";
    now.resources = {named("r0"), syncing("r1")};
    now.silent = {"r2"};
    const std::vector<std::string> shown = text_of(now, {24, 80});
    const std::vector<std::string> wanted = {
        "alpha  needs somebody: 1  not protected: 1  in sync: 1                  12:00:00",
        "r2",
        "  Its engine does not answer.",
        "r1                                Primary   SyncSource     UpToDate/Inconsistent",
        "  [=========================..........................]  50 %  1 MiB/s  4 h left",
        "  The peer's disk is not in sync yet (50 % done, 261 min left): only this node",
        "  has complete data.",
        "r0                                Secondary Connected      UpToDate/UpToDate",
        "",
    };
    for (std::size_t at = 0; at < wanted.size(); ++at) {
        assert_string_equal(shown[at].c_str(), wanted[at].c_str());
    }
}

void no_terminal_is_too_small(void**) {
    scene now;
    now.node = "a-node-with-a-long-name";
    now.changes = {"one", "two"};
    for (const auto& each : {named("r0"), syncing(std::string(127, 'n')), syncing("r1")}) {
        now.resources.push_back(each);
    }
    for (std::size_t rows = 0; rows < 30; ++rows) {
        for (std::size_t columns = 0; columns < 140; columns += 7) {
            text_of(now, {rows, columns});
        }
    }
}

void the_chosen_one_is_always_there(void**) {
    scene now;
    for (int each = 100; each < 300; ++each) {
        now.resources.push_back(named(std::to_string(each)));
    }
    assert_int_equal(order_of(now).size(), 200);
    for (const std::string name : {"100", "150", "299"}) {
        now.chosen = name;
        const std::vector<std::string> shown = text_of(now, {24, 80});
        bool is_there = false;
        for (const std::string& each : shown) {
            is_there |= each.starts_with(name + " ");
        }
        assert_true(is_there);
    }
}

void a_change_is_told_once(void**) {
    changes seen;
    seen.look({named("r0")}, "12:00:00");
    assert_true(seen.lines().empty());
    snapshot now = named("r0");
    samples::set_role(now, state::role::primary);
    seen.look({now}, "12:00:01");
    seen.look({now}, "12:00:02");
    assert_true(seen.lines() == std::vector<std::string>{"12:00:01 r0 role: Secondary -> Primary"});
    seen.look({}, "12:00:03");
    assert_string_equal(seen.lines().back().c_str(), "12:00:03 r0 role: Primary -> gone");
}

void a_line_of_a_log_is_shown_once_and_as_text(void**) {
    std::vector<control::snapshot> now(2);
    now[0].resource = "r0";
    now[0].log = {{2, "later \x1b[2J"}};
    now[1].resource = "r1";
    now[1].log = {{1, "earlier"}};
    changes seen;
    seen.look(now, "");
    now[1].log.push_back({3, "last"});
    seen.look(now, "");
    assert_int_equal(seen.lines().size(), 3);
    assert_true(seen.lines()[0].ends_with(" earlier"));
    assert_true(seen.lines()[1].ends_with(" later ?[2J"));
    assert_true(seen.lines()[2].ends_with(" last"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_small_terminal_shows_what_matters),
        cmocka_unit_test(no_terminal_is_too_small),
        cmocka_unit_test(the_chosen_one_is_always_there),
        cmocka_unit_test(a_change_is_told_once),
        cmocka_unit_test(a_line_of_a_log_is_shown_once_and_as_text),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

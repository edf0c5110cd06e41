// The table of plan.hpp, walked: whatever crashes come between the steps of start and stop, the
// next start leads to a link that is up, and the next stop to what was there before.
#include <cstring>
#include <string>

#include "agent/drbdlinks/plan.hpp"
#include "agent/drbdlinks/status.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::drbdlinks;
using lockstep::drbdlinks::link; // hides link(2)

const std::string suffix = ".kept";

// What a step makes of what is there. Fails where the file system would refuse it.
view after(const step& one, const link& of, view seen) {
    const bool is_source = one.path == of.source;
    const auto need = [&](bool possible) {
        if (!possible) {
            fail_msg("impossible: %s", one.text().c_str());
        }
    };
    switch (one.what) {
    case action::rename:
        need(is_source ? seen.kept == with_suffix::nothing && seen.source != at_source::nothing
                       : seen.kept == with_suffix::original && seen.source == at_source::nothing);
        seen.source = is_source ? at_source::nothing : at_source::something;
        seen.kept = is_source ? with_suffix::original : with_suffix::nothing;
        break;
    case action::link:
        need(is_source ? seen.source == at_source::nothing : seen.kept == with_suffix::nothing);
        (is_source ? (void)(seen.source = at_source::our_link)
                   : (void)(seen.kept = with_suffix::absence));
        break;
    case action::unlink:
        need(is_source ? seen.source == at_source::our_link : seen.kept == with_suffix::absence);
        (is_source ? (void)(seen.source = at_source::nothing)
                   : (void)(seen.kept = with_suffix::nothing));
        break;
    case action::make_directory:
    case action::make_file:
        need(seen.source == at_source::nothing);
        seen.source = at_source::our_place;
        seen.is_directory = one.what == action::make_directory;
        break;
    case action::remove_directory:
    case action::remove_file:
        need(seen.source == at_source::our_place &&
             seen.is_directory == (one.what == action::remove_directory));
        seen.source = at_source::nothing;
        break;
    case action::bind:
    case action::unbind:
        need(seen.source ==
             (one.what == action::bind ? at_source::our_place : at_source::our_mount));
        seen.source = one.what == action::bind ? at_source::our_mount : at_source::our_place;
        break;
    case action::label:
        break;
    }
    return seen;
}

struct walk {
    link of;
    view before; // what was there at first
    at_destination there;

    std::vector<step> plan(bool starts, const view& seen) const {
        const auto steps =
            starts ? plan_start(of, suffix, seen, there) : plan_stop(of, suffix, seen);
        if (!steps) {
            fail_msg("refused: %s", steps.error().text().c_str());
        }
        return *steps;
    }

    // A crash after each of the steps, and `more` calls that may crash again.
    void go(const view& from, int more) const {
        for (const bool starts : {true, false}) {
            view seen = from;
            for (const step& next : plan(starts, seen)) {
                if (more > 0) {
                    go(seen, more - 1);
                }
                seen = after(next, of, seen);
            }
            if (starts) {
                assert_true(condition_of(of, seen) == condition::up);
            } else {
                assert_true(condition_of(of, seen) == condition::down);
                assert_true(seen.source == before.source);
            }
            assert_true(plan(starts, seen).empty());
        }
    }
};

void every_crash_is_mended_by_the_next_call(void**) {
    for (const bool bind : {false, true}) {
        for (const at_source source : {at_source::nothing, at_source::something}) {
            for (const at_destination there : {at_destination::directory, at_destination::file}) {
                const view before = {source, with_suffix::nothing};
                const walk each = {{"/a", "/s/a", bind, "f:1"}, before, there};
                each.go(before, 3);
            }
        }
    }
}

void what_fails_is_taken_back(void**) {
    const link of = {"/a", "/s/a", true, "f:1"};
    const view before = {at_source::something, with_suffix::nothing};
    const auto steps = plan_start(of, suffix, before, at_destination::directory);
    for (std::size_t done = 0; done <= steps->size(); ++done) {
        view seen = before;
        for (std::size_t i = 0; i < done; ++i) {
            seen = after(steps->at(i), of, seen);
        }
        for (std::size_t i = done; i > 0; --i) {
            seen = after(*undo(steps->at(i - 1)), of, seen);
        }
        assert_true(seen.source == before.source && seen.kept == before.kept);
    }
}

void what_it_did_not_make_stays(void**) {
    const link of = {"/a", "/s/a", false, "f:1"};
    for (const with_suffix kept : {with_suffix::absence, with_suffix::original}) {
        view seen = {at_source::something, kept};
        seen.free_name = "/a.free";
        assert_true(condition_of(of, seen) == condition::broken);
        const auto refused = plan_start(of, suffix, seen, at_destination::file);
        assert_non_null(std::strstr(refused.error().text().c_str(), "Move /a away"));
        const auto steps = plan_stop(of, suffix, seen);
        assert_int_equal(steps->size(), 2);
        assert_true(steps->front() == (step{action::rename, "/a", "/a.free"}));
        seen.is_mount = true;
        assert_true(plan_stop(of, suffix, seen)->empty());
        assert_false(warning_of_stop(of, suffix, seen).empty());
    }
}

void a_mount_that_is_to_become_a_link_has_to_be_stopped_first(void**) {
    const view mounted = {at_source::our_mount, with_suffix::original, true};
    const link as_link = {"/a", "/s/a", false, "f:1"};
    const auto refused = plan_start(as_link, suffix, mounted, at_destination::directory);
    assert_non_null(std::strstr(refused.error().text().c_str(), "stop, then start"));
    assert_int_equal(plan_stop(as_link, suffix, mounted)->size(), 3);
}

void nothing_is_mounted_from_nowhere(void**) {
    const link of = {"/a", "/s/a", true, "f:1"};
    const auto refused = plan_start(of, suffix, {}, at_destination::nothing);
    assert_non_null(std::strstr(refused.error().text().c_str(), "initialize_shared_storage"));
}

void half_is_neither_up_nor_down(void**) {
    const link_finding up = {condition::up, ""};
    const link_finding down = {condition::down, "/b is not linked"};
    const link_finding broken = {condition::broken, "/c does not lead to /s/c"};
    assert_true(judge({up, up}, "/s", true).state == links_state::up);
    assert_true(judge({down, down}, "/s", true).state == links_state::down);
    assert_true(judge({down}, "/s", false).state == links_state::down);
    const auto half = judge({up, down}, "/s", true);
    assert_true(half.state == links_state::degraded);
    assert_string_equal(half.troubles.at(0).c_str(), "/b is not linked");
    assert_true(judge({down, broken}, "/s", true).state == links_state::degraded);
    const auto lost = judge({up}, "/s", false);
    assert_true(lost.state == links_state::degraded);
    assert_string_equal(lost.troubles.at(0).c_str(), "nothing is mounted at /s");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(every_crash_is_mended_by_the_next_call),
        cmocka_unit_test(what_fails_is_taken_back),
        cmocka_unit_test(what_it_did_not_make_stays),
        cmocka_unit_test(a_mount_that_is_to_become_a_link_has_to_be_stopped_first),
        cmocka_unit_test(nothing_is_mounted_from_nowhere),
        cmocka_unit_test(half_is_neither_up_nor_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// The way of each action, from what the resource is, step by step.
#include <string>

#include "ocf/course.hpp"
#include "unit/ocf/call.hpp"

namespace {

using namespace std::chrono_literals;
using namespace lockstep;
using namespace lockstep::ocf;

constexpr auto limit = 60s;

const resource_state down{};

resource_state running(bool primary = false, bool connected = true, bool peer_primary = false) {
    resource_state now;
    now.running = true;
    now.primary = primary;
    now.disks = {state::disk::up_to_date};
    now.minors = {3};
    now.peers.push_back({connected, peer_primary, false, {state::disk::up_to_date}});
    return now;
}

struct journey {
    explicit journey(const std::string& action, const variables& with = {})
        : how(called(action, with)), way(how, limit) {}

    step at(const resource_state& now, std::chrono::milliseconds elapsed = 0s) {
        return way.next(now, elapsed);
    }
    void does(const resource_state& now, deed what, deed_end end = {}) {
        const step next = at(now);
        assert_int_equal(next.what, what);
        way.done(std::move(end));
    }
    // Returns the reason.
    std::string ends(const resource_state& now, int code, std::chrono::milliseconds elapsed = 0s) {
        const step next = at(now, elapsed);
        assert_int_equal(next.what, deed::end);
        assert_int_equal(next.outcome.code, code);
        assert_true(code == code_success || !next.outcome.remedy.empty());
        // "crm resource refresh" forgets what runs well, too, and may move it.
        assert_true(next.outcome.remedy.find("refresh") == std::string::npos);
        return next.outcome.text();
    }

    const call how;
    course way;
};

const deed_end failed{10, {"no disk", "plug it in"}};

void start_brings_it_up_and_waits_for_the_peer(void**) {
    journey it("start");
    it.does(down, deed::check_resize);
    it.does(down, deed::adjust);
    const step wait = it.at(running(false, false), 1s);
    assert_int_equal(wait.what, deed::none);
    assert_true(wait.pause > 0ms);
    it.ends(running(), code_success, 2s);
}

void start_does_not_wait_for_ever_for_the_peer(void**) {
    journey it("start", {{"OCF_RESKEY_wfc_timeout", "3"}});
    it.does(down, deed::check_resize);
    it.does(down, deed::adjust);
    assert_int_equal(it.at(running(false, false), 10s).what, deed::none);
    assert_int_equal(it.at(running(false, false), 12s).what, deed::none);
    it.ends(running(false, false), code_success, 13s);
}

void start_gives_up_after_the_second_failure(void**) {
    journey it("start");
    it.does(down, deed::check_resize);
    it.does(down, deed::adjust, failed);
    it.does(running(), deed::adjust, failed); // there, and without its disk
    const std::string why = it.ends(running(), code_failure);
    assert_true(why.find("no disk") != std::string::npos);
    assert_true(why.find("plug it in") != std::string::npos);
}

resource_state with_disk(state::disk disk) {
    resource_state now = running();
    now.disks = {disk};
    return now;
}

void start_outlasts_a_drbdadm_that_brings_it_up_too(void**) {
    journey it("start");
    it.does(down, deed::check_resize);
    it.does(down, deed::adjust, failed);
    it.does(with_disk(state::disk::diskless), deed::adjust, failed);
    assert_int_equal(it.at(with_disk(state::disk::attaching)).what, deed::none);
    it.does(with_disk(state::disk::outdated), deed::adjust);
    it.ends(running(), code_success);
}

void start_gives_up_a_disk_that_comes_and_goes(void**) {
    journey it("start");
    it.does(down, deed::check_resize);
    for (int round = 0; round < 3; ++round) {
        it.does(with_disk(state::disk::diskless), deed::adjust, failed);
        it.does(with_disk(state::disk::failed), deed::adjust, failed);
    }
    it.ends(with_disk(state::disk::diskless), code_failure);
}

void start_of_what_runs_only_adjusts_it(void**) {
    journey it("start");
    it.does(running(), deed::adjust, failed);
    it.ends(running(), code_success);
    journey promoted("start");
    promoted.does(running(true), deed::demote);
    promoted.does(running(), deed::adjust);
    promoted.ends(running(), code_success);
}

void start_can_leave_the_network_to_promote(void**) {
    journey it("start", {{"OCF_RESKEY_connect_only_after_promote", "true"}});
    it.does(down, deed::check_resize);
    it.does(down, deed::adjust_disks);
    it.ends(running(false, false), code_success);
}

void promote_is_tried_until_it_works(void**) {
    journey it("promote");
    it.does(running(), deed::promote, failed);
    const step again = it.at(running(), 30s);
    assert_int_equal(again.what, deed::promote);
    assert_true(again.pause > 0ms);
    it.way.done({});
    it.ends(running(true), code_success, 31s);
}

void promote_ends_in_time(void**) {
    journey it("promote");
    it.does(running(), deed::promote, failed);
    const std::string why = it.ends(running(), code_failure, limit);
    assert_true(why.find("no disk") != std::string::npos);
}

void promote_gives_up_without_current_data(void**) {
    journey it("promote");
    it.does(running(), deed::promote, {17, {}});
    it.ends(running(), code_failure);
}

void promote_is_patient_with_a_primary_that_may_be_dead(void**) {
    journey it("promote");
    it.does(running(false, true, true), deed::promote, failed);
    assert_int_equal(it.at(running(false, true, true), 14s).what, deed::promote);
    it.way.done(failed);
    it.ends(running(false, true, true), code_failure, 15s);
    journey impatient("promote", {{"OCF_RESKEY_fail_promote_early_if_peer_primary", "true"}});
    impatient.does(running(false, true, true), deed::promote, failed);
    impatient.ends(running(false, true, true), code_failure, 1s);
}

void what_does_not_run_is_neither_promoted_nor_demoted(void**) {
    journey("promote").ends(down, code_not_running);
    journey("demote").ends(down, code_not_running);
}

void demote_goes_on_until_nobody_uses_it(void**) {
    journey it("demote");
    it.does(running(true), deed::demote, failed);
    it.does(running(true), deed::demote, failed);
    it.ends(running(), code_success);
    journey late("demote");
    late.does(running(true), deed::demote, {11, {"in use: sleep (pid 3)", {}}});
    const std::string why = late.ends(running(true), code_failure, limit);
    assert_true(why.find("sleep") != std::string::npos);
    assert_true(why.find("/dev/drbd3") != std::string::npos);
}

void stop_demotes_first_and_is_done_when_nothing_runs(void**) {
    journey it("stop");
    it.does(running(true), deed::demote);
    it.does(running(), deed::take_down, failed);
    it.does(running(), deed::take_down);
    it.ends(down, code_success);
    journey late("stop");
    late.does(running(), deed::take_down, failed);
    late.ends(running(), code_failure, limit);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(start_brings_it_up_and_waits_for_the_peer),
        cmocka_unit_test(start_does_not_wait_for_ever_for_the_peer),
        cmocka_unit_test(start_gives_up_after_the_second_failure),
        cmocka_unit_test(start_outlasts_a_drbdadm_that_brings_it_up_too),
        cmocka_unit_test(start_gives_up_a_disk_that_comes_and_goes),
        cmocka_unit_test(start_of_what_runs_only_adjusts_it),
        cmocka_unit_test(start_can_leave_the_network_to_promote),
        cmocka_unit_test(promote_is_tried_until_it_works),
        cmocka_unit_test(promote_ends_in_time),
        cmocka_unit_test(promote_gives_up_without_current_data),
        cmocka_unit_test(promote_is_patient_with_a_primary_that_may_be_dead),
        cmocka_unit_test(what_does_not_run_is_neither_promoted_nor_demoted),
        cmocka_unit_test(demote_goes_on_until_nobody_uses_it),
        cmocka_unit_test(stop_demotes_first_and_is_done_when_nothing_runs),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

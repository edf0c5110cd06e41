// When a remedy is applied, and when it must not be.
#include "daemon/supervision/engine_supervisor.hpp"

#include <algorithm>

#include "daemon/supervision/recent_faults.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::supervision;

using action = remedy::action;

struct watched {
    watched() {
        sample.state.emplace().volumes.emplace_back();
        sample.state->connections.emplace_back().peer_devices.emplace_back();
        volume().state.disk = peer().state.peer_disk = state::disk::up_to_date;
        assert_true(supervisor.examine(sample, context, now).faults.empty());
    }

    control::peer_device_snapshot& peer() { return sample.state->connections[0].peer_devices[0]; }
    control::volume_snapshot& volume() { return sample.state->volumes.front(); }

    long count(action what, unsigned seconds) {
        long all = 0;
        for (; seconds > 0; --seconds) {
            all += std::ranges::count(supervisor.examine(sample, context, now += second).remedies,
                                      what, &remedy::what);
        }
        return all;
    }

    engine_supervisor supervisor{"r0"};
    engine_sample sample;
    engine_context context{.is_managed = true};
    instant now = second;
};

void a_silent_engine_is_killed_only_if_lockstepd_manages_it(void**) {
    watched it;
    it.sample.silent_for = 7 * second;
    assert_int_equal(it.count(action::kill_engine, 1), 0);
    it.sample.silent_for = 8 * second;
    assert_int_equal(it.count(action::kill_engine, 1), 1);
    it.context.is_managed = false;
    assert_int_equal(it.count(action::kill_engine, 1), 0);
}

void only_a_disk_with_errors_is_to_be_replaced(void**) {
    watched it;
    const auto remedy = [&it](state::disk now) {
        it.volume().state.disk = now;
        it.supervisor.examine(it.sample, it.context, it.now);
        return it.supervisor.examine(it.sample, it.context, it.now).faults.at(0).remedy;
    };
    assert_true(remedy(state::disk::diskless).starts_with("Unless drbdadm up or attach is still"));
    assert_true(remedy(state::disk::attaching).starts_with("If that lasts"));
    it.volume().disk_errors = 1;
    assert_true(remedy(state::disk::diskless).starts_with("Repair or replace it"));
}

void a_replaced_engine_is_named_for_a_minute(void**) {
    watched it;
    engine_supervisor fresh{"r0"};
    const auto faults = [&] { return fresh.examine(it.sample, it.context, it.now).faults; };
    it.sample.successor = 7; // before this daemon has started
    assert_true(faults().empty());
    it.sample.successor = 8;
    assert_true(faults().at(0).level == severity::recovered);
    it.now += 61 * second;
    assert_true(faults().empty());
}

void a_disk_that_does_not_exist_is_named_and_not_attached(void**) {
    watched it;
    it.volume().state.disk = state::disk::diskless;
    it.context.missing_disks[0] = "/dev/vg/r0";
    assert_int_equal(it.count(action::attach_disk, 600), 0);
    const auto faults = it.supervisor.examine(it.sample, it.context, it.now).faults;
    assert_string_equal(faults.at(0).text.c_str(), "the disk /dev/vg/r0 does not exist");
}

void a_dead_engine_is_restarted_after_its_services_have_stopped(void**) {
    watched it;
    it.sample = {std::nullopt, 0, true};
    assert_int_equal(it.count(action::start_engine, 60), 0);
    it.context.services_are_stopped = true;
    assert_int_equal(it.count(action::start_engine, 3), 1);
    assert_int_equal(it.count(action::start_engine, 60), 3);
}

void under_pacemaker_a_dead_primary_is_reported_once_and_not_restarted(void**) {
    for (const bool is_primary : {true, false}) {
        for (const action each : {action::tell_pacemaker, action::start_engine}) {
            watched it;
            it.context.is_pacemakers = it.context.services_are_stopped = true;
            it.sample.state->role = is_primary ? state::role::primary : state::role::secondary;
            assert_int_equal(it.count(each, 1), 0);
            it.sample = {std::nullopt, 0, true};
            assert_int_equal(it.count(each, 60), is_primary && each == action::tell_pacemaker);
        }
    }
}

void the_last_good_disk_is_never_detached(void**) {
    watched it;
    it.volume().disk_silent_ms = 30'000;
    it.context.peer_disk_hangs = true;
    assert_int_equal(it.count(action::detach_disk, 1), 0);
    it.context.peer_disk_hangs = false;
    it.peer().state.peer_disk = state::disk::inconsistent;
    assert_int_equal(it.count(action::detach_disk, 1), 0);
    it.peer().state.peer_disk = state::disk::up_to_date;
    assert_int_equal(it.count(action::detach_disk, 1), 1);
}

void a_written_disk_timeout_of_0_waits_for_ever(void**) {
    watched it;
    it.volume().disk_silent_ms = 30'000;
    it.volume().disk.written.disk_timeout = true;
    assert_int_equal(it.count(action::detach_disk, 1), 0);
}

void a_disk_that_a_person_detached_stays_detached(void**) {
    watched it;
    it.volume().state.disk = state::disk::diskless;
    assert_int_equal(it.count(action::attach_disk, 600), 0);
}

void a_detach_ends_the_attempts_to_attach_a_failed_disk(void**) {
    watched it;
    it.volume().state.disk = state::disk::diskless;
    ++it.volume().disk_errors;
    assert_int_equal(it.count(action::attach_disk, 5), 1);
    it.volume().detach_requested = true;
    assert_int_equal(it.count(action::attach_disk, 600), 0);
}

void a_policy_that_changed_just_before_the_error_is_obeyed(void**) {
    watched it;
    it.volume().disk.on_io_error = options::on_io_error::call_local_io_error;
    it.volume().state.disk = state::disk::diskless;
    ++it.volume().disk_errors;
    assert_int_equal(it.count(action::attach_disk, 600), 0);
}

void a_disk_that_keeps_failing_is_given_up(void**) {
    watched it;
    for (const long attempts : {5, 0}) {
        it.volume().state.disk = state::disk::diskless;
        ++it.volume().disk_errors;
        assert_int_equal(it.count(action::attach_disk, 600), attempts);
        it.volume().state.disk = state::disk::up_to_date;
        assert_int_equal(it.count(action::attach_disk, 1), 0);
    }
}

// The constraint that follows a disk error changes the CIB, and Pacemaker's view is unknown then.
void a_failed_disk_is_attached_once_the_resource_is_managed(void**) {
    watched it;
    it.context.is_managed = false;
    it.volume().state.disk = state::disk::diskless;
    ++it.volume().disk_errors;
    assert_int_equal(it.count(action::attach_disk, 10), 0);
    it.context.is_managed = true;
    assert_true(it.count(action::attach_disk, 10) > 0);
}

void one_stall_is_not_slow_but_many_are(void**) {
    watched it;
    const auto is_slow_after = [&it](unsigned samples, std::uint64_t stall_ms) {
        diagnosis found;
        for (; samples > 0; --samples) {
            it.volume().disk_stalled_ms += stall_ms;
            found = it.supervisor.examine(it.sample, it.context, it.now += second);
        }
        return std::ranges::count(found.faults, severity::degraded, &fault::level) == 1;
    };
    it.volume().attached = true;
    assert_false(is_slow_after(1, 2000));
    assert_false(is_slow_after(20, 300));
    assert_true(is_slow_after(4, 900));
    assert_false(is_slow_after(7, 0));
}

void an_ended_fault_is_shown_for_a_minute(void**) {
    const std::vector<node_fault> present = {{2, {"engine", "r0", "the engine has died"}}};
    recent_faults recent;
    recent.note(present, second);
    assert_int_equal(recent.added_to(present, {1, 2}).size(), 1);
    recent.note({}, 60 * second);
    assert_true(recent.added_to({}, {1, 2}).at(0).what.level == severity::recovered);
    assert_true(recent.added_to({}, {1}).empty());
    recent.note({{2, {"configuration", "r0", "it differs"}}}, 62 * second);
    assert_true(recent.added_to({}, {1, 2}).empty());
}

void an_obsolete_question_is_no_failure_of_the_handler(void**) {
    watched it;
    const auto faults = [&it](lockstep::arbiter::instant later) {
        return it.supervisor.examine(it.sample, it.context, it.now + later).faults.size();
    };
    assert_int_equal(faults(0), 0);
    it.context.fence_handler.void_answers = 1;
    assert_int_equal(faults(2 * second), 0);
    it.sample.state->fence_peer_failures = 1;
    assert_int_equal(faults(4 * second), 0);
    it.sample.state->fence_peer_failures = 2;
    assert_int_equal(faults(6 * second), 1);
}

void a_brief_fault_of_keeper_or_handler_is_listed_for_a_minute(void**) {
    watched it;
    it.sample.state->keeper_silent_ms = 1000;
    it.sample.state->fence_peer_failures = 1;
    assert_int_equal(it.count(action::kill_engine, 1), 0);
    it.sample.state->keeper_silent_ms = 0;
    const diagnosis found = it.supervisor.examine(it.sample, it.context, it.now + 50 * second);
    assert_int_equal(found.faults.size(), 2);
    assert_string_equal(found.faults[0].part.c_str(), "keeper");
    assert_string_equal(found.faults[1].part.c_str(), "fence-handler");
    assert_true(found.obstacle.empty());
    assert_true(it.supervisor.examine(it.sample, it.context, it.now + 70 * second).faults.empty());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_engine_is_killed_only_if_lockstepd_manages_it),
        cmocka_unit_test(only_a_disk_with_errors_is_to_be_replaced),
        cmocka_unit_test(a_replaced_engine_is_named_for_a_minute),
        cmocka_unit_test(a_disk_that_does_not_exist_is_named_and_not_attached),
        cmocka_unit_test(a_dead_engine_is_restarted_after_its_services_have_stopped),
        cmocka_unit_test(under_pacemaker_a_dead_primary_is_reported_once_and_not_restarted),
        cmocka_unit_test(the_last_good_disk_is_never_detached),
        cmocka_unit_test(a_written_disk_timeout_of_0_waits_for_ever),
        cmocka_unit_test(a_disk_that_a_person_detached_stays_detached),
        cmocka_unit_test(a_detach_ends_the_attempts_to_attach_a_failed_disk),
        cmocka_unit_test(a_policy_that_changed_just_before_the_error_is_obeyed),
        cmocka_unit_test(a_disk_that_keeps_failing_is_given_up),
        cmocka_unit_test(a_failed_disk_is_attached_once_the_resource_is_managed),
        cmocka_unit_test(one_stall_is_not_slow_but_many_are),
        cmocka_unit_test(an_ended_fault_is_shown_for_a_minute),
        cmocka_unit_test(a_brief_fault_of_keeper_or_handler_is_listed_for_a_minute),
        cmocka_unit_test(an_obsolete_question_is_no_failure_of_the_handler),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// The engine of a Primary is killed, and the next one gets its requests again.
#include "simulation/stories/fenced_pair.hpp"

namespace {

using namespace lockstep;
using simulation::fenced_pair;
using simulation::millisecond;
using simulation::second;

void replace_engine(fenced_pair& it) {
    it.expect(it.nodes[it.a]->replace_engine(), "the next engine takes its place");
}

void write_through_kills(fenced_pair& it) {
    it.handler_exits(it.a, "fence-disk", 4);
    for (unsigned kills = 0; kills < 100; ++kills) {
        for (unsigned count = 0; count < 8; ++count) {
            it.write(it.a, 0, 8 * it.random.below(64), 16, it.random.percent(20));
            it.read(it.a, 0, 8 * it.random.below(64), 16);
        }
        it.flush(it.a, 0);
        it.run_for(it.random.below(5 * millisecond));
        replace_engine(it);
        it.run_for(it.random.below(500 * millisecond));
    }
    it.wait_quiet();
    it.expect(it.writes_failed + it.reads_failed + it.flushes_failed == 0, "nobody sees an error");
    it.converge();
}

void no_request_fails_and_both_disks_end_up_equal(void**) {
    for (const auto protocol : {options::protocol::a, options::protocol::c}) {
        auto settings = simulation::fencing_settings(options::fencing::dont_care);
        settings.net.protocol = protocol;
        fenced_pair it(settings);
        write_through_kills(it);
    }
}

void a_peer_that_is_there_is_not_fenced_for_it(void**) {
    fenced_pair it;
    write_through_kills(it);
    it.run_for(60 * second);
    it.expect(it.called(it.a, "fence-peer") == 0, "nobody is asked to fence it");
}

void what_was_frozen_stays_so_until_the_handler_has_answered(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.lose_link();
    it.write_frozen();
    replace_engine(it);
    it.wait_called(it.a, "fence-peer", 2);
    it.expect(it.frozen() && !it.quiet(), "the write still waits");
    it.nodes[it.a]->end_helper(it.last_call(it.a).id, 7);
    it.wait_quiet();
    replace_engine(it);
    it.expect(!it.frozen(), "that answer holds for the next engine");
    it.net.faults.cut = false;
    it.converge();
}

void what_was_suspended_by_hand_stays_so(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.await(
        [&](replica::on_outcome done) { it.nodes[it.a]->machine().suspend_io(std::move(done)); });
    it.write(it.a, 0, 0, 8);
    replace_engine(it);
    it.run_for(10 * second);
    it.expect(!it.quiet(), "the write waits");
    it.resume_io();
    it.wait_quiet();
    it.converge();
}

void the_data_of_a_peer_that_took_over_meanwhile_does_not_come_under_its_users(void**) {
    fenced_pair it;
    it.handler_hangs(it.a, "fence-peer");
    it.handler_exits(it.b, "fence-peer", 5);
    it.lose_link();
    it.expect(it.primary(it.b), "the peer takes over");
    it.write(it.b, 0, 0, 8);
    it.wait_quiet();
    it.expect(it.secondary(it.b), "and is demoted again");
    it.net.faults.cut = false;
    replace_engine(it);
    it.read(it.a, 0, 0, 8);
    it.run_for(60 * second);
    it.expect(it.frozen() && !it.quiet(), "nothing is read, old or new");
    it.expect(!it.nodes[it.a]->replace_engine(), "and no further engine would go on");
}

void a_primary_without_its_disk_is_not_replaced(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().detach(0, false, std::move(done));
    });
    it.expect(it.nodes[it.a]->machine().recovery_obstacle() == "a local disk is not UpToDate",
              "it says why");
}

void the_marks_of_its_crash_are_no_changes_when_the_peer_takes_over(void**) {
    fenced_pair it;
    it.write(it.a, 0, 0, 8, true);
    it.wait_quiet();
    it.net.faults.cut = true;
    replace_engine(it);
    it.expect(it.secondary(it.a), "it is demoted while it is frozen");
    it.nodes[it.a]->crash(false);
    it.handler_exits(it.b, "fence-peer", 7);
    it.expect(it.primary(it.b), "the peer takes over");
    it.net.faults.cut = false;
    it.nodes[it.a]->start();
    it.expect(it.attach(it.a), "it is back");
    it.connect_both();
    it.converge();
}

// The peer has made itself sync target, and the Primary goes on with that disk all the same.
void a_disk_that_is_lost_as_the_two_compare_does_not_come_back_as_the_newer_one(void**) {
    fenced_pair it;
    auto& a = *it.nodes[it.a];
    it.handler_exits(it.a, "fence-disk", 4);
    for (unsigned round = 0; round < 40; ++round) {
        it.write(it.a, 0, 0, 8, true);
        it.wait_quiet();
        replace_engine(it);
        it.wait([&] { return a.state().connection >= state::connection::wf_report_params; },
                "they meet");
        it.await([&](replica::on_outcome done) { a.machine().detach(0, true, std::move(done)); });
        it.run_for(second);
        it.write(it.a, 0, 0, 8, true);
        it.run_for(second);
        it.expect(it.attach(it.a), "the disk is back");
        it.wait_quiet();
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(no_request_fails_and_both_disks_end_up_equal),
        cmocka_unit_test(a_peer_that_is_there_is_not_fenced_for_it),
        cmocka_unit_test(what_was_frozen_stays_so_until_the_handler_has_answered),
        cmocka_unit_test(what_was_suspended_by_hand_stays_so),
        cmocka_unit_test(the_data_of_a_peer_that_took_over_meanwhile_does_not_come_under_its_users),
        cmocka_unit_test(a_primary_without_its_disk_is_not_replaced),
        cmocka_unit_test(the_marks_of_its_crash_are_no_changes_when_the_peer_takes_over),
        cmocka_unit_test(
            a_disk_that_is_lost_as_the_two_compare_does_not_come_back_as_the_newer_one),
    };
    return cmocka_run_group_tests_name("recovery", tests, nullptr, nullptr);
}

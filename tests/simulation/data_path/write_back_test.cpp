// Under write-back, the users of a Primary lose no write without an error, and a failover loses no
// flushed one. The world checks each read against what was reported.
#include "simulation/stories/timed_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using operation = world::operation;

// The peers never get the last write, to block 1.
struct cut_off_primary : timed_story {
    explicit cut_off_primary(const mesh_settings& given) : timed_story(with_write_back(given)) {
        set_delays(long_wait, 0);
        waits_of("WF");
        cut_off(0, true);
        assert_int_equal(waits_of("W"), 0);
    }

    void assert_block_is_kept() {
        waits_of(operation::read, 8, 8);
        assert_string_equal(failure().c_str(), "");
    }
};

void a_flush_and_an_overlapping_request_wait_for_the_peer(void**) {
    for (const mesh_settings& given : {timed_pair(), hosts(3)}) {
        cut_off_primary it(given);
        it.flush(0, 0);
        it.read(0, 0, 8, 8);
        it.world::write(0, 0, 8, 8);
        it.run_for(100 * millisecond);
        assert_int_equal(it.nodes[0]->requests_open(), 3);
        it.cut_off(0, false);
        it.all_equal();
        assert_true(it.quiet());
        assert_int_equal(it.errors(), 0);
    }
}

void a_replaced_engine_keeps_a_write_that_no_peer_has(void**) {
    for (const mesh_settings& given : {timed_pair(), hosts(3)}) {
        cut_off_primary it(given);
        assert_true(it.replace_engine(0));
        it.cut_off(0, false);
        it.all_equal();
        it.assert_block_is_kept();
    }
}

void a_write_is_sent_again_after_the_loss_of_disk_and_link(void**) {
    cut_off_primary it(hosts(3));
    it.engine(0).detach(0, true, [](const replica::outcome&) {});
    it.flush(0, 0);
    it.calm_down();
    it.cut_off(0, false);
    it.calm_down();
    assert_true(it.quiet());
    assert_int_equal(it.errors(), 0);
    it.read(0, 0, 8, 8);
    it.calm_down();
}

void after_a_lost_write_all_requests_fail_until_the_demotion(void**) {
    mesh_settings given = hosts(3);
    given.each.resource.on_no_quorum = options::on_no_data::io_error;
    cut_off_primary it(given);
    it.calm_down();
    it.cut_off(0, false);
    it.all_equal();
    assert_true(it.nodes[0]->status().fails_io);
    it.flush(0, 0);
    it.read(0, 0, 80, 8);
    assert_true(it.write(0) == fate::failed);
    assert_int_equal(it.errors(), 3);
    it.demote(0);
    assert_done(it.promote(0));
    assert_true(it.write(0) == fate::done);
}

void a_failover_keeps_what_was_flushed(void**) {
    cut_off_primary it(hosts(3));
    it.kill(0);
    assert_done(it.promote(1));
    it.read(1, 0, 0, 16);
    it.calm_down();
    assert_true(it.quiet());
    assert_int_equal(it.errors(), 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_flush_and_an_overlapping_request_wait_for_the_peer),
        cmocka_unit_test(a_replaced_engine_keeps_a_write_that_no_peer_has),
        cmocka_unit_test(a_write_is_sent_again_after_the_loss_of_disk_and_link),
        cmocka_unit_test(after_a_lost_write_all_requests_fail_until_the_demotion),
        cmocka_unit_test(a_failover_keeps_what_was_flushed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

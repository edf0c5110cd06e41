// A distant copy behind a long, slow link never holds the application up.
#include "kernel/options/table.hpp"
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using state::connection;

namespace {

constexpr std::uint64_t link_bytes_per_second = 500'000;
constexpr std::uint64_t burst_sectors = 64;
constexpr std::uint64_t last_block = 20'000; // beyond all bursts, in sectors

// The last node is the distant one. Two nodes are a pair.
mesh_settings sites(unsigned disks = 3) {
    mesh_settings made =
        hosts(disks, 0, disks == 2 ? options::node_count::off : options::node_count::majority);
    made.distant_protocol = options::protocol::a;
    made.each.device_sectors = 24'576;
    made.each.disk = {};
    made.each.resource.on_no_quorum = options::on_no_data::io_error;
    return made;
}

mesh_settings pulling_ahead(unsigned disks) {
    mesh_settings made = sites(disks);
    made.distant_congestion = options::on_congestion::pull_ahead;
    made.each.net.buffer_size_sectors = 8192;
    return made;
}

struct distant_story : mesh_story {
    explicit distant_story(const mesh_settings& given = sites())
        : mesh_story(given), far(given.disks - 1) {
        for (unsigned id = 0; id < far; ++id) {
            between(id, far).faults = {.delay_min = 25 * millisecond,
                                       .data_bytes_per_second = link_bytes_per_second,
                                       .cuts_anywhere = false,
                                       .window_bytes = 64 << 20};
        }
    }

    instant time_of(const std::function<bool()>& condition) {
        const instant began = events.now();
        const bool has_come = run_until(condition);
        assert_string_equal(has_come ? "" : (failure() + describe()).c_str(), "");
        return events.now() - began;
    }
    instant time_of_write(unsigned id, std::uint64_t first = last_block,
                          std::uint64_t sectors = 8) {
        submit(id, 0, operation::write, first, sectors, true);
        const instant taken = time_of([this] { return quiet(); });
        assert_int_equal(errors(), 0);
        return taken;
    }
    // The link needs 16 s for 8 MiB, and timeout x ko-count is 3 s.
    void burst(std::uint64_t mib = 8) {
        for (std::uint64_t at = 0; at < mib << 11U; at += burst_sectors) {
            time_of_write(0, at % 16'384, burst_sectors);
        }
    }
    // One write every 50 ms.
    instant longest_write_until(const std::function<bool()>& condition) {
        instant longest = 0;
        for (const instant end = events.now() + 120 * second; !condition();) {
            assert_true(events.now() < end);
            longest = std::max(longest, time_of_write(0));
            run_for(50 * millisecond);
        }
        return longest;
    }
    void begin_resync() {
        assert_done(disconnect(0, far));
        burst();
        assert_done(connect(0, far));
        time_of([this] { return link(far, 0) == connection::sync_target; });
        run_for(500 * millisecond);
    }
    void converge() {
        assert_true(wait_in_sync());
        all_equal();
    }
    replica::volume_status volume_of(unsigned id) { return nodes[id]->status().volumes[0]; }

    unsigned far;
};

void writes_do_not_wait_for_a_sync_target_and_leave_it_the_rest_of_the_link(void**) {
    for (const unsigned disks : {2U, 3U}) {
        distant_story it(sites(disks));
        it.begin_resync();
        const instant began = it.events.now();
        const std::uint64_t marked = it.marked_kib(0, it.far) << 10U;
        const std::uint64_t writes_before = it.completed();
        assert_in_range(it.longest_write_until([&] { return it.marked_kib(0, it.far) == 0; }), 0,
                        20 * millisecond);
        const std::uint64_t left = (it.events.now() - began) * link_bytes_per_second / second -
                                   (it.completed() - writes_before) * 4096;
        assert_in_range(marked * 100 / left, 70, 110);
        it.converge();
    }
}

void writes_do_not_wait_for_a_verify(void**) {
    for (const unsigned disks : {2U, 3U}) {
        mesh_settings given = sites(disks);
        given.each.net.verify_alg = "crc32c";
        distant_story it(given);
        assert_done(
            it.await([&](const auto& done) { it.peer(0, it.far).verify(0, 0, 8192, done); }));
        assert_in_range(
            it.longest_write_until([&] { return it.link(0, it.far) == connection::connected; }), 0,
            20 * millisecond);
        it.converge();
    }
}

void pull_ahead_gives_a_resync_up_when_the_buffer_is_full(void**) {
    for (const unsigned disks : {2U, 3U}) {
        distant_story it(pulling_ahead(disks));
        it.begin_resync();
        it.between(0, it.far).faults.window_bytes = 5 << 20;
        const instant began = it.events.now();
        it.burst(16);
        assert_in_range(it.events.now() - began, 0, 4 * second);
        it.converge();
    }
}

void the_loss_and_return_of_the_secondary_do_not_wait_for_the_backlog(void**) {
    for (const bool is_graceful : {false, true}) {
        distant_story it;
        const auto resyncs = it.watch_log(2, "Began resync");
        it.burst();
        const instant began = it.events.now();
        if (is_graceful) {
            assert_done(it.disconnect(1, 0));
        }
        it.nodes[1]->crash(true);
        it.time_of_write(0);
        assert_in_range(it.events.now() - began, 0, 500 * millisecond);
        it.adjust(1);
        assert_in_range(
            it.longest_write_until([&] { return it.disk_of(1) == state::disk::up_to_date; }), 0,
            500 * millisecond);
        assert_in_range(it.longest_write_until([&] { return it.is_in_sync(); }), 0,
                        500 * millisecond);
        assert_int_equal(*resyncs + it.called(0, "quorum-lost"), 0);
        it.converge();
    }
}

// Node 1 has the whole burst, and node 2 has a later generation without it.
void a_copy_that_lacks_its_backlog_does_not_overwrite_the_dropped_secondary(void**) {
    for (const bool crashes_too : {false, true}) {
        distant_story it;
        it.burst();
        it.between(0, 1).faults.cut = true;
        it.time_of_write(0);
        const auto overwritten = it.watch_log(1, "-> Inconsistent");
        it.nodes[0]->crash(true);
        it.between(0, 2).faults.cut = true;
        if (crashes_too) {
            it.nodes[2]->crash(true);
            it.adjust(2);
        }
        it.run_for(30 * second);
        assert_int_equal(it.disk_of(2), state::disk::outdated);
        assert_int_equal(*overwritten, 0);
        assert_false(it.promote(1).ok);
        assert_false(it.promote(2).ok);
        it.cut_off(0, false);
        it.adjust(0);
        it.converge();
    }
}

void a_copy_that_has_caught_up_is_up_to_date_after_a_crash(void**) {
    distant_story it;
    it.burst();
    it.nodes[1]->crash(true);
    it.time_of_write(0);
    it.run_for(30 * second);
    it.nodes[0]->crash(true);
    it.nodes[2]->crash(true);
    it.adjust(2);
    assert_true(it.disk_of(2) > state::disk::outdated);
}

// Node 1 gets writes by a resync that node 2 still waits for. Only its marks say so.
void a_returned_secondary_knows_what_the_backlog_held(void**) {
    distant_story it;
    it.kill(1);
    it.burst();
    it.adjust(1);
    it.time_of([&] { return it.sees_in_sync(0, 1, 0); });
    it.run_for(second);
    assert_true(it.volume_of(0).at[*it.find_peer(0, 2)].lag_bytes > 1 << 20);
    it.nodes[0]->crash(true);
    it.between(0, 2).faults.cut = true;
    it.converge();
}

void the_quorum_does_not_wait_for_the_backlog_of_a_peer_that_is_behind(void**) {
    distant_story it(pulling_ahead(3));
    it.burst();
    assert_int_equal(it.volume_of(0).at[*it.find_peer(0, 2)].state.connection, connection::ahead);
    it.nodes[1]->crash(true);
    assert_in_range(it.time_of_write(0), 0, 1500 * millisecond);
    assert_int_equal(it.called(0, "quorum-lost"), 0);
    it.converge();
}

void a_move_to_the_local_peer_does_not_wait_for_the_backlog(void**) {
    distant_story it;
    it.burst();
    it.run_for(second);
    const instant began = it.events.now();
    it.demote(0);
    assert_done(it.promote(1));
    it.time_of_write(1);
    assert_in_range(it.events.now() - began, 0, second);
    it.converge();
}

void a_demotion_waits_for_the_backlog_if_no_other_disk_has_it(void**) {
    for (const unsigned disks : {2U, 3U}) {
        distant_story it(sites(disks));
        if (disks == 3) {
            it.kill(1);
        }
        const auto resyncs = it.watch_log(it.far, "Began resync");
        it.burst();
        it.demote(0);
        it.calm_down();
        assert_done(it.promote(it.far));
        assert_int_equal(*resyncs, 0);
        it.converge();
    }
}

// The change of the protocol needs a generation behind the backlog.
void a_peer_whose_backlog_moves_is_not_silent(void**) {
    distant_story it;
    const auto dropped = it.watch_log(0, "connection lost");
    it.burst();
    options::net_options net = it.nodes[0]->settings().net;
    net.protocol = options::protocol::c;
    assert_done(it.peer(0, 2).change_net_options(net));
    it.time_of_write(0);
    assert_int_equal(*dropped, 0);
    it.converge();
}

void one_epoch_may_take_longer_than_the_timeout(void**) {
    for (const unsigned disks : {2U, 3U}) {
        distant_story it(sites(disks));
        it.between(0, it.far).faults.data_bytes_per_second = 100'000;
        const auto dropped = it.watch_log(0, "timeout x ko-count");
        for (std::uint64_t at = 0; at < 2048; at += 16) {
            it.submit(0, 0, mesh_world::operation::write, at, 16);
        }
        it.run_for(20 * second);
        assert_int_equal(*dropped, 0);
        it.converge();
    }
}

void sndbuf_size_takes_the_place_of_an_unset_buffer_size(void**) {
    for (const bool has_buffer_size : {false, true}) {
        mesh_settings given = sites(2);
        assert_true(options::set(given.each.net, "sndbuf-size", "512k").has_value());
        assert_true(!has_buffer_size ||
                    options::set(given.each.net, "buffer-size", "256M").has_value());
        mesh_story it(given);
        assert_int_equal(it.between(0, 1).send_buffers[0], has_buffer_size ? 256 << 20 : 0);
    }
}

void the_next_primary_knows_the_age_of_the_lag(void**) {
    distant_story it;
    it.burst();
    it.run_for(8 * second);
    it.nodes[0]->crash(true);
    it.between(0, 2).faults.cut = true;
    it.run_for(3 * second);
    assert_done(it.promote(1));
    assert_in_range(it.volume_of(1).at[*it.find_peer(1, 2)].lag_ms, 11'000, 15'000);
}

void a_late_notice_does_not_promise_writes_that_have_not_come(void**) {
    for (const unsigned disks : {2U, 3U}) {
        mesh_settings given = sites(disks);
        given.each.net.ping_int_s = 60;
        given.each.net.timeout_ds = 600;
        distant_story it(given);
        const std::uint64_t before = it.volume_of(it.far).complete_until;
        assert_in_range(before, it.nodes[0]->unix_time() - 3, it.nodes[0]->unix_time());
        it.between(0, it.far).faults.delay_min = 5 * second;
        it.run_for(3 * second);
        const std::uint64_t written_at = it.nodes[0]->unix_time();
        it.time_of_write(0);
        it.run_for(4900 * millisecond);
        assert_in_range(it.volume_of(it.far).complete_until, before - 1, written_at);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(writes_do_not_wait_for_a_sync_target_and_leave_it_the_rest_of_the_link),
        cmocka_unit_test(writes_do_not_wait_for_a_verify),
        cmocka_unit_test(pull_ahead_gives_a_resync_up_when_the_buffer_is_full),
        cmocka_unit_test(the_loss_and_return_of_the_secondary_do_not_wait_for_the_backlog),
        cmocka_unit_test(a_copy_that_lacks_its_backlog_does_not_overwrite_the_dropped_secondary),
        cmocka_unit_test(a_copy_that_has_caught_up_is_up_to_date_after_a_crash),
        cmocka_unit_test(a_returned_secondary_knows_what_the_backlog_held),
        cmocka_unit_test(the_quorum_does_not_wait_for_the_backlog_of_a_peer_that_is_behind),
        cmocka_unit_test(a_move_to_the_local_peer_does_not_wait_for_the_backlog),
        cmocka_unit_test(a_demotion_waits_for_the_backlog_if_no_other_disk_has_it),
        cmocka_unit_test(a_peer_whose_backlog_moves_is_not_silent),
        cmocka_unit_test(one_epoch_may_take_longer_than_the_timeout),
        cmocka_unit_test(sndbuf_size_takes_the_place_of_an_unset_buffer_size),
        cmocka_unit_test(the_next_primary_knows_the_age_of_the_lag),
        cmocka_unit_test(a_late_notice_does_not_promise_writes_that_have_not_come),
    };
    return cmocka_run_group_tests_name("simulation_mesh_backlog", tests, nullptr, nullptr);
}

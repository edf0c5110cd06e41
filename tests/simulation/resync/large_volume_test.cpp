// The defaults on a volume that is much larger than the activity log, with two and three hosts.
#include "kernel/options/table.hpp"
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using replica::seconds;

constexpr std::uint64_t mib = 2048; // sectors
constexpr std::uint64_t region_kib = 128 << 10;
constexpr std::uint64_t regions = 8;

mesh_settings large(unsigned disks) {
    mesh_settings given =
        hosts(disks, 0, disks > 2 ? options::node_count::majority : options::node_count::off);
    given.each.disk = {};
    given.each.device_sectors = (regions * 128 + 2) * mib;
    given.each.log_slots_max = 8;
    given.each.write_intent = replica::write_intent_policy{};
    return given;
}

struct large_volume : mesh_story {
    explicit large_volume(const mesh_settings& given, bool skips_sync = true)
        : mesh_story(given, {}) {
        adjust_all();
        if (skips_sync) {
            assert_done(skip_first_sync(0));
            calm_down();
        }
        assert_done(promote(0, !skips_sync));
    }

    void write_at(std::uint64_t sector) {
        submit(0, 0, operation::write, sector, 8, true);
        assert_true(run_until([this] { return nodes[0]->requests_open() == 0; }, seconds(5)));
    }
    // Every second extent of the first regions.
    void write_scattered(std::uint64_t region_count) {
        for (std::uint64_t count = 0; count < region_count * 16; ++count) {
            write_at(count * 8 * mib);
            run_for(milliseconds(70));
        }
    }
    replica::volume_status volume(unsigned id) const { return nodes[id]->status().volumes[0]; }
    std::uint64_t log_writes() const {
        std::uint64_t sum = 0;
        for (unsigned id = 0; id < size(); ++id) {
            sum += volume(id).al_writes;
        }
        return sum;
    }
    std::uint64_t marked_kib_after_crash() {
        cut_off(0, true);
        nodes[0]->crash(false);
        adjust(0);
        return marked_kib(0, 1);
    }
};

template <unsigned Disks>
void scattered_writes_stop_using_the_log(void**) {
    large_volume it(large(Disks));
    it.write_scattered(4);
    it.write_scattered(4);
    const auto before = it.log_writes();
    it.write_scattered(4);
    assert_int_equal(it.log_writes(), before);
    assert_int_equal(it.marked_kib(0, 1), 0);
    it.all_equal();
}

template <unsigned Disks>
void a_crash_leaves_only_the_busy_regions_marked(void**) {
    large_volume it(large(Disks));
    it.write_scattered(4);
    for (unsigned round = 0; round < 40; ++round) {
        it.write_scattered(2);
    }
    assert_in_range(it.marked_kib_after_crash(), 2 * region_kib, 2 * region_kib + 8 * 4096);
}

void the_marks_of_busy_regions_expire_after_a_change_of_al_extents(void**) {
    large_volume it(large(2));
    it.write_scattered(4);
    options::disk_options chosen;
    chosen.al_extents = 1236;
    assert_done(
        it.await([&](const auto& done) { it.engine(0).change_activity_log(0, chosen, done); }));
    for (unsigned round = 0; round < 30; ++round) {
        it.write_scattered(2);
    }
    assert_in_range(it.marked_kib_after_crash(), 4096, 8 * 4096);
}

void an_idle_primary_that_loses_its_peer_keeps_no_mark(void**) {
    large_volume it(large(2));
    it.write_scattered(4);
    it.cut_off(0, true);
    it.calm_down();
    assert_int_equal(it.marked_kib_after_crash(), 0);
}

template <unsigned Disks>
void restart_engine_removes_the_marks_under_a_writer(void**) {
    large_volume it(large(Disks));
    it.write_scattered(4);
    bool is_ready = false;
    it.engine(0).prepare_restart([&] { is_ready = true; });
    for (std::uint64_t count = 0; count < 1000 && !is_ready; ++count) {
        it.write_at(count % 64 * 8 * mib);
    }
    assert_true(is_ready);
    assert_in_range(it.marked_kib_after_crash(), 4096, 8 * 4096);
}

void restart_engine_does_not_wait_for_a_hung_disk(void**) {
    large_volume it(large(2));
    it.write_scattered(4);
    it.nodes[0]->data_disk(0).faults.hung = true;
    bool is_ready = false;
    it.engine(0).prepare_restart([&] { is_ready = true; });
    assert_false(it.run_until([&] { return is_ready; }, seconds(9)));
    assert_true(it.run_until([&] { return is_ready; }, seconds(2)));
}

void a_burst_of_misses_marks_the_neighbouring_regions_too(void**) {
    mesh_settings given = large(2);
    given.each.write_intent->burst_misses = 2;
    large_volume it(given);
    it.write_scattered(2);
    const auto before = it.log_writes();
    it.write_scattered(regions);
    assert_int_equal(it.log_writes(), before);
    assert_int_equal(it.marked_kib_after_crash(), regions * region_kib);
}

void a_demotion_leaves_no_mark(void**) {
    large_volume it(large(2));
    it.write_scattered(4);
    it.demote(0);
    assert_int_equal(it.marked_kib_after_crash(), 0);
}

void sequential_writes_and_a_chosen_al_extents_mark_no_region(void**) {
    for (const std::string_view extents : {"", "1000", "1237"}) {
        const bool is_sequential = extents.empty();
        mesh_settings given = large(2);
        assert_true(is_sequential || options::set(given.each.disk, "al-extents", extents));
        large_volume it(given);
        for (std::uint64_t count = 0; count < 100; ++count) {
            it.write_at(count * (is_sequential ? 4 : 8) * mib);
            it.run_for(milliseconds(70));
        }
        assert_in_range(it.marked_kib_after_crash(), 4096, 8 * 4096);
    }
}

template <unsigned Disks>
void the_resync_after_a_crash_copies_only_what_differs(void**) {
    large_volume it(large(Disks));
    for (const auto& each : it.nodes) {
        for (std::uint64_t at = 1; at < 256; ++at) { // zeroes would not be sent anyway
            each->data_disk(0).write_now((at << 20U) + 8192, std::vector(4096, std::byte{7}));
        }
    }
    it.write_scattered(2);
    it.write_scattered(2);
    it.nodes[0]->data_disk(0).write_now(3 << 20, std::vector(4096, std::byte{1})); // never sent
    assert_true(it.marked_kib_after_crash() >= 2 * region_kib);
    const auto received = [&] { return it.received_kib(0) + it.received_kib(1); };
    const auto before = received();
    it.cut_off(0, false);
    it.all_equal();
    assert_in_range(received() - before, 4, 16);
    assert_true(it.nodes[0]->data_disk(0).snapshot()[3 << 8] ==
                it.nodes[1]->data_disk(0).snapshot()[3 << 8]);
}

// The remote log covers three extents and at most 32 writes.
struct logged_volume : large_volume {
    static constexpr std::uint64_t logged_kib = 3 * 4096 + 33 * 4;

    explicit logged_volume(mesh_settings given)
        : large_volume((given.each.remote_log = {3, 16}, given)) {
        write_scattered(4);
        write_scattered(4);
    }
    void submit_scattered() {
        for (std::uint64_t count = 0; count < 8; ++count) {
            submit(0, 0, operation::write, count * 56 * mib + 64, 8, true);
        }
        run_for(milliseconds(1));
    }
    // What the node reads, and what it receives, until all are in sync again.
    std::uint64_t resync_kib(unsigned id) {
        adjust(id);
        cut_off(id, false);
        assert_true(run_until([this] { return is_in_sync(); }, seconds(60)));
        const std::uint64_t kib = std::max(volume(id).read_kib, received_kib(id));
        all_equal();
        return kib;
    }
};

template <unsigned Disks>
void a_peer_that_kept_running_narrows_the_resync_after_a_crash(void**) {
    for (const bool is_killed : {false, true}) {
        logged_volume it(large(Disks));
        it.submit_scattered();
        it.models[0].forget_unflushed();
        is_killed ? it.nodes[0]->kill() : it.nodes[0]->crash(true);
        it.calm_down();
        assert_done(it.promote(1));
        assert_in_range(it.resync_kib(0), 4, logged_volume::logged_kib);
    }
}

void the_primary_narrows_the_resync_of_a_crashed_secondary(void**) {
    logged_volume it(large(3));
    it.submit_scattered();
    it.kill(2);
    assert_in_range(it.resync_kib(2), 4, 8 * 4 + 4 + 4);
}

void a_primary_that_is_frozen_and_then_fenced_keeps_its_remote_log(void**) {
    logged_volume it(large(3));
    it.cut_off(0, true);
    it.submit_scattered();
    it.run_for(seconds(20));
    assert_true(it.nodes[0]->status().suspended);
    it.kill(0);
    assert_done(it.promote(1));
    assert_in_range(it.resync_kib(0), 4, logged_volume::logged_kib);
}

void the_marks_count_if_the_peer_has_restarted_too(void**) {
    logged_volume it(large(2));
    it.models[0].forget_unflushed();
    it.nodes[0]->crash(true);
    it.kill(1);
    it.adjust(1);
    assert_true(it.resync_kib(0) >= 4 * region_kib);
}

void the_marks_count_if_the_primary_has_written_alone(void**) {
    logged_volume it(large(2));
    it.cut_off(0, true);
    it.run_for(seconds(20));
    it.write_scattered(4);
    it.nodes[0]->kill();
    assert_true(it.resync_kib(0) >= 4 * region_kib);
}

void a_block_that_the_target_cannot_read_is_copied(void**) {
    large_volume it(large(3));
    it.write_at(0);
    it.nodes[1]->data_disk(0).faults.spares_metadata = true;
    it.nodes[1]->data_disk(0).faults.read_error_permille = 1000;
    assert_done(it.invalidate(1));
    assert_true(it.run_until([&] { return it.is_in_sync(); }, seconds(60)));
}

void zeroes_cross_the_link_as_ranges(void**) {
    mesh_story it(large(2), {});
    for (std::uint64_t at = 0; at < regions * 128; ++at) {
        it.nodes[1]->data_disk(0).write_now(at << 20U, std::vector(4096, std::byte{7}));
    }
    it.adjust_all();
    assert_done(it.promote(0, true));
    it.calm_down();
    it.all_equal();
    assert_in_range(it.received_kib(1), 0, 4 << 10);
    assert_true(it.nodes[1]->data_disk(0).counters.unmapping > 1000);
    std::vector<std::byte> block(4096);
    it.nodes[1]->data_disk(0).read_now(700 << 20, block);
    assert_true(all_zero(block));
}

void a_written_rs_discard_granularity_of_0_copies_zeroes(void**) {
    mesh_settings given = large(2);
    given.each.device_sectors = 34 * mib;
    assert_true(options::set(given.each.disk, "rs-discard-granularity", "0").has_value());
    large_volume it(given, false);
    assert_true(it.run_until([&] { return it.is_in_sync(); }, seconds(60)));
    assert_true(it.received_kib(1) >= 32 << 10);
}

void a_written_c_max_rate_also_limits_what_is_not_transferred(void**) {
    mesh_settings given = large(2);
    assert_true(options::set(given.each.disk, "c-max-rate", "100M").has_value());
    large_volume it(given, false);
    const auto before = it.marked_kib(0, 1);
    it.run_for(seconds(2));
    assert_in_range(before - it.marked_kib(0, 1), 1, 250 << 10);
}

template <unsigned Disks>
void a_large_resync_waits_for_its_turn_on_the_disk(void**) {
    large_volume it(large(Disks));
    it.nodes[1]->others_resync = true;
    assert_done(it.invalidate(1));
    it.run_for(seconds(30));
    assert_int_equal(it.link(1, 0), state::connection::paused_sync_t);
    assert_true(it.marked_kib(1, 0) > 900 << 10);
    it.write_at(0);
    it.nodes[1]->others_resync = false;
    assert_true(it.run_until([&] { return it.nodes[1]->has_turn; }, seconds(1)));
    assert_true(it.run_until([&] { return it.is_in_sync(); }, seconds(60)));
    it.all_equal();
    assert_false(it.nodes[1]->has_turn);
}

void a_resync_with_a_written_rate_needs_no_turn(void**) {
    mesh_settings given = large(2);
    assert_true(options::set(given.each.disk, "c-max-rate", "100M").has_value());
    large_volume it(given);
    it.nodes[1]->others_resync = true;
    assert_done(it.invalidate(1));
    it.run_for(seconds(1));
    assert_int_equal(it.link(1, 0), state::connection::sync_target);
}

// KiB of the first sync in four seconds, beside a write every `interval`.
std::uint64_t resync_kib(instant interval, std::string_view min_rate = {}) {
    mesh_settings given = large(2);
    given.each.disk.c_max_rate_kib = 50'000;
    assert_true(min_rate.empty() || options::set(given.each.disk, "c-min-rate", min_rate));
    large_volume it(given, false);
    for (const auto& each : it.nodes) {
        each->data_disk(0).faults.latency_max = milliseconds(20); // the resync keeps them busy
    }
    it.run_for(seconds(1));
    const auto before = it.marked_kib(0, 1);
    for (const instant end = it.events.now() + seconds(4); it.events.now() < end;) {
        it.submit(0, 0, mesh_world::operation::write, 1000 * mib, 64, true);
        it.run_until([&it] { return it.nodes[0]->requests_open() == 0; }, seconds(5));
        it.run_for(std::min(interval, end - std::min(end, it.events.now())));
    }
    return before - it.marked_kib(0, 1);
}

void a_resync_takes_the_idle_time_and_a_share_of_the_rest(void**) {
    const std::uint64_t idle = resync_kib(seconds(4));
    assert_in_range(resync_kib(milliseconds(200)), idle * 7 / 10, idle * 11 / 10);
    assert_in_range(resync_kib(0), idle / 100, idle * 7 / 10);
    assert_in_range(resync_kib(milliseconds(50), "500"), 1, idle / 20);
    assert_in_range(resync_kib(milliseconds(50), "250"), 1, idle / 20);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(scattered_writes_stop_using_the_log<2>),
        cmocka_unit_test(scattered_writes_stop_using_the_log<3>),
        cmocka_unit_test(a_crash_leaves_only_the_busy_regions_marked<2>),
        cmocka_unit_test(a_crash_leaves_only_the_busy_regions_marked<3>),
        cmocka_unit_test(the_marks_of_busy_regions_expire_after_a_change_of_al_extents),
        cmocka_unit_test(an_idle_primary_that_loses_its_peer_keeps_no_mark),
        cmocka_unit_test(restart_engine_removes_the_marks_under_a_writer<2>),
        cmocka_unit_test(restart_engine_removes_the_marks_under_a_writer<3>),
        cmocka_unit_test(restart_engine_does_not_wait_for_a_hung_disk),
        cmocka_unit_test(a_burst_of_misses_marks_the_neighbouring_regions_too),
        cmocka_unit_test(a_demotion_leaves_no_mark),
        cmocka_unit_test(a_written_rs_discard_granularity_of_0_copies_zeroes),
        cmocka_unit_test(a_written_c_max_rate_also_limits_what_is_not_transferred),
        cmocka_unit_test(a_large_resync_waits_for_its_turn_on_the_disk<2>),
        cmocka_unit_test(a_large_resync_waits_for_its_turn_on_the_disk<3>),
        cmocka_unit_test(a_resync_with_a_written_rate_needs_no_turn),
        cmocka_unit_test(sequential_writes_and_a_chosen_al_extents_mark_no_region),
        cmocka_unit_test(the_resync_after_a_crash_copies_only_what_differs<2>),
        cmocka_unit_test(the_resync_after_a_crash_copies_only_what_differs<3>),
        cmocka_unit_test(a_peer_that_kept_running_narrows_the_resync_after_a_crash<2>),
        cmocka_unit_test(a_peer_that_kept_running_narrows_the_resync_after_a_crash<3>),
        cmocka_unit_test(the_primary_narrows_the_resync_of_a_crashed_secondary),
        cmocka_unit_test(a_primary_that_is_frozen_and_then_fenced_keeps_its_remote_log),
        cmocka_unit_test(the_marks_count_if_the_peer_has_restarted_too),
        cmocka_unit_test(the_marks_count_if_the_primary_has_written_alone),
        cmocka_unit_test(a_block_that_the_target_cannot_read_is_copied),
        cmocka_unit_test(zeroes_cross_the_link_as_ranges),
        cmocka_unit_test(a_resync_takes_the_idle_time_and_a_share_of_the_rest),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

// What the requests of real commits wait for, in round trips and in durable writes. The streams
// were traced below ext4 and XFS; doc/performance.md has the same table.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "simulation/stories/timed_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using operation = world::operation;

constexpr std::array<std::string_view, 6> streams = {
    "WF",       // an overwrite with fdatasync
    "WWFU",     // an append with fdatasync, on ext4
    "WFU",      // and on XFS
    "WWFUWFWF", // an insert of SQLite, on ext4
    "WFWFWFU",  // and on XFS
    "W",        // a direct write
};

enum class front_end : std::uint8_t { ublk, loop };

// The loop device turns FUA into a write and a flush.
std::string as_sent_by(front_end front, std::string_view stream) {
    std::string sent;
    for (const char each : stream) {
        sent += each == 'U' && front == front_end::loop ? "WF" : std::string(1, each);
    }
    return sent;
}

// The most round trips of each stream, once the predictor has seen it.
std::string round_trips(const mesh_settings& given, front_end front) {
    std::vector<unsigned> all;
    for (const std::string_view each : streams) {
        timed_story it(given);
        it.set_delays(timed_story::long_wait, 0);
        unsigned most = 0;
        for (unsigned count = 0; count < 20; ++count) {
            const unsigned waits = it.waits_of(as_sent_by(front, each));
            most = count < 10 ? 0 : std::max(most, waits);
        }
        all.push_back(most);
        if (each != "W") {
            it.assert_all_disks_survive();
        }
    }
    return fmt::to_string(fmt::join(all, " "));
}

void expect_round_trips(mesh_settings (*vary)(mesh_settings), const char* ublk, const char* loop) {
    for (const mesh_settings& given : {timed_pair(), hosts(3)}) {
        const std::string by_ublk = round_trips(vary(given), front_end::ublk);
        const std::string by_loop = round_trips(vary(given), front_end::loop);
        assert_string_equal(by_ublk.c_str(), ublk);
        assert_string_equal(by_loop.c_str(), loop);
    }
}

void disks_with_a_cache(void**) {
    expect_round_trips([](mesh_settings given) { return given; }, "1 4 2 8 4 1", "1 4 2 7 4 1");
}

void no_flush_waits_for_a_peer_without_a_cache(void**) {
    expect_round_trips(without_caches, "1 3 2 5 4 1", "1 3 2 5 4 1");
}

void nor_for_one_with_disk_flushes_no(void**) {
    expect_round_trips(
        [](mesh_settings given) {
            given.each.without_cache = ~0U; // a battery keeps it, which the kernel does not know
            given.each.disk.disk_flushes = false;
            return given;
        },
        "1 3 2 5 4 1", "1 3 2 5 4 1");
}

void a_cache_that_is_switched_on_later_loses_nothing(void**) {
    expect_round_trips(
        [](mesh_settings given) {
            given.each.reporting_no_cache = ~0U;
            return given;
        },
        "1 3 2 5 4 1", "1 3 2 5 4 1");
}

void one_peer_with_a_cache_is_flushed(void**) {
    expect_round_trips(
        [](mesh_settings given) {
            given.each.without_cache = given.each.reporting_no_cache = 0b101;
            return given;
        },
        "1 4 2 8 4 1", "1 4 2 7 4 1");
}

void a_peer_that_begins_to_flush_is_waited_for(void**) {
    mesh_settings given = timed_pair();
    given.each.disk.disk_flushes = false;
    timed_story it(given);
    it.set_delays(timed_story::long_wait, 0);
    assert_int_equal(it.waits_of("WWF"), 2);
    assert_done(it.engine(1).change_disk_options(0, options::disk_options{}));
    assert_int_equal(it.waits_of("WWF"), 3);
    it.assert_all_disks_survive();
}

void under_write_back_only_durable_steps_wait(void**) {
    expect_round_trips(with_write_back, "1 2 2 4 4 0", "1 2 2 4 4 0");
    expect_round_trips(
        [](mesh_settings given) { return without_caches(with_write_back(std::move(given))); },
        "1 2 2 4 4 0", "1 2 2 4 4 0");
}

// A disk does one flush at a time, so a commit would wait behind any other one.
void a_slow_disk_gets_only_the_flushes_of_the_commits(void**) {
    for (const auto& [stream, flushes] : {std::pair{"WF", 0U}, std::pair{"WWF", 10U}}) {
        timed_story it(timed_pair());
        it.set_delays(20'000, 40 * millisecond);
        const auto commit_ten_times = [&it, requests = std::string(stream)] {
            const std::uint64_t before = it.nodes[1]->data_disk(0).counters.flushes;
            for (std::size_t at = 0; at < 10 * requests.size(); ++at) {
                it.waits_of(requests.substr(at % requests.size(), 1));
                it.run_for(20 * millisecond);
            }
            return it.nodes[1]->data_disk(0).counters.flushes - before;
        };
        commit_ten_times();
        assert_int_equal(commit_ten_times(), flushes);
    }
}

mesh_settings larger_than_the_log(mesh_settings given, std::uint64_t extents) {
    given.each.device_sectors = extents * format::al_extent_sectors;
    given.each.disk.resync_rate_kib = 4 << 20;
    given.each.log_slots_max = 16;
    return given;
}

void a_cold_write_waits_for_one_durable_write(void**) {
    for (const mesh_settings& given : {timed_pair(), hosts(3)}) {
        timed_story it(larger_than_the_log(given, 41));
        it.set_delays(20'000, timed_story::long_wait);
        for (std::uint64_t count = 0; count < 120; ++count) {
            assert_int_equal(
                it.waits_of(operation::write, count * 7 % 40 * format::al_extent_sectors, 8), 1);
            it.run_for(count == 100 ? 60 * second : 4 * timed_story::long_wait);
        }
    }
}

void under_write_back_scattered_writes_wait_for_no_receipt(void**) {
    mesh_settings given = larger_than_the_log(with_write_back(timed_pair()), 61);
    given.each.log_slots_max = 64;
    timed_story it(given);
    it.set_delays(timed_story::long_wait, 0);
    for (std::uint64_t count = 0; count < 180; ++count) {
        assert_int_equal(it.waits_of(operation::write, count % 60 * format::al_extent_sectors, 8),
                         0);
        it.run_for(4 * timed_story::long_wait);
    }
}

void a_sequential_writer_waits_only_for_its_first_extent(void**) {
    for (const mesh_settings& given : {timed_pair(), hosts(3)}) {
        timed_story it(larger_than_the_log(given, 25));
        it.set_delays(200'000, timed_story::long_wait);
        for (std::uint64_t at = 0; at < std::uint64_t{24} * format::al_extent_sectors; at += 128) {
            assert_int_equal(it.waits_of(operation::write, at, 128), at == 0 ? 1 : 0);
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(disks_with_a_cache),
        cmocka_unit_test(no_flush_waits_for_a_peer_without_a_cache),
        cmocka_unit_test(nor_for_one_with_disk_flushes_no),
        cmocka_unit_test(a_cache_that_is_switched_on_later_loses_nothing),
        cmocka_unit_test(one_peer_with_a_cache_is_flushed),
        cmocka_unit_test(a_peer_that_begins_to_flush_is_waited_for),
        cmocka_unit_test(under_write_back_only_durable_steps_wait),
        cmocka_unit_test(a_slow_disk_gets_only_the_flushes_of_the_commits),
        cmocka_unit_test(a_cold_write_waits_for_one_durable_write),
        cmocka_unit_test(under_write_back_scattered_writes_wait_for_no_receipt),
        cmocka_unit_test(a_sequential_writer_waits_only_for_its_first_extent),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

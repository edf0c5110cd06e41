// A link that is slower than the Primary writes: on-congestion and its two limits.
#include "simulation/stories/option_story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::millisecond;
using simulation::option_pair;
using simulation::option_story;
using simulation::packet_tap;
using simulation::second;
using state::connection;
using state::disk;

simulation::node_settings congested_pair(options::on_congestion how) {
    auto settings = option_pair();
    settings.net.protocol = options::protocol::a;
    settings.net.on_congestion = how;
    settings.net.congestion_fill_sectors = 256; // 128 KiB
    settings.net.ko_count = 0;
    return settings;
}

void on_congestion_block_waits_for_the_link(void**) {
    option_story it(congested_pair(options::on_congestion::block));
    it.up_and_synced();
    it.net.faults.window_bytes = 4096;
    it.nodes[1]->data_disk(0).faults.hung = true;
    for (std::uint64_t at = 0; at < 64; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.run_for(3 * second);
    assert_true(it.connection(0) == connection::connected);
    it.nodes[1]->data_disk(0).unhang();
    it.net.faults.window_bytes = 1 << 18;
    it.converge();
}

void pull_ahead_at_congestion_fill_and_a_resync_when_the_peer_has_caught_up(void**) {
    option_story it(congested_pair(options::on_congestion::pull_ahead));
    packet_tap tap(it);
    it.up_and_synced();
    it.nodes[1]->data_disk(0).faults.hung = true;
    for (std::uint64_t at = 0; at < 64; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.wait([&] { return it.connection(0) == connection::ahead; }, "Ahead");
    it.wait([&] { return it.connection(1) == connection::behind; }, "Behind");
    it.wait([&] { return it.quiet(); }, "the application is not held up");
    assert_int_equal(it.writes_failed, 0);
    assert_true(it.disk_of(1) == disk::outdated);
    assert_true(it.status(0).at[only_peer].out_of_sync_kib > 0);
    assert_true(tap.packets(0, wire::command::out_of_sync) > 0);
    it.run_for(10 * second);
    assert_true(it.connection(0) == connection::ahead);
    it.nodes[1]->data_disk(0).unhang();
    it.wait([&] { return it.connection(0) == connection::sync_source; }, "left with a resync");
    it.converge();
    it.write_one(0, 0);
    it.converge();
}

void below_congestion_fill_nothing_happens(void**) {
    auto settings = congested_pair(options::on_congestion::pull_ahead);
    settings.net.congestion_fill_sectors = 64 * 128 + 1;
    option_story it(settings);
    it.up_and_synced();
    it.nodes[1]->data_disk(0).faults.hung = true;
    for (std::uint64_t at = 0; at < 64; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.run_for(3 * second);
    assert_true(it.connection(0) == connection::connected);
    it.nodes[1]->data_disk(0).unhang();
    it.converge();
}

void on_congestion_disconnect_gives_up_the_connection(void**) {
    option_story it(congested_pair(options::on_congestion::disconnect));
    it.up_and_synced();
    it.nodes[1]->data_disk(0).faults.hung = true;
    for (std::uint64_t at = 0; at < 64; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.wait([&] { return it.connection(0) == connection::standalone; }, "StandAlone");
    it.wait([&] { return it.quiet(); }, "the application goes on");
    assert_int_equal(it.writes_failed, 0);
    it.nodes[1]->data_disk(0).unhang();
    it.run_for(second);
    it.connect_both();
    it.converge();
}

void congestion_extents_counts_hot_extents(void**) {
    for (const std::uint32_t extents : {67U, 90U}) {
        auto settings = congested_pair(options::on_congestion::pull_ahead);
        settings.net.congestion_fill_sectors = 0;
        settings.net.congestion_extents = extents;
        settings.device_sectors = 100 * 8192 + 16384;
        settings.external_metadata = true;
        option_story it(settings);
        it.up_without_sync();
        it.check(it.primary(0), "promoted");
        it.nodes[1]->data_disk(0).faults.hung = true;
        for (std::uint64_t extent = 0; extent < 80; ++extent) {
            it.write(0, 0, extent * 8192, 8);
            it.run_for(50 * millisecond);
        }
        it.check((it.connection(0) == connection::ahead) == (extents == 67),
                 "80 hot extents are congestion from 67 on");
        it.nodes[1]->data_disk(0).unhang();
        it.converge();
    }
}

// The source hears of Ahead while it is still ending the resync.
void a_target_that_pulls_ahead_as_its_resync_ends_gives_its_own_generation_to_the_next(void**) {
    option_story it(congested_pair(options::on_congestion::pull_ahead));
    it.up_and_synced();
    it.check(it.secondary(0), "demoted");
    it.disconnect(0);
    it.check(it.primary(1), "B goes on alone");
    it.write_one(1, 0);
    it.check(it.secondary(1), "demoted");
    it.connect_both();
    it.wait([&] { return it.connection(0) == connection::sync_target; }, "A is resynced");
    it.check(it.primary(0), "and promoted");
    it.write_one(0, 0); // the activity log has the extent
    it.wait([&] { return it.connection(0) == connection::connected; }, "it ends");
    for (std::uint64_t at = 0; at < 8; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.wait([&] { return it.connection(1) == connection::behind; }, "Behind");
    it.converge();
    it.disconnect(0);
    it.write_one(0, 0);
    it.connect_both();
    it.converge();
}

// What it has acknowledged since it pulled ahead the peer lacks.
void a_primary_that_is_ahead_does_not_go_on_with_the_disk_that_is_behind(void**) {
    option_story it(congested_pair(options::on_congestion::pull_ahead));
    it.up_and_synced();
    it.nodes[1]->data_disk(0).faults.hung = true;
    for (std::uint64_t at = 0; at < 64; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.wait([&] { return it.quiet() && it.connection(1) == connection::behind; }, "Behind");
    it.nodes[1]->data_disk(0).unhang();
    const auto detach = [&](bool force) {
        return it
            .await([&](replica::on_outcome done) {
                it.nodes[0]->machine().detach(0, force, std::move(done));
            })
            .ok;
    };
    it.check(!detach(false), "the only disk with everything is kept");
    it.check(detach(true), "unless it is taken by force");
    it.run_for(second);
    assert_true(it.disk_of(1) == disk::outdated);
    it.read(0, 0, 63 * 128, 128);
    it.wait([&] { return it.quiet(); }, "the read ends");
    assert_int_equal(it.reads_failed, 1);
    it.check(it.attach(0), "attached again");
    it.converge();
}

void a_primary_that_has_asked_to_detach_does_not_pull_ahead(void**) {
    option_story it(congested_pair(options::on_congestion::pull_ahead));
    it.up_and_synced();
    it.write_one(0, 0); // the activity log has the extent
    it.net.faults.cut = true;
    it.nodes[0]->machine().detach(0, false, [](const replica::outcome&) {});
    for (std::uint64_t at = 0; at < 8; ++at) {
        it.write(0, 0, at * 128, 128);
    }
    it.run_for(second / 10);
    assert_true(it.connection(0) == connection::connected);
    it.net.faults.cut = false;
    it.wait([&] { return it.quiet() && it.disk_of(0) == disk::diskless; }, "detached");
    it.check(it.attach(0), "attached again");
    it.converge();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(on_congestion_block_waits_for_the_link),
        cmocka_unit_test(pull_ahead_at_congestion_fill_and_a_resync_when_the_peer_has_caught_up),
        cmocka_unit_test(below_congestion_fill_nothing_happens),
        cmocka_unit_test(on_congestion_disconnect_gives_up_the_connection),
        cmocka_unit_test(congestion_extents_counts_hot_extents),
        cmocka_unit_test(
            a_target_that_pulls_ahead_as_its_resync_ends_gives_its_own_generation_to_the_next),
        cmocka_unit_test(a_primary_that_is_ahead_does_not_go_on_with_the_disk_that_is_behind),
        cmocka_unit_test(a_primary_that_has_asked_to_detach_does_not_pull_ahead),
    };
    return cmocka_run_group_tests_name("congestion", tests, nullptr, nullptr);
}

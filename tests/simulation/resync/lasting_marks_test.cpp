// Where no activity log says that the disks may differ, a bitmap does: on disk, before the block is
// written.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::second;
using simulation::story;
using state::connection;

constexpr unsigned timings = 30; // of disks and network

struct marking_pair : story {
    explicit marking_pair(unsigned timing = 0, unsigned volumes = 1)
        : story(settings(volumes)), last(static_cast<simulation::volume_number>(volumes - 1)) {
        random = simulation::random_source(timing);
        run_for(second);
    }

    static simulation::node_settings settings(unsigned volumes) {
        auto made = small_pair();
        made.volumes = volumes;
        made.external_metadata = true;
        made.disk.on_io_error = options::on_io_error::pass_on;
        made.resource.on_no_data_accessible = options::on_no_data::suspend_io;
        return made;
    }
    connection connection_of(unsigned side) const {
        return volume(side).at[only_peer].state.connection;
    }
    void a_loses_its_disk() {
        await([&](replica::on_outcome done) {
            nodes[a]->machine().detach(last, true, std::move(done));
        });
    }
    void power_fails_when_b_has_the_write() {
        auto& disk = nodes[b]->data_disk(last);
        wait([&] { return disk.counters.writes > 0; }, "B writes it");
        disk.finish_all();
        disk.write_back();
        for (auto& each : nodes) {
            each->crash(true);
        }
        models[last].forget_unflushed();
        for (const unsigned side : {a, b}) {
            nodes[side]->start();
            expect(attach(side), "attached again");
        }
        connect_both();
        converge();
    }

    simulation::volume_number last;
};

// It was under way when the link was lost, and is sent again as soon as that is back.
void a_write_that_comes_before_the_generation_is_marked_first(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        marking_pair it(timing, 2);
        it.net.faults.cut = true;
        it.a_loses_its_disk();
        it.write(it.a, it.last, 0, 8);
        it.wait([&] { return it.connection_of(it.b) == connection::wf_connection; }, "B is alone");
        it.wait([&] { return it.connection_of(it.a) == connection::wf_connection; }, "A is alone");
        it.net.faults.cut = false;
        it.power_fails_when_b_has_the_write();
    }
}

void a_write_that_waits_until_its_primary_has_a_disk_again_is_marked_first(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        marking_pair it(timing);
        it.nodes[it.b]->data_disk(0).faults.latency_max = 20'000;
        it.nodes[it.b]->metadata_disk(0).faults.latency_max = 5 * simulation::millisecond;
        it.nodes[it.a]->metadata_disk(0).faults.latency_max = 500'000;
        it.a_loses_its_disk();
        it.write(it.a, 0, 0, 8);
        it.run_for(simulation::millisecond);
        it.nodes[it.a]->attach(0, [](const replica::outcome&) {});
        it.power_fails_when_b_has_the_write();
    }
}

// The source forgets it when the block is in the target's cache.
void what_a_target_marks_for_a_failed_write_outlasts_its_cache(void**) {
    marking_pair it;
    auto peer = it.nodes[it.a]->peer();
    it.disconnect(it.a);
    for (std::uint64_t at = 8192; at < 16384; at += 16) {
        it.write(it.a, 0, at, 8, true);
    }
    it.wait_quiet();
    it.await([&](replica::on_outcome done) { peer.pause_sync(0, std::move(done)); });
    it.connect_both();
    it.run_for(2 * second);
    it.break_writes(it.b);
    it.write(it.a, 0, 0, 256, true);
    it.wait_quiet();
    it.run_for(second);
    it.break_writes(it.b, false);
    it.await([&](replica::on_outcome done) { peer.resume_sync(0, std::move(done)); });
    it.wait([&] { return it.volume(it.a).at[only_peer].out_of_sync_kib < 1024; }, "half is done");
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.connect_both();
    it.converge();
}

// A sync target has completed a write on its source's word, and that loses its cache.
void a_frozen_target_is_not_resynced_before_it_has_sent_again_what_it_kept(void**) {
    marking_pair it(0, 2);
    auto& primary = it.nodes[it.a]->machine();
    auto source = it.nodes[it.b]->peer();
    it.a_loses_its_disk();
    it.await([&](replica::on_outcome done) { source.pause_sync(0, std::move(done)); });
    it.await([&](replica::on_outcome done) { primary.invalidate(0, std::move(done)); });
    it.run_for(second);
    it.nodes[it.b]->data_disk(0).faults.flush_latency = 60 * second;
    it.write(it.a, 0, 0, 512);
    it.wait_quiet();
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->data_disk(0).faults = {};
    it.nodes[it.b]->start();
    const auto attach = [&](unsigned side, simulation::volume_number number) {
        it.await(
            [&](replica::on_outcome done) { it.nodes[side]->attach(number, std::move(done)); });
    };
    attach(it.b, 0);
    it.connect_both();
    it.run_for(5 * second);
    attach(it.b, 1);
    it.run_for(second);
    attach(it.a, 1);
    it.converge();
}

// The bitmap of the first demotion is still on its way when the second one comes.
void what_is_written_between_two_demotions_stays_marked(void**) {
    for (unsigned timing = 0; timing < timings; ++timing) {
        marking_pair it(timing);
        simulation::node& a = *it.nodes[story::a];
        it.disconnect(story::a);
        it.write(story::a, 0, 0, 8, true);
        it.wait_quiet();
        a.metadata_disk(0).faults.hung = true;
        a.machine().secondary([](const replica::outcome&) {});
        it.run_for(second);
        a.machine().primary(false, [](const replica::outcome&) {});
        it.run_for(second);
        it.write(story::a, 0, 64, 8, true);
        it.wait_quiet();
        a.machine().secondary([](const replica::outcome&) {});
        a.metadata_disk(0).faults.latency_max = second;
        a.metadata_disk(0).unhang();
        it.wait(
            [&] { return !read_superblock(a.metadata_at(0)).has(format::md_flag::primary_ind); },
            "a demotion is stored");
        a.crash(false);
        a.start();
        it.expect(it.attach(story::a), "attached again");
        it.connect_both();
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_write_that_comes_before_the_generation_is_marked_first),
        cmocka_unit_test(a_write_that_waits_until_its_primary_has_a_disk_again_is_marked_first),
        cmocka_unit_test(what_a_target_marks_for_a_failed_write_outlasts_its_cache),
        cmocka_unit_test(a_frozen_target_is_not_resynced_before_it_has_sent_again_what_it_kept),
        cmocka_unit_test(what_is_written_between_two_demotions_stays_marked),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

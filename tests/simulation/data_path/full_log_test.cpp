// More extents are written at once than the activity log has slots. Whoever waits for a slot gets
// it as soon as one is free, without another write to set things in motion.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using simulation::millisecond;
using simulation::second;

constexpr std::uint32_t slots = 67;
constexpr std::uint64_t extents = 3 * std::uint64_t{slots};

// A is Primary without a disk, so its writes are in the log of B.
struct borrowed_log : simulation::story {
    static simulation::node_settings wide() {
        auto settings = small_pair();
        settings.device_sectors = (extents + 2) * format::al_extent_sectors;
        settings.external_metadata = true;
        settings.disk.al_extents = slots;
        settings.net.allow_two_primaries = true;
        return settings;
    }

    borrowed_log() : story(wide()) {
        const auto detached = await([this](replica::on_outcome done) {
            nodes[a]->machine().detach(0, false, std::move(done));
        });
        expect(detached.ok, "A gives up its disk");
        run_for(second);
    }

    void write_all_extents() {
        for (std::uint64_t extent = 0; extent < extents; ++extent) {
            write(a, 0, extent * format::al_extent_sectors, 8);
        }
    }
};

void writes_of_the_peer_take_the_slots_that_become_free(void**) {
    borrowed_log it;
    simulation::disk& device = it.nodes[it.b]->data_disk(0);
    device.faults.hung = true; // until the last transaction has ended
    it.write_all_extents();
    it.run_for(100 * millisecond);
    assert_int_equal(device.under_way(), slots);
    device.unhang();
    it.wait([&] { return it.quiet(); }, "all writes end", second);
    assert_int_equal(it.writes_failed, 0);
    it.expect(it.attach(it.a), "A has its disk again");
    it.converge();
}

void slots_that_a_lost_peer_had_asked_for_go_to_our_own_writes(void**) {
    borrowed_log it;
    it.expect(it.primary(it.b), "two Primaries");
    simulation::disk& device = it.nodes[it.b]->metadata_disk(0);
    device.faults.hung = true;
    it.write_all_extents();
    it.run_for(100 * millisecond);
    it.write(it.b, 0, extents * format::al_extent_sectors, 8);
    it.nodes[it.a]->crash(true);
    it.run_for(100 * millisecond);
    it.expect(!it.quiet(), "the write of B waits");
    device.unhang();
    it.wait([&] { return it.quiet(); }, "it ends", second);
    assert_int_equal(it.writes_failed, 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(writes_of_the_peer_take_the_slots_that_become_free),
        cmocka_unit_test(slots_that_a_lost_peer_had_asked_for_go_to_our_own_writes),
    };
    return cmocka_run_group_tests_name("full_log", tests, nullptr, nullptr);
}

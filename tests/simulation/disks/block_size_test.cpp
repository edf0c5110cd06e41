// Disks with larger blocks: the device keeps the one that its file systems were made for, whatever
// disk a node gets, and whoever is Primary.
#include "simulation/stories/pair_story.hpp"

namespace {

using namespace lockstep;
using simulation::small_pair;

struct replaced : simulation::pair_story {
    replaced(std::uint32_t alphas, std::uint32_t betas) : pair_story(small_pair()) {
        nodes[0]->settings().block_bytes = alphas;
        nodes[1]->settings().block_bytes = betas;
    }

    std::uint32_t block_of(unsigned side) {
        return nodes[side]->status().volumes[0].logical_block_bytes;
    }
    void new_disk(unsigned side, std::uint32_t block) {
        nodes[side]->crash(true);
        nodes[side]->data_disk(0).replace();
        nodes[side]->settings().block_bytes = block;
        simulation::create_metadata(nodes[side]->metadata_at(0));
        restart(side);
    }
    // Such as a file system writes that was made for blocks of 512 bytes.
    void small_writes_succeed(unsigned side) {
        const auto failed = writes_failed;
        for (std::uint64_t sector = 1; sector < 40; sector += 3) {
            write(side, 0, sector, 1);
        }
        all_requests_end();
        expect(writes_failed == failed, "small writes succeed");
    }
    void alone(unsigned side) {
        nodes[1 - side]->crash(true);
        nodes[side]->crash(true);
        nodes[side]->start();
        expect(attach(side) && primary(side), "Primary without ever meeting its peer");
    }
};

void larger_blocks_at_the_secondary_change_nothing_for_a_device_in_use(void**) {
    replaced it(512, 512);
    it.up_and_synced();
    it.new_disk(1, 4096);
    it.small_writes_succeed(0);
    it.converge();
    assert_int_equal(it.block_of(0), 512);
    it.expect(it.secondary(0) && it.primary(1), "the service moves to the new disk");
    assert_int_equal(it.block_of(1), 512);
    it.small_writes_succeed(1);
    it.alone(1);
    assert_int_equal(it.block_of(1), 512);
}

void larger_blocks_are_kept_on_a_disk_with_smaller_ones(void**) {
    replaced it(4096, 4096);
    it.up_and_synced();
    assert_int_equal(it.block_of(0), 4096);
    it.new_disk(1, 512);
    it.converge();
    it.alone(1);
    assert_int_equal(it.block_of(1), 4096);
}

void a_diskless_primary_takes_any_disk(void**) {
    replaced it(512, 512);
    it.up_and_synced();
    it.expect(it.await([&it](replica::on_outcome done) {
                    it.nodes[0]->machine().detach(0, false, std::move(done));
                }).ok,
              "detached");
    it.nodes[0]->settings().block_bytes = 4096;
    it.expect(it.attach(0), "attached again, with larger blocks");
    it.small_writes_succeed(0);
    it.converge();
    assert_int_equal(it.block_of(0), 512);
}

void of_two_good_copies_the_smaller_block_holds(void**) {
    replaced it(512, 4096);
    it.up();
    assert_int_equal(it.block_of(0), 512);
    assert_int_equal(it.block_of(1), 512);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(larger_blocks_at_the_secondary_change_nothing_for_a_device_in_use),
        cmocka_unit_test(larger_blocks_are_kept_on_a_disk_with_smaller_ones),
        cmocka_unit_test(a_diskless_primary_takes_any_disk),
        cmocka_unit_test(of_two_good_copies_the_smaller_block_holds),
    };
    return cmocka_run_group_tests_name("block_size", tests, nullptr, nullptr);
}

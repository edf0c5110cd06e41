// A pair whose disks grow.
#pragma once

#include "pair_story.hpp"

namespace lockstep::simulation {

constexpr std::uint64_t old_sectors = 16384; // 8 MiB
// Metadata of 40 KiB: apart from the old place, and overlapping it.
constexpr std::uint64_t far_sectors = 24576;
constexpr std::uint64_t near_sectors = old_sectors + 8;

struct growing : pair_story {
    using pair_story::pair_story;

    void grow_devices(std::uint64_t sectors) {
        nodes[0]->grow_device(0, sectors);
        nodes[1]->grow_device(0, sectors);
    }
    replica::outcome resize(unsigned side, replica::resize_arguments arguments = {}) {
        return await([&](replica::on_outcome done) {
            nodes[side]->machine().resize(0, nodes[side]->properties_now(0), arguments,
                                          std::move(done));
        });
    }
    void begin_resize(unsigned side) {
        nodes[side]->machine().resize(0, nodes[side]->properties_now(0), {},
                                      [](const replica::outcome&) {});
    }
    bool both_have(std::uint64_t size) { return size_of(0) == size && size_of(1) == size; }
    void grown_to(std::uint64_t device_sectors) {
        const std::uint64_t size = nodes[0]->data_sectors(0);
        expect_within([&] { return both_have(size); }, "both devices have the new size");
        expect(wait_in_sync(), "the new part is in sync");
        for (unsigned side = 0; side < 2; ++side) {
            nodes[side]->metadata_disk(0).write_back();
            const auto super = read_superblock(nodes[side]->metadata_at(0));
            expect(super.la_size_sectors == size, "the superblock at the new end has the size");
        }
        some_writes_succeed(0, 10, device_sectors - 2048, 1024);
        converge();
    }
};

} // namespace lockstep::simulation

#include "kernel/replica/mesh/common/sizes.hpp"

#include <algorithm>

#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/disk/volume_size.hpp"

namespace lockstep::replica::mesh {

void change_size(volume& device, std::uint64_t sectors, bool is_clean,
                 const std::function<void(volume&, bool)>& done) {
    machinery& resource = *device.owner;
    const disk_properties measured =
        resource.world.measure_disk(device.number).value_or(device.disk->properties);
    const auto layout = layout_on(device, measured, device.disk->layout.striping);
    if (!layout || layout->data_sectors_max < sectors) {
        done(device, false);
        return;
    }
    const auto end =
        schedule_of(device).callback([&resource, number = device.number, done](bool is_stored) {
            volume& found = *resource.find(number);
            done(found, is_stored);
            resource.moves.end(found);
        });
    state_of(device).capacity_sectors = layout->data_sectors_max;
    state_of(device).stored.invalidate();
    resource.moves.begin(device, measured, *layout,
                         [&device, sectors, is_clean, end](const result<>& moved) {
                             moved ? set_size(device, sectors, is_clean, end) : end(false);
                         });
}

std::uint64_t size_at_attach(const volume& device) {
    const format::superblock& stored = device.disk->super;
    if (is_primary(device) && device.size_sectors != 0) {
        return device.size_sectors;
    }
    return state::identity(stored.uuids.current) != state::uuid_just_created &&
                   stored.la_size_sectors != 0
               ? stored.la_size_sectors
               : device.options.size_sectors;
}

bool has_size(volume& device, std::uint64_t sectors) {
    if (device.move == nullptr && device.size_sectors != sectors) {
        // The source has marked what has to be copied of a new part.
        change_size(device, sectors, !is_blank(state_of(device).lineage), [](volume&, bool) {});
    }
    return device.move == nullptr && device.size_sectors == sectors;
}

static void follow_size_when_blank(volume& device) {
    std::uint64_t least = device.size_sectors;
    bool some_have_data = false;
    each_neighbour(device, [&](const peer_volume&, const report& received) {
        // A sync target already has the size that this disk will get from it.
        const bool only_has_size = received.source != 0 && !device.owner->acts_as_primary();
        some_have_data |= !is_blank(received.lineage) && !only_has_size;
        least = has_disk(received) ? std::min(least, received.size_sectors) : least;
    });
    if (!some_have_data) {
        has_size(device, least);
    }
}

// A leader that has served requests follows only the members that have confirmed its replica set.
static void follow_size_when_diskless(volume& device) {
    const replica_set& set = led_set(device);
    const report* best = nullptr;
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        const bool counts =
            set.served_generation() == 0 || (received.roster == set.announced().id &&
                                             (set.announced().in_step & bit_of(each)) != 0);
        if (counts && reports_up_to_date(received) &&
            (best == nullptr || is_ahead(received, *best))) {
            best = &received;
        }
    });
    if (best != nullptr && best->size_sectors != device.size_sectors) {
        take_block_of_data(device, best->block_bytes);
        set_size(device, best->size_sectors, true, [](bool) {});
    }
}

void follow_size(volume& device) {
    if (device.has_disk() && is_blank(state_of(device).lineage)) {
        follow_size_when_blank(device);
    } else if (device.disk == nullptr) {
        follow_size_when_diskless(device);
    }
}

} // namespace lockstep::replica::mesh

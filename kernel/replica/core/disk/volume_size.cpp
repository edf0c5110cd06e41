#include "kernel/replica/core/disk/volume_size.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

// What our disk can carry: more than it does, if its device has grown. The metadata moves when the
// peer can carry more, too.
std::uint64_t capacity_now(const volume& target) {
    const resource_context& context = target.context;
    const std::uint64_t before = target.disk->layout.data_sectors_max;
    const auto measured = context.world.measure_disk(target.number);
    if (!measured) {
        return before;
    }
    const auto layout = layout_on(target, *measured, target.disk->layout.striping);
    return layout ? std::max(before, layout->data_sectors_max) : before;
}

void announce_size(volume& target, std::uint64_t sectors) {
    const resource_context& context = target.context;
    context.log(log_level::info, target,
                fmt::format("size = {} KB ({} KB)", sectors / 2, sectors / 2));
    target.size_sectors = sectors;
    context.world.size_changed(target.number, sectors);
    context.world.changed();
}

void set_size(volume& target, std::uint64_t sectors, bool clean, std::function<void(bool)> done) {
    const resource_context& context = target.context;
    if (!target.has_disk(disk::negotiating)) {
        announce_size(target, sectors);
        done(true);
        return;
    }
    local_disk& own = *target.disk;
    const auto when_stored = [&context, number = target.number, done](auto then) {
        return [&context, number, done, then](bool stored) {
            volume* const found = context.find(number);
            stored&& found != nullptr && found->disk != nullptr ? then(*found) : done(false);
        };
    };
    if (own.bits.writing_pages() != 0) {
        // A command has set bits meanwhile, and they are on their way to the disk: that ends first.
        own.store_bitmap(
            when_stored([=](volume& found) { set_size(found, sectors, clean, done); }));
        return;
    }
    target.context.rollback.size_changes(target, sectors);
    if (!own.resize_bitmaps(sectors, clean ? bitmap::fill::clear : bitmap::fill::set)) {
        context.log(log_level::error, target, "there is no memory for a bitmap of that size");
        done(false);
        return;
    }
    own.bits.mark_all_dirty();
    // Until both are stored the old size holds after a crash; the new part is then found grown and
    // is marked as a whole.
    own.store_bitmap(when_stored([=](volume& found) {
        found.disk->super.la_size_sectors = sectors;
        found.disk->mark_superblock();
        found.disk->store_superblock(when_stored([=](volume& again) {
            announce_size(again, sectors);
            done(true);
        }));
    }));
}

} // namespace lockstep::replica

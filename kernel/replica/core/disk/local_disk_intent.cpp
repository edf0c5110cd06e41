// What protects a write: the activity log, or the write-intent mark of its region.
#include <algorithm>

#include "kernel/replica/core/disk/local_disk.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

constexpr std::uint64_t region_sectors = bitmap::bits_per_page * bitmap::sectors_per_bit;

std::uint64_t region_of(std::uint32_t extent) {
    return std::uint64_t{extent} * format::al_extent_sectors / region_sectors;
}

} // namespace

// A chosen al-extents bounds the resync after a crash, and congestion-extents counts log entries.
// The marks are on disk only while the superblock says Primary, so only a crash leaves them there.
bool local_disk::may_mark_intent() const {
    static const std::uint32_t default_extents = options::disk_options{}.al_extents;
    return owner_.options.al_extents == default_extents && !owner_.options.written.al_extents &&
           owner_.move == nullptr &&
           (no_intent_until_ == 0 || context_.now() >= no_intent_until_) &&
           super.has(format::md_flag::primary_ind) && says_primary() &&
           std::ranges::all_of(context_.peers, [](const peer* each) {
               return each->net.on_congestion == options::on_congestion::block;
           });
}

local_disk::log_entry local_disk::enter_log(std::uint32_t first, std::uint32_t last) {
    const bool may_mark = may_mark_intent(); // else the existing marks expire
    if (may_mark && region_of(first) == region_of(last) && intent_.hold(region_of(first))) {
        return {{activity_log::grant::active, 0}, true};
    }
    // A sequential writer misses each extent once, which costs little.
    const bool is_scattered_miss =
        first == last && log->would_evict_for(first) && (first == 0 || !log->contains(first - 1));
    const log_entry entry{log->begin(first, last), false};
    if (is_scattered_miss && may_mark) {
        intent_period_.arm_earlier(context_.now() + intent_.period());
        bool is_due = false;
        intent_.missed(region_of(first), context_.now(), [&](std::uint64_t region) {
            bits.mark_page_dirty(region);
            is_due = true;
        });
        if (is_due) {
            store_intent();
        }
    }
    return entry;
}

void local_disk::expect_write(std::uint32_t extent) {
    if (const log_entry entry = enter_log(extent, extent);
        entry.grant != activity_log::grant::full) {
        leave_log(extent, extent, entry.by_intent);
    }
}

// Two extents give a transaction the time in which 8 MiB are written, and entering four at once
// spares transactions. A small log needs its slots for the present writes.
void local_disk::log_ahead_of(std::uint64_t sector, std::uint64_t sectors) {
    constexpr std::uint32_t least_ahead = 2;
    constexpr std::uint32_t most_ahead = 4;
    if (!writers_.continues(sector, sectors) || log->slots() < 4 * most_ahead) {
        return;
    }
    const std::uint32_t present = activity_log::extent_of_sector(sector + sectors - 1);
    const std::uint32_t last = activity_log::extent_of_sector(owner_.size_sectors - 1);
    if (log->contains(std::min(present + 1, last)) &&
        log->contains(std::min(present + least_ahead, last))) {
        return;
    }
    for (std::uint32_t next = present + 1; next <= std::min(present + most_ahead, last); ++next) {
        expect_write(next);
    }
    pump_log();
}

bool local_disk::leave_log(std::uint32_t first, std::uint32_t last, bool by_intent) {
    if (!by_intent) {
        return log->end(first, last);
    }
    intent_.release(region_of(first));
    return false;
}

// No write waits for this. One job at a time stores all pages that have become due.
void local_disk::store_intent() {
    intent_is_due_ = true;
    if (std::exchange(stores_intent_, true)) {
        return;
    }
    intent_is_due_ = false;
    store_bitmap([this](bool stored) {
        stores_intent_ = false;
        if (stored && intent_is_due_ && owner_.move == nullptr) {
            store_intent();
        }
    });
}

// As for an extent that the log forgets: open writes are marked, and the data are flushed first.
bool local_disk::expire_intent(write_intent::expiry which) {
    if (abandoned_ || !owner_.has_disk()) {
        return false;
    }
    bool has_cleared = intent_is_due_;
    const bool is_active =
        owner_.move != nullptr || intent_.end_period(which, [&](std::uint64_t region) {
            context_.plane->disks.log_forgets(owner_, region * region_sectors, region_sectors);
            bits.mark_page_cleared(region);
            has_cleared = true;
        });
    if (is_active) {
        intent_period_.arm(context_.now() + intent_.period());
    }
    if (has_cleared && owner_.move == nullptr) {
        store_intent();
    }
    return is_active;
}

bool local_disk::drain_intent(instant until) {
    no_intent_until_ = until;
    return !expire_intent(write_intent::expiry::unreferenced) && !stores_intent_;
}

void local_disk::empty_log_if_unchanged() {
    const bool is_unchanged = std::ranges::any_of(context_.peers, [this](const peer* each) {
        return !each->is_connected() && keeps_bitmap(each->id) && bits_for(each->id).weight() == 0;
    });
    if (is_unchanged && log != nullptr && !log_is_held() && owner_.move == nullptr &&
        owner_.has_disk() && super.has(format::md_flag::primary_ind)) {
        log->evict_idle();
        pump_log();
        expire_intent(write_intent::expiry::unreferenced);
    }
}

void local_disk::clear_intent() {
    intent_.clear_all([this](std::uint64_t region) { bits.mark_page_cleared(region); });
}

} // namespace lockstep::replica

#include "kernel/replica/mesh/common/pass_on.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

constexpr unsigned write_attempts_max = 3;
constexpr instant resync_delay_max = seconds(120);

static bool has_other_good_disk(const volume& device) {
    if (is_member(device)) {
        return (state_of(device).membership.in_step & ~led_set(device).dropped() &
                ~own_bit(device)) != 0;
    }
    return any_report(device, reports_up_to_date);
}

// Errors of requests that were in flight together count once, as do those within one delay.
static void delay_next_resync(volume& device) {
    volume_state& own = state_of(device);
    const instant now = device.owner->now();
    if ((is_member(device) || is_target(device)) && now >= own.resync_not_before) {
        const instant delay = now > own.resync_not_before + resync_delay_max ? 0 : own.resync_delay;
        own.resync_not_before = now + delay;
        own.resync_delay = std::clamp(2 * delay, seconds(1), resync_delay_max);
    }
}

// The result is unique, and of the same class as before or the next lower one.
static std::uint64_t position_after_error(std::uint64_t before, std::uint64_t random) {
    if (before >= first_complete_rank) {
        return first_complete_rank + (random >> 32U);
    }
    return state::position_at_attach(state::is_trailing(before) ? state::position_trailing
                                                                : state::position_in_motion,
                                     {}, random);
}

bool pass_error_on(volume& device, disk_management::failed_operation what, std::uint64_t sector) {
    using enum disk_management::failed_operation;
    volume_state& own = state_of(device);
    // Under protocol A or B the leader may have completed the write, and made a generation on it.
    const bool may_be_completed = is_asynchronous(device) || own.stored_as_asynchronous.has_value();
    if (what == flush || !protocol_of(device).permits(operation::pass_on).ok ||
        device.move != nullptr ||
        (may_be_completed && device.disk->superblock_dirty() && device.has_disk(disk::outdated))) {
        return false;
    }
    if (what == read && device.has_disk(disk::up_to_date) && !has_other_good_disk(device)) {
        return true;
    }
    if (what == read && sector < device.size_sectors) {
        device.disk->mark_for_all(
            sector, std::min<std::uint64_t>(max_io_bytes / 512, device.size_sectors - sector));
    }
    delay_next_resync(device);
    const std::uint64_t position = position_after_error(
        is_asynchronous(device) ? state::as_trailing(own.position) : own.position,
        device.owner->world.random_number());
    own.reconciles_to.reset();
    set_position(device, position);
    drop_own_disk(device);
    end_runs(device);
    if (may_be_completed && what == write) {
        set_disk(device, disk::inconsistent);
    }
    device.disk->store_bitmap();
    return true;
}

bool defers_resync(const volume& device) {
    return !is_member(device) && !device.has_disk(disk::up_to_date) &&
           !schedule_of(device).has_come(state_of(device).resync_not_before);
}

void retry_read(app_request& read) {
    const volume& device = *read.target;
    if (read.failures > device.at.size() + 1) {
        device.owner->reads.finish(read, EIO);
        return;
    }
    if (own_disk_is_in_sync(device)) {
        read.local = local_part::none;
    }
    read_path::begin_again(read);
}

void retry_write(app_request& write) {
    write_path& writes = write.target->owner->writes;
    write.failures +=
        std::exchange(write.was_refused, false) && write.local != local_part::failed ? 1 : 0;
    if (write.failures < write_attempts_max) {
        writes.begin_again(write);
        return;
    }
    writes.finish(write, EIO);
}

} // namespace lockstep::replica::mesh

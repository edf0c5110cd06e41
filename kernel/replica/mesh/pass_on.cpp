#include "kernel/replica/mesh/pass_on.hpp"

#include <cerrno>

#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/stream.hpp"

namespace lockstep::replica::mesh {

constexpr unsigned write_attempts_max = 3;
constexpr instant resync_delay_max = seconds(120);

static bool has_other_good_disk(const volume& target) {
    if (follows(target)) {
        return (state_of(target).roster.in_step & ~state_of(target).office.dropped &
                ~own_bit(target)) != 0;
    }
    return any_neighbour(target, [](const peer_volume&, const report& said) {
        return disk_of(said) == disk::up_to_date;
    });
}

// Errors of requests that were in flight together count once, as do those within one delay.
static void delay_next_resync(volume& target) {
    volume_facts& own = state_of(target);
    const instant now = target.owner->now();
    const bool is_in_use =
        follows(target) ||
        std::ranges::any_of(target.at, [](const peer_volume* each) { return is_target(*each); });
    if (is_in_use && now >= own.resync_not_before) {
        const instant delay = now > own.resync_not_before + resync_delay_max ? 0 : own.resync_delay;
        own.resync_not_before = now + delay;
        own.resync_delay = std::clamp(2 * delay, seconds(1), resync_delay_max);
    }
}

// Unique, and of the same class as before or the next lower one.
static std::uint64_t position_after_error(std::uint64_t before, std::uint64_t random) {
    if (before >= first_complete_rank) {
        return first_complete_rank + (random >> 32U);
    }
    return state::position_at_attach(state::is_trailing(before) ? state::position_trailing
                                                                : state::position_in_motion,
                                     {}, random);
}

bool pass_error_on(volume& target, disk_management::failed_operation what, std::uint64_t sector) {
    using enum disk_management::failed_operation;
    machinery& all = *target.owner;
    volume_facts& own = state_of(target);
    // Under protocol A or B the Primary may have completed the write, and made a generation on it.
    const bool is_asynchronous = trails(target) || own.stored_as_trailing.has_value();
    if (what == flush || is_mixed(all) || target.move != nullptr ||
        (is_asynchronous && target.disk->superblock_dirty() && target.has_disk(disk::outdated))) {
        return false;
    }
    if (what == read && target.has_disk(disk::up_to_date) && !has_other_good_disk(target)) {
        return true;
    }
    if (what == read && sector < target.size_sectors) {
        target.disk->mark_for_all(
            sector, std::min<std::uint64_t>(max_io_bytes / 512, target.size_sectors - sector));
    }
    delay_next_resync(target);
    own.position =
        position_after_error(trails(target) ? state::as_trailing(own.position) : own.position,
                             all.world.random_number());
    own.reconciles_to.reset();
    own.told_is_current = false;
    drop_member(target, own_bit(target));
    leave_roster(target);
    end_runs(target);
    if (is_asynchronous && what == write) {
        set_disk(target, disk::inconsistent);
    }
    target.disk->store_bitmap([](bool) {});
    look_again(all);
    return true;
}

bool defers_resync(const volume& target) {
    if (target.owner->now() >= state_of(target).resync_not_before || follows(target) ||
        target.has_disk(disk::up_to_date)) {
        return false;
    }
    node_of(*target.owner).alarm.arm_earlier(state_of(target).resync_not_before);
    return true;
}

void retry_read(app_request& read) {
    volume& target = *read.target;
    if (read.failures > target.at.size() + 1) {
        target.owner->reads.finish(read, EIO);
        return;
    }
    if (own_disk_is_in_step(target)) {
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
    writes.complete(write, EIO);
    writes.retire(write);
}

} // namespace lockstep::replica::mesh

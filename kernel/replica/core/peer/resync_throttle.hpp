// c-min-rate: while the application uses the disk, resync and verify take no more than this, so
// that the application hardly notices them. Both ends apply it: the target to what it asks for (by
// way of resync_pace), the source to what it answers, since only it sees its own reads and writes.
//
// While c-min-rate is unset, resync_gate.hpp takes its place for a resync.
//
// DRBD 8.4 looks at the average of the last seconds and then stops altogether for a while; here the
// rate is paid out evenly.
// Source: Linux 6.1 drivers/block/drbd/drbd_receiver.c (drbd_rs_c_min_rate_throttle).
#pragma once

#include <cstdint>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/peer/rate_meter.hpp"

namespace lockstep::replica {

class resync_throttle {
public:
    // KiB/s; 0: never throttle.
    void configure(std::uint32_t min_rate_kib) { min_rate_kib_ = min_rate_kib; }
    std::uint32_t min_rate_kib() const { return min_rate_kib_; }

    // The application read or wrote so many sectors of the local disk (a Secondary: the peer's
    // application did), or one of its writes waits for the activity log or for resync.
    void application_used(std::uint64_t sectors) {
        used_ += sectors;
        used_in_all_ += sectors;
    }
    std::uint64_t application_sectors() const { return used_in_all_; }
    void application_waits() { waits_ = true; }

    // Whether the limit holds now: after 64 sectors or a wait, for 0.3 s.
    bool active(instant now) {
        if (used_ > used_sectors_ignored || waits_) {
            used_ = 0;
            waits_ = false;
            until_ = now + hold_time;
        }
        const bool limited = min_rate_kib_ != 0 && now < until_;
        if (limited && !active_) {
            meter_.restart(now);
        }
        active_ = limited;
        return limited;
    }
    // Whether one more resync request may begin; it is paid for with spend().
    bool may_begin(instant now) { return sectors_now(now) > 0; }
    // Sectors that may begin now; all ones without limit.
    std::uint64_t sectors_now(instant now) {
        if (!active(now)) {
            return ~std::uint64_t{0};
        }
        meter_.accrue(now, min_rate_kib_);
        return meter_.credit() > 0 ? static_cast<std::uint64_t>(meter_.credit()) : 0;
    }
    void spend(std::uint64_t sectors) {
        if (active_) {
            meter_.spend(sectors);
        }
    }
    // When to ask again after may_begin() said no.
    instant next_at(instant now) const { return now + retry_time; }

private:
    static constexpr std::uint64_t used_sectors_ignored = 64;
    static constexpr instant hold_time = 3 * nanoseconds_per_second / 10;
    static constexpr instant retry_time = nanoseconds_per_second / 10;

    std::uint32_t min_rate_kib_ = 0;
    std::uint64_t used_ = 0;
    std::uint64_t used_in_all_ = 0;
    bool waits_ = false;
    bool active_ = false;
    instant until_ = 0;
    rate_meter meter_;
};

} // namespace lockstep::replica

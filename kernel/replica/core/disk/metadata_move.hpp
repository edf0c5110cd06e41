// Another layout of the metadata of an attached disk: after its device has grown (internal metadata
// is found from the device's end), or with another activity log.
//
// While it lasts nothing is in flight: new requests of the application wait, the data connection is
// not read, and what has begun ends first, so that the activity log is empty and the bitmap in
// memory tells everything.
//
//     areas apart:    log, bitmap, then the superblock at the new place; the old one is true
//                     until the new one is
//     areas overlap:  a forerunner of the new superblock first, which asks for a full sync and
//                     says that the log is clean: true whatever becomes of the rest; then log,
//                     bitmap, and the superblock as it shall be. If it can't be written nothing
//                     has moved
//
// So at each moment one superblock that can be found (at the device's end, or where the file of the
// last known size says) describes what is there.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "kernel/base/error.hpp"
#include "kernel/format/geometry.hpp"
#include "kernel/options/options.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// A move under way, of one volume.
struct metadata_move_job {
    enum class phase : std::uint8_t { draining, moving, moved };

    metadata_move_job(timers& clock, std::function<void()> look)
        : deadline(clock, std::move(look)) {}

    std::uint64_t serial = 0;
    phase now = phase::draining;
    disk_properties properties;
    format::geometry layout;
    disk_properties old_properties;
    format::geometry old_layout;
    std::optional<options::disk_options> log_options; // al-extents and al-updates from then on
    bool old_is_true = false;                         // until the forerunner is written
    std::size_t held_links = 0;                       // of the first so many peers
    std::function<void(result<>)> done;
    std::function<void()> afterwards; // runs after metadata_moves::end()
    std::uint64_t drained_seconds = 0;
    timer deadline; // of the next look at the drain
};

// The layout that the metadata of this disk has to have on these devices; that of now if nothing
// moves.
result<format::geometry> layout_on(const volume& target, const disk_properties& properties,
                                   format::al_striping striping);

class metadata_moves {
public:
    metadata_moves(resource_context& context, write_path& writes)
        : context_(context), write_path_(writes) {}

    // Drains, and moves if the layout is another one. `done` hears of it with everything still
    // held; whoever called begin() calls end() after that. A job is under way until then.
    void begin(volume& target, const disk_properties& properties, const format::geometry& layout,
               std::function<void(result<>)> done);
    void end(volume& target); // does nothing without a job
    // Beside another Primary the data connection is read on until our own writes are acknowledged;
    // but nothing that follows a SIZES.
    void stop_reading(volume& target);
    // The same with a new activity log in the old place, as these options want it.
    void renew_log(volume& target, const options::disk_options& wanted,
                   std::function<void(result<>)> done);
    // Called at the end of each event: it may be quiet now.
    void proceed(volume& target);
    // The disk fails: whatever is on it, a full sync will do.
    void disk_failed(volume& target);

private:
    volume* find(volume_number number, std::uint64_t serial) const;
    // A callback for the next step, which finds the volume again.
    std::function<void(bool)> then(const volume& target, void (metadata_moves::*step)(volume&));
    void check_drain(volume& target);
    void fail(volume& target, const error& why);
    static void describe_failure(volume& target);
    void start(volume& target);
    void write_forerunner(volume& target);
    void write_areas(volume& target);
    void write_bitmap(volume& target);
    void write_superblock(volume& target);
    void wipe_old(volume& target);
    void finish(volume& target);

    resource_context& context_;
    write_path& write_path_;
    std::uint64_t next_serial_ = 1;
};

} // namespace lockstep::replica

// Attaching a disk: read the superblock, judge it, load the bitmap, store that the disk is in use.
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/disk/attach_job.hpp"
#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/resource_context.hpp"
#include "kernel/state/attach_state.hpp"
#include "kernel/state/size_agreement.hpp"

namespace lockstep::replica {

namespace {

format::placement placement_of(const disk_properties& properties) {
    switch (properties.where) {
    case disk_properties::placement::internal:
        return {format::placement_kind::internal, 0};
    case disk_properties::placement::flexible:
        return {format::placement_kind::flex_external, 0};
    case disk_properties::placement::indexed:
        return {format::placement_kind::indexed, properties.index};
    }
    return {};
}

error unreadable(int errno_value, const char* what) {
    error why = fail_errno(errno_value, what, {}, "look at the kernel's log for the backing device")
                    .value();
    why.code = format::attach_error::md_io;
    return why;
}

// The remote logs count for this attach only, and the block is stored without them.
void take_remote_logs(volume& target, bool may_count) {
    format::checkpoint_block& block = target.disk->checkpoint_block;
    const std::uint64_t id = std::exchange(block.remote_log_id, 0);
    const std::uint32_t peers = std::exchange(block.remote_log_peers, 0);
    for (peer_volume* each : target.at) {
        const bool is_named = may_count && target.disk->keeps_bitmap(each->peer.id) &&
                              (peers >> target.disk->checkpoint_index(each->peer.id) & 1U) != 0;
        each->crash_marks.bitmap_loaded(is_named ? id : 0);
    }
}

} // namespace

template <void (disk_management::*Done)(volume&, int)>
void disk_management::read_metadata(volume& target, std::uint64_t offset, std::uint32_t size,
                                    std::size_t at) {
    disk_request& request = target.attaching->request;
    request.device = backing::metadata;
    request.offset = offset;
    request.size = size;
    request.memory = target.attaching->buffer.get() + at;
    request.owner = this;
    request.finished = [](disk_request& done, int error) {
        auto& self = *static_cast<disk_management*>(done.owner);
        (self.*Done)(*self.context_.volumes.at(done.volume), error);
    };
    target.disk->submit(request);
}

void disk_management::attach(volume& target, const disk_properties& properties,
                             const options::disk_options& options, on_outcome done) {
    if (target.disk != nullptr || target.state.disk > disk::diskless) {
        done(refused(error_already_attached, "Device is attached to a disk (use detach first)",
                     "detach it first, or leave it as it is"));
        return;
    }
    if (target.removing) {
        done(refused(127, "Device minor not allocated", "it is being removed: create it again"));
        return;
    }
    if (context_.is_buried(target.number)) {
        done(refused(error_already_attached,
                     "requests of the disk that was dropped are still under way",
                     "look at the kernel's log for that disk; attach when it has answered"));
        return;
    }
    if (const outcome allowed = context_.plane->disks.may_attach(target); !allowed.ok) {
        done(allowed);
        return;
    }
    const auto job_place =
        format::superblock_offset(placement_of(properties), properties.metadata_sectors * 512);
    if (!job_place) {
        done(refused(job_place.error()));
        return;
    }
    target.options = options;
    const auto judged = request_state(target, change_to(disk::attaching));
    if (judged < verdict::success) {
        done(outcome_of(judged));
        return;
    }
    target.disk = std::make_unique<local_disk>(context_, target, properties, write_path_, *this,
                                               checkpoints_);
    target.io_error_seen = false;
    target.detach_forced = false;
    target.flushed_last = false;
    for (peer_volume* each : target.at) {
        each->checkpoints.is_repaired = false;
        each->remote_log.disk_attaches();
        each->held_log.invalidate();
    }
    target.attaching = std::make_unique<attach_job>();
    target.attaching->done = std::move(done);
    read_metadata<&disk_management::superblock_read>(target, *job_place, format::block_bytes);
}

// They begin when everything else that follows from the end of the attach is done.
void disk_management::let_waiting_begin(attach_job& job) {
    for (auto& each : job.waiting) {
        context_.defer(std::move(each));
    }
    job.waiting.clear();
}

void disk_management::fail_attach(volume& target, const error& why) {
    auto job = std::move(target.attaching);
    context_.plane->disks.attach_ended(target, false);
    let_waiting_begin(*job);
    context_.log(log_level::error, target, "attach failed: " + why.text());
    force_state(target, change_to(disk::diskless));
    local_disk& gone = *target.disk;
    context_.bury(std::move(target.disk));
    const on_outcome done = std::move(job->done);
    if (job->request.under_way()) {
        // The device may still write into the job's buffer.
        job->request.finished = [](disk_request&, int) {};
        gone.keep(std::move(job));
    }
    done(refused(why.code != 0 ? why.code : format::attach_error::md_io, why.what, why.remedy));
}

void disk_management::superblock_read(volume& target, int error) {
    if (error != 0) {
        fail_attach(target,
                    unreadable(error, "IO error(s) occurred during initial access to meta-data"));
        return;
    }
    if (prepare(target)) {
        // The superblock stays in the buffer.
        read_metadata<&disk_management::checkpoints_read>(target,
                                                          target.disk->checkpoint_block_offset(),
                                                          format::block_bytes, format::block_bytes);
    }
}

void disk_management::checkpoints_read(volume& target, int error) {
    if (error != 0) {
        fail_attach(target, unreadable(error, "the activity log could not be read"));
        return;
    }
    attach_job& job = *target.attaching;
    target.disk->checkpoints_loaded({job.buffer.get(), format::block_bytes},
                                    {job.request.memory, format::block_bytes});
    read_bitmap(target);
}

bool disk_management::prepare(volume& target) {
    local_disk& own = *target.disk;
    attach_job& job = *target.attaching;
    const auto found =
        context_.plane->disks.decode_superblock(target, {job.buffer.get(), format::block_bytes});
    if (!found) {
        fail_attach(target, found.error());
        return false;
    }
    own.loaded(*found);
    const auto layout = format::check_attach(
        own.super, placement_of(own.properties), own.properties.metadata_sectors * 512,
        own.properties.data_sectors * 512, found->bitmaps(), found->is_v09());
    if (!layout) {
        fail_attach(target, layout.error());
        return false;
    }
    own.layout = *layout;
    state::size_facts facts;
    facts.own_disk = own.layout.data_sectors_max;
    facts.last_agreed = own.super.la_size_sectors;
    const auto size_min = context_.plane->disks.superblock_loaded(target, facts);
    if (!size_min) {
        fail_attach(target, size_min.error());
        return false;
    }
    const auto flags = state::unpack_flags(own.super.flags);
    const auto size_error = state::check_attach_size(facts, *size_min, flags.consistent);
    if (size_error != state::size_error::none) {
        fail_attach(target, error_of(size_error));
        return false;
    }
    job.new_size = state::agreed_size(facts);
    if (target.state.role == role::primary && job.new_size < target.size_sectors) {
        fail_attach(target, {fmt::format("with this disk the device would shrink from {} KiB to {} "
                                         "KiB, under those who use it",
                                         target.size_sectors / 2, job.new_size / 2),
                             {},
                             "look at its option size, or demote this node first",
                             static_cast<int>(state::size_error::implicit_shrink)});
        return false;
    }
    job.layout_changed = job.new_size != own.super.la_size_sectors;
    if (!own.resize_bitmaps(own.super.la_size_sectors, bitmap::fill::clear)) {
        fail_attach(target, {"there is no memory for the bitmap", {}, "free some memory", 122});
        return false;
    }
    const auto ring = own.super.striping();
    own.log =
        std::make_unique<activity_log>(activity_log::slots_for(target.options.al_extents, ring),
                                       ring, 0, context_.memory.log_slots_max);
    job.judged = context_.plane->disks.judge_flags(target, flags);
    return true;
}

void disk_management::read_bitmap(volume& target) {
    local_disk& own = *target.disk;
    attach_job& job = *target.attaching;
    const std::uint64_t total = own.stored_bitmap_bytes();
    if (job.bitmap_read >= total || job.judged.set_all_bits) {
        bitmap_loaded(target);
        return;
    }
    const std::uint64_t whole_pages =
        attach_job::chunk_bytes - attach_job::chunk_bytes % own.stored_page_bytes();
    if (job.bitmap_read == 0) {
        // The last page is loaded whole, although the disk may have only a part of it.
        job.buffer = allocate_io_memory(std::min(whole_pages, total + own.stored_page_bytes()));
    }
    read_metadata<&disk_management::bitmap_chunk_read>(
        target, own.layout.bitmap_offset + job.bitmap_read,
        static_cast<std::uint32_t>(std::min(whole_pages, total - job.bitmap_read)));
}

void disk_management::bitmap_chunk_read(volume& target, int error) {
    local_disk& own = *target.disk;
    attach_job& job = *target.attaching;
    if (error != 0) {
        fail_attach(target, unreadable(error, "the bitmap could not be read"));
        return;
    }
    for (std::uint64_t at = 0; at < job.request.size; at += own.stored_page_bytes()) {
        own.load_stored_page((job.bitmap_read + at) / own.stored_page_bytes(),
                             job.buffer.get() + at);
    }
    job.bitmap_read += job.request.size;
    read_bitmap(target);
}

void disk_management::bitmap_loaded(volume& target) {
    local_disk& own = *target.disk;
    attach_job& job = *target.attaching;
    // The new part of a disk that has grown is marked, and nobody has written there.
    const bool has_changes =
        own.bits.weight() != 0 || job.judged.set_all_bits || job.judged.crashed_primary;
    job.has_only_grown = job.new_size > own.super.la_size_sectors && !has_changes;
    if (!own.resize_bitmaps(job.new_size, bitmap::fill::set)) {
        fail_attach(target, {"there is no memory for the bitmap", {}, "free some memory", 122});
        return;
    }
    if (job.judged.set_all_bits) {
        context_.log(log_level::notice, target,
                     "the whole device is marked out of sync: a full sync was under way, or the "
                     "activity log was off when the node crashed");
        own.mark_for_all(0, job.new_size);
        own.bits.mark_all_dirty();
        // A move of the metadata may have been cut off before it wrote the log.
        job.layout_changed = true;
    }
    target.crashed_primary = job.judged.crashed_primary;
    target.was_degraded = job.judged.was_degraded;
    take_remote_logs(target, !job.layout_changed && own.super.has(format::md_flag::consistent));
    context_.rollback.disk_attaches(target, job.new_size);
    context_.plane->disks.bitmap_loaded(target);
    context_.log(log_level::info, target,
                 fmt::format("{} KB ({} bits) marked out-of-sync by on disk bit-map.",
                             own.bits.weight() * 4, own.bits.weight()));
    own.super.la_size_sectors = job.new_size;
    own.super.magic = format::magic_v84_unclean;
    own.super.al_nr_extents = own.log->slots();
    std::uint32_t flags = own.super.flags & ~format::md_flag::al_clean;
    flags = target.options.al_updates ? flags & ~format::md_flag::al_disabled
                                      : flags | format::md_flag::al_disabled;
    own.super.flags = flags;
    own.mark_superblock();
    // The bitmap and the log are good before the superblock says where they end. The attach may be
    // over when something is stored.
    const auto stored_then = [this](const volume& of, auto next) {
        return of.while_present([this, next](volume& found, bool stored) {
            if (found.attaching != nullptr) {
                stored ? next(found)
                       : give_up_attach(found,
                                        "IO error(s) occurred during initial access to meta-data");
            }
        });
    };
    const auto superblock = stored_then(target, [this, stored_then](volume& found) {
        found.disk->hold_superblock(false);
        found.disk->store_superblock(
            stored_then(found, [this](volume& again) { finish_attach(again); }));
    });
    if (!job.layout_changed) {
        own.store_bitmap(superblock);
        return;
    }
    own.bits.mark_all_dirty();
    own.store_bitmap(stored_then(
        target, [superblock](volume& found) { found.disk->initialise_log(superblock); }));
}

void disk_management::finish_attach(volume& target) {
    local_disk& own = *target.disk;
    if (const auto fits = context_.plane->disks.metadata_stored(target, target.attaching->judged);
        !fits) {
        fail_attach(target, fits.error());
        return;
    }
    auto job = std::move(target.attaching);
    take_block_of_disk(target);
    if (target.size_sectors != job->new_size) {
        target.size_sectors = job->new_size;
        context_.world.size_changed(target.number, target.size_sectors);
    }
    const auto judged = context_.plane->disks.enter_service(target, job->judged);
    if (judged < verdict::success) {
        target.attaching = std::move(job);
        fail_attach(target, error_of(judged));
        return;
    }
    context_.log(log_level::info, target,
                 fmt::format("attached to UUIDs {}", state::text(own.generation()).view()));
    read_path::disk_attached(target);
    job->done({});
    let_waiting_begin(*job);
    context_.plane->disks.attach_ended(target, true);
}

} // namespace lockstep::replica

#include "kernel/replica/core/disk/local_disk.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <new>
#include <utility>

#include "kernel/base/marker.hpp"
#include "kernel/format/bitmap.hpp"
#include "kernel/format/peer_bitmaps.hpp"
#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/integrity/checkpoints.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

local_disk::local_disk(resource_context& context, volume& owner, const disk_properties& given,
                       write_path& writes, disk_management& disks, replica::checkpoints& tracker)
    : properties(given), context_(context), write_path_(writes), disks_(disks),
      checkpoints_(tracker), owner_(owner), deadline_(context.clock, [this] { check_deadline(); }),
      intent_(context.memory.write_intent),
      intent_period_(context.clock, [this] { expire_intent(write_intent::expiry::unwritten); }) {
    kept_.push_back({&bits, nullptr, 0});
    allocate_buffers();
}

void local_disk::allocate_buffers() {
    const std::size_t blocks = 3 + (1 + page_slots) * on_disk_.bitmaps();
    memory_ = allocate_io_memory(blocks * format::block_bytes);
    super_buffer_ = memory_.get();
    checkpoint_buffer_ = super_buffer_ + format::block_bytes;
    log_buffer_ = checkpoint_buffer_ + format::block_bytes;
    log_page_buffer_ = log_buffer_ + format::block_bytes;
    page_buffers_ = log_page_buffer_ + stored_page_bytes();
}

state::generation local_disk::generation() const {
    return {super.uuids.current, super.uuids.bitmap, super.uuids.history};
}

void local_disk::set_generation(const state::generation& value) {
    const format::generation stored{value.current, value.bitmap, value.history};
    if (stored != super.uuids) {
        super.uuids = stored;
        on_disk_.remember(stored.history);
        super.unbroken_sync = sync_is_unbroken() ? super.unbroken_sync : 0;
        mark_superblock();
    }
}

void local_disk::set_flags(std::uint32_t flags) {
    if (flags != super.flags) {
        if ((super.flags & ~flags & format::md_flag::primary_ind) != 0) {
            demoted_meanwhile_ = true;
            clear_intent();
        }
        super.flags = flags;
        on_disk_.remember_peer(super);
        mark_superblock();
    }
}

bool local_disk::sync_is_unbroken() const {
    return super.unbroken_sync != 0 && super.unbroken_sync == super.uuids.bitmap;
}

void local_disk::set_sync_unbroken(bool value) {
    super.unbroken_sync = value ? super.uuids.bitmap : 0;
    mark_superblock();
}

bool local_disk::frees_space() const {
    return properties.can_discard &&
           (properties.discard_unit == 0 || owner_.options.discard_zeroes_if_aligned);
}

void local_disk::submit(disk_request& request) {
    const bool may_free = request.op == disk_request::operation::discard ||
                          request.op == disk_request::operation::write_zeroes;
    if (may_free && !frees_space()) {
        request.op = disk_request::operation::write_zeroes;
        request.may_unmap = false;
    }
    request.volume = owner_.number;
    request.disk = this;
    request.submitted = context_.now();
    outstanding_.push_back(request);
    if (owner_.options.disk_timeout_ds != 0 && !deadline_.armed()) {
        watch_deadline();
    }
    if (abandoned_) {
        // A chain of requests goes on; the device is not ours any more.
        context_.defer([&request] { finish(request, EIO); });
        return;
    }
    LOCKSTEP_CHECK(request.finished != nullptr);
    if (!context_.rollback.holds(request)) {
        context_.world.submit(request);
    }
}

void local_disk::finish(disk_request& request, int error) {
    LOCKSTEP_CHECK(request.disk != nullptr);
    request.disk->ended(request);
    request.finished(request, error);
}

void local_disk::ended(disk_request& request) {
    outstanding_.remove(request);
    if (!was_written && request.device == backing::data &&
        request.op != disk_request::operation::read &&
        request.op != disk_request::operation::flush) {
        was_written = true;
        checkpoints_.schedule();
    }
}

volume_number local_disk::number() const {
    return owner_.number;
}

// Armed for the oldest request, and looked at again when that time has come: requests come and go
// without touching the timer.
void local_disk::watch_deadline() {
    const disk_request* oldest = outstanding_.front();
    if (owner_.options.disk_timeout_ds == 0 || oldest == nullptr || abandoned_) {
        deadline_.cancel();
    } else {
        deadline_.arm(oldest->submitted + deciseconds(owner_.options.disk_timeout_ds));
    }
}

void local_disk::check_deadline() {
    watch_deadline();
    if (deadline_.armed() && deadline_.at() <= context_.now()) {
        deadline_.cancel();
        disks_.timed_out(owner_);
    }
}

void local_disk::abandon() {
    abandoned_ = true;
    deadline_.cancel();
    std::vector<on_stored> waiting = std::exchange(super_waiting_, {});
    std::ranges::move(std::exchange(super_served_, {}), std::back_inserter(waiting));
    for (auto& each : bitmap_jobs_) {
        waiting.push_back(std::move(each.done));
    }
    bitmap_jobs_.clear();
    if (last_done_) {
        waiting.push_back(std::exchange(last_done_, nullptr));
    }
    for (auto& each : waiting) {
        each(false);
    }
}

void local_disk::flush_last(on_stored done) {
    last_done_ = std::move(done);
    flush_data(last_flush_, [](disk_request& request, int error) {
        auto& self = *static_cast<local_disk*>(request.owner);
        if (auto ended = std::exchange(self.last_done_, nullptr)) {
            ended(error == 0);
        }
    });
}

std::uint64_t local_disk::request_flush() {
    return flushes_wanted_ = flushes_begun_ + 1;
}

void local_disk::requested_flush_ended(int error) {
    if (error == 0) {
        flushes_done_ = flushes_begun_;
        if (flush_ahead_ && has_flushed(flush_ahead_->ticket)) {
            log->flushed(std::exchange(flush_ahead_, std::nullopt)->mark);
        }
    } else if (!abandoned_) {
        disks_.io_error(owner_, disk_management::failed_operation::flush, 0, error);
    }
}

void local_disk::settle() {
    if (flushes_wanted_ > flushes_begun_ && !requested_flush_.under_way()) {
        ++flushes_begun_;
        flush_data(requested_flush_, call<&local_disk::requested_flush_ended>);
    }
    if (block_is_wanted_) {
        write_wanted_checkpoint_block();
    }
}

void local_disk::wipe_block(std::uint64_t offset, on_stored done) {
    std::memset(log_buffer_, 0, format::block_bytes);
    write_log_buffer(offset, std::move(done));
}

void local_disk::write_log_buffer(std::uint64_t offset, on_stored done) {
    wipe_done_ = std::move(done);
    write_metadata(wipe_request_, offset, {log_buffer_, format::block_bytes},
                   [](disk_request& request, int error) {
                       auto& self = *static_cast<local_disk*>(request.owner);
                       if (error != 0) {
                           self.metadata_failed("the metadata could not be moved", error);
                       }
                       self.wipe_done_(error == 0);
                   });
}

void local_disk::write_metadata(disk_request& request, std::uint64_t offset, byte_span bytes,
                                on_done finished) {
    request = {};
    request.op = disk_request::operation::write;
    request.device = backing::metadata;
    request.fua = owner_.options.md_flushes;
    request.offset = offset;
    request.size = static_cast<std::uint32_t>(bytes.size());
    request.memory = bytes.data();
    request.owner = this;
    request.finished = finished;
    submit(request);
}

void local_disk::flush_data(disk_request& request, void (*finished)(disk_request&, int)) {
    request = {};
    request.op = disk_request::operation::flush;
    request.owner = this;
    request.finished = finished;
    submit(request);
}

bool local_disk::quiet() const {
    const bool log_idle = log == nullptr || (!log_is_held() && !log->transaction_needed() &&
                                             !log->transaction_under_way());
    return outstanding_.empty() && log_idle && log_phase_ == log_phase::idle &&
           !superblock_dirty() && !storing_bitmap();
}

void local_disk::metadata_failed(const char* what, int error) {
    if (!abandoned_) {
        disks_.metadata_error(owner_, what, error);
    }
}

// --- superblock ---

void local_disk::loaded(const format::pair_superblock& found) {
    on_disk_ = found;
    kept_.front().index = found.bitmap_index();
    super = found.found();
    stored_flags_ = super.flags;
    stored_uuid_ = super.uuids.current;
    if (found.bitmaps() > 1) {
        allocate_buffers();
    }
}

void local_disk::encode_superblock(const format::superblock& value) {
    on_disk_.encode(value, owner_.options.fencing != options::fencing::dont_care,
                    {super_buffer_, format::block_bytes});
}

void local_disk::mark_superblock() {
    super_dirty_ = true;
    if (!super_writing_ && !abandoned_ && !super_held_) {
        // Written at the end of this event, so that several changes share one write.
        context_.defer([this, disk = &owner_] {
            if (disk->disk.get() == this && super_dirty_ && !super_writing_ && !super_held_) {
                write_superblock();
            }
        });
    }
}

void local_disk::store_superblock(on_stored done) {
    if (abandoned_) {
        done(false);
        return;
    }
    if (!super_dirty_ && !super_writing_) {
        done(true);
        return;
    }
    if (!super_dirty_) {
        // The write under way has all of it.
        super_served_.push_back(std::move(done));
        return;
    }
    super_waiting_.push_back(std::move(done));
    if (!super_writing_ && !super_held_) {
        write_superblock();
    }
}

void local_disk::hold_superblock(bool held) {
    super_held_ = held;
    if (!held && super_dirty_ && !super_writing_ && !abandoned_) {
        write_superblock();
    }
}

void local_disk::write_ahead(const format::superblock& value, on_stored done) {
    LOCKSTEP_CHECK(!super_writing_);
    super_writing_ = true;
    writing_flags_ = value.flags;
    writing_uuid_ = value.uuids.current;
    bitmap_held_ = true;
    super_served_.push_back([this, done = std::move(done)](bool stored) {
        done(stored);
        bitmap_held_ = false;
        if (!abandoned_) {
            write_pages();
        }
    });
    encode_superblock(value);
    flush_before_superblock();
}

void local_disk::write_superblock() {
    super_writing_ = true;
    demoted_meanwhile_ = false;
    const bool log_ends = (stored_flags_ & format::md_flag::primary_ind) != 0 &&
                          !super.has(format::md_flag::primary_ind);
    if (!log_ends || bits.dirty_pages() + bits.writing_pages() == 0) {
        write_superblock_now();
        return;
    }
    store_bitmap([this](bool stored) {
        if (abandoned_) {
            return;
        }
        if (!stored) {
            marker("bitmap-not-stored-at-demotion");
            // Only the activity log still tells what may differ, and it is read after a Primary.
            super.flags |= format::md_flag::primary_ind;
        }
        write_superblock_now();
    });
}

void local_disk::store_after_peer_writes() {
    ++peer_waits_;
    peer_writes::when_written(owner_, [this, alive = std::weak_ptr(alive_)] {
        if (!alive.expired() && --peer_waits_ == 0 && std::exchange(super_due_, false) &&
            !abandoned_) {
            write_superblock_now();
        }
    });
}

void local_disk::resume_superblock() {
    if (!abandoned_ && std::exchange(super_due_, false)) {
        write_superblock_now();
    }
}

void local_disk::write_superblock_now() {
    if (context_.rollback.holds_superblock(owner_) || peer_waits_ > 0 || storing_checkpoints()) {
        super_due_ = true;
        return;
    }
    if (demoted_meanwhile_) {
        write_superblock(); // what was marked until then is stored first
        return;
    }
    for (peer_volume* each : owner_.at) {
        each->remote_log.check();
    }
    super_dirty_ = false;
    writing_flags_ = super.flags;
    writing_uuid_ = super.uuids.current;
    std::ranges::move(std::exchange(super_waiting_, {}), std::back_inserter(super_served_));
    on_disk_.update_bitmap_times(super, context_.world.unix_time(), checkpoint_block);
    stage_checkpoints(checkpoint_block);
    // As it is now: what it says of the data holds for what the flush covers.
    encode_superblock(super);
    flush_before_superblock();
}

void local_disk::flush_before_superblock() {
    if (!owner_.options.md_flushes) {
        superblock_flushed(0);
        return;
    }
    flush_data(super_request_, call<&local_disk::superblock_flushed>);
}

void local_disk::superblock_flushed(int error) {
    if (error != 0) {
        superblock_written(error);
        return;
    }
    if (!properties.internal_metadata && owner_.options.md_flushes &&
        !std::exchange(metadata_flushed_, true)) {
        super_request_.device = backing::metadata; // the same flush once more
        submit(super_request_);
        return;
    }
    // First, because the superblock clears the padding that may hold their only copy. Not for
    // write_ahead(): the new place of the log may still be in use.
    // A move that a detach has cut off may be writing that block already.
    const bool is_under_way =
        log_request_.under_way() && log_request_.offset == checkpoint_block_offset();
    marker("checkpoint-block-in-failed-move", checkpoints_due_ && is_under_way);
    if (checkpoints_due_ && !bitmap_held_ && !is_under_way) {
        write_checkpoint_block(super_request_, [](disk_request& done, int result) {
            auto& self = *static_cast<local_disk*>(done.owner);
            self.checkpoints_due_ = result != 0;
            if (result == 0) {
                self.stored_remote_log_peers_ = self.staged_checkpoints_.remote_log_peers;
            }
            self.superblock_flushed(result);
        });
        return;
    }
    write_superblock_before(on_disk_.is_v09() ? format::block_bytes
                                              : properties.logical_block_bytes);
}

void local_disk::write_superblock_before(std::uint32_t end) {
    const std::uint32_t byte = on_disk_.part_before(end, properties.logical_block_bytes);
    const auto written = [](disk_request& done, int result) {
        auto& self = *static_cast<local_disk*>(done.owner);
        if (result == 0 && done.memory != self.super_buffer_) {
            self.write_superblock_before(
                static_cast<std::uint32_t>(done.memory - self.super_buffer_));
        } else {
            self.superblock_written(result);
        }
    };
    write_metadata(super_request_, layout.superblock_offset + byte,
                   {super_buffer_ + byte, end - byte}, written);
}

void local_disk::superblock_written(int error) {
    super_writing_ = false;
    if (error == 0) {
        stored_flags_ = writing_flags_;
        stored_uuid_ = writing_uuid_;
        owner_.retry_data |= says_primary() && !abandoned_;
    }
    auto served = std::move(super_served_);
    super_served_.clear();
    if (error != 0) {
        metadata_failed("the superblock could not be written", error);
    }
    for (auto& done : served) {
        done(error == 0);
    }
    if (!abandoned_ && log != nullptr) {
        peer_writes::log_committed(owner_);
    }
    if (super_dirty_ && !super_writing_ && !abandoned_ && !super_held_) {
        write_superblock();
    }
}

// --- bitmap ---

void local_disk::submit_page(disk_request& request, std::uint64_t page, std::byte* copy,
                             on_done finished) {
    const std::uint64_t first = page / layout.blocks_per_bit * stored_page_bytes();
    const std::uint64_t end = stored_bitmap_bytes();
    ++bitmap_writes;
    write_metadata(request, layout.bitmap_offset + first,
                   {copy, std::min<std::uint64_t>(stored_page_bytes(), end - first)}, finished);
}

void local_disk::store_bitmap(on_stored done) {
    if (abandoned_) {
        done(false);
        return;
    }
    bitmap_jobs_.push_back({std::move(done), 0, false});
    if (bitmap_jobs_.size() == 1 && pages_writing_ == 0) {
        write_pages();
    }
}

bool local_disk::cleared_since_flush(std::uint64_t page) const {
    for (auto [each, end] = pages_stored_with(page); each < end; ++each) {
        if (bits.page_cleared_at(each) > flushed_clears_) {
            return owner_.options.md_flushes;
        }
    }
    return false;
}

void local_disk::data_flushed(std::uint64_t clears) {
    flushed_clears_ = std::max(flushed_clears_, clears);
}

// Up to page_slots pages at a time: copied, then the data flushed if the copies have bits that were
// cleared since the last flush, then written.
void local_disk::write_pages() {
    // A page that the log is writing is neither dirty nor stored: no job may end beside that.
    while (!bitmap_jobs_.empty() && pages_writing_ == 0 && !bitmap_held_ && !log_page_busy_) {
        bitmap_job& job = bitmap_jobs_.front();
        bool flush_first = false;
        for (page_slot& slot : slots_) {
            const std::uint64_t page =
                job.failed ? bitmap::none : bits.next_dirty_page(job.next_page);
            if (page == bitmap::none) {
                break;
            }
            job.next_page = page + 1;
            slot.copy = page_buffers_ +
                        static_cast<std::size_t>(&slot - slots_.data()) * stored_page_bytes();
            flush_first |= cleared_since_flush(page);
            begin_page_write(page, slot.copy);
            slot.busy = true;
            slot.page = page;
            ++pages_writing_;
        }
        if (pages_writing_ == 0) {
            finish_bitmap_job();
        } else if (flush_first) {
            bitmap_flush_clears_ = bits.clears();
            flush_data(bitmap_flush_, call<&local_disk::pages_flushed>);
        } else {
            submit_pages();
        }
    }
}

void local_disk::pages_flushed(int error) {
    if (error == 0) {
        data_flushed(bitmap_flush_clears_);
        submit_pages();
        return;
    }
    for (page_slot& slot : slots_) {
        if (slot.busy) {
            slot.busy = false;
            --pages_writing_;
            end_page_write(slot.page, false);
        }
    }
    if (!bitmap_jobs_.empty()) {
        bitmap_jobs_.front().failed = true;
    }
    metadata_failed("the data device could not be flushed", error);
    go_on_after_pages();
}

void local_disk::submit_pages() {
    for (page_slot& slot : slots_) {
        if (slot.busy) {
            submit_page(slot.request, slot.page, slot.copy, [](disk_request& done, int error) {
                static_cast<local_disk*>(done.owner)->page_written(done, error);
            });
        }
    }
}

void local_disk::page_written(const disk_request& request, int error) {
    page_slot& slot = *std::ranges::find(slots_, request.memory, &page_slot::copy);
    slot.busy = false;
    --pages_writing_;
    end_page_write(slot.page, error == 0);
    if (error != 0) {
        if (!bitmap_jobs_.empty()) {
            bitmap_jobs_.front().failed = true;
        }
        metadata_failed("the bitmap could not be written", error);
    }
    go_on_after_pages();
}

void local_disk::go_on_after_pages() {
    if (log_phase_ == log_phase::pages && !log_page_busy_) {
        write_evicted_pages();
    }
    write_pages();
}

void local_disk::finish_bitmap_job() {
    bitmap_job job = std::move(bitmap_jobs_.front());
    bitmap_jobs_.erase(bitmap_jobs_.begin());
    job.done(!job.failed);
}

} // namespace lockstep::replica

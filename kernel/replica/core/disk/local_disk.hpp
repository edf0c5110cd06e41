// The attached disk of a volume: its metadata in memory, and how changes of it reach the disk in
// the right order. Lives from attach to detach, and longer if a request never comes back.
//
// What must be durable before what:
//   - what the attach has read of the metadata, perhaps from a cache, before the disk is used;
//   - an extent is in the activity log, or its region has a write-intent mark, before a write in
//     it is issued or sent;
//   - before the log forgets an extent: the data device is flushed after its last write, and the
//     bitmap pages of that extent are stored;
//   - before cleared bits are stored: the data device is flushed, and what is stored is how the
//     bits were when that flush began;
//   - before the superblock stops saying Primary (from when on nobody asks the log): the bitmap;
//   - a generation identifier is stored before anything depends on it (the caller waits);
//   - before that the peer's writes that it stands for, acknowledged or not, are durable.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kernel/format/geometry.hpp"
#include "kernel/format/pair_superblock.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/disk/activity_log.hpp"
#include "kernel/replica/core/disk/attach_job.hpp"
#include "kernel/replica/core/disk/bitmap.hpp"
#include "kernel/replica/core/disk/sequential_writers.hpp"
#include "kernel/replica/core/disk/write_intent.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/generation.hpp"

namespace lockstep::replica {

// Called when something is on stable storage (or could not be stored).
using on_stored = std::function<void(bool stored)>;

class local_disk {
public:
    local_disk(resource_context& context, volume& owner, const disk_properties& properties,
               write_path& writes, disk_management& disks, replica::checkpoints& tracker);
    local_disk(const local_disk&) = delete;
    local_disk& operator=(const local_disk&) = delete;

    // --- metadata in memory ---
    disk_properties properties;
    format::superblock super;
    format::checkpoint_block checkpoint_block; // stored before each superblock, if it has changed
    format::geometry layout;
    bitmap bits; // of the first peer; it also knows which pages of the others are dirty
    std::unique_ptr<activity_log> log;

    // What is discarded reads as zeros afterwards, as far as is known, and takes no room. Depends
    // on discard-zeroes-if-aligned, which may change at any time.
    bool frees_space() const;

    state::generation generation() const;
    // Changes memory and marks the superblock; store_superblock() tells when it is durable.
    void set_generation(const state::generation& value);
    void set_flags(std::uint32_t flags);
    std::span<const std::uint64_t> past_generations() const {
        return on_disk_.is_v09() ? on_disk_.past() : super.uuids.history;
    }
    // See superblock::unbroken_sync: of the bitmap identifier as it is now.
    bool sync_is_unbroken() const;
    void set_sync_unbroken(bool value);

    // --- superblock ---
    void mark_superblock();
    // What is on disk: said once, when it has been read.
    void loaded(const format::pair_superblock& found);
    // Both are 4096 bytes as they were read.
    void checkpoints_loaded(const_byte_span superblock, const_byte_span last_log_block);
    format::pair_superblock& stored_form() { return on_disk_; }
    // Writes it if anything changed since the last write began; `done` when it is durable.
    void store_superblock(on_stored done = [](bool) {});
    bool superblock_dirty() const { return super_dirty_ || super_writing_; }
    // While the disk is being attached, and while the metadata moves, the superblock is not
    // written: it would describe what is not there yet. What was asked for meanwhile is written
    // when it is let go.
    void hold_superblock(bool held);
    // Writes this one in its place, held or not; none is being written. The bitmap waits for it:
    // its new place may be where the superblock that counts until then has its activity log.
    void write_ahead(const format::superblock& value, on_stored done);

    // What it says stands for what the peer has sent till now, too: it is not written before the
    // disk has that.
    void store_after_peer_writes();

    // Whether the superblock on disk says Primary, and the one that is being written there: only
    // then a restart goes by the activity log.
    bool says_primary() const {
        const std::uint32_t both = super_writing_ ? stored_flags_ & writing_flags_ : stored_flags_;
        return (both & format::md_flag::primary_ind) != 0;
    }

    // Likewise.
    bool says_consistent() const {
        const std::uint32_t both = super_writing_ ? stored_flags_ & writing_flags_ : stored_flags_;
        return (both & format::md_flag::consistent) != 0;
    }
    std::uint64_t stored_uuid() const { return stored_uuid_; }
    // The rollback point no longer holds the superblock back.
    void resume_superblock();

    // --- checkpoints (../checkpoints.hpp) ---

    // The peer must have a bitmap.
    std::uint32_t checkpoint_index(peer_id id) const {
        return kept_[static_cast<std::size_t>(id)].index;
    }
    bool storing_checkpoints() const { return checkpoint_request_.under_way(); }
    std::uint64_t checkpoint_block_offset() const;
    // Writes one block without a flush; the superblock must be clean. `checkpoint_block` gets the
    // new counters only when they are durable.
    void store_checkpoints(const format::checkpoint_table& next);
    // Stores `checkpoint_block` soon, even while the superblock waits. An error detaches the disk.
    void store_checkpoint_block();
    bool checkpoint_block_is_stored() const {
        return !block_is_wanted_ && !checkpoints_due_ && !storing_checkpoints();
    }
    // A write of the block has failed, and no other one is under way or asked for.
    bool checkpoint_block_is_overdue() const {
        return checkpoints_due_ && !block_is_wanted_ && !storing_checkpoints() &&
               (!super_writing_ || super_due_);
    }
    // Writes the block to its place in a new layout, before a superblock refers to that layout.
    void copy_checkpoint_block(on_stored done);
    // The peers that the block on disk may name.
    std::uint32_t stored_remote_log_peers() const { return stored_remote_log_peers_; }
    bool was_written = false; // the data, since checkpoints last looked

    // --- bitmap ---
    // A stored page has 4 KiB of each node's bitmap (peer_bitmaps.hpp). It stands for one page in
    // memory, or for layout.blocks_per_bit of them, which are then always written together.
    std::size_t stored_page_bytes() const { return bitmap::page_size * on_disk_.bitmaps(); }
    std::uint64_t stored_bitmap_bytes() const;
    // Takes a stored page as it was read, and spoils it.
    void load_stored_page(std::uint64_t index, std::byte* stored);
    // Of a peer for which none is kept: one without any bits.
    bitmap& bits_for(peer_id id) {
        return keeps_bitmap(id) ? *kept_[static_cast<std::size_t>(id)].bits : no_bits_;
    }
    bool keeps_bitmap(peer_id id) const {
        const auto place = static_cast<std::size_t>(id);
        return place < kept_.size() && kept_[place].bits != nullptr;
    }
    // Full, as those on disk are that nobody keeps.
    result<> keep_bitmap(peer_id id, std::uint32_t index);
    void drop_bitmap(peer_id id);
    // The pages are to be marked dirty after that.
    [[nodiscard]] bool resize_bitmaps(std::uint64_t sectors, bitmap::fill new_bits);
    void mark_for_all(std::uint64_t sector, std::uint64_t sectors);
    // What is marked for this peer is marked for all.
    void share_marks(peer_id of);
    // Stores every page that is dirty now.
    void store_bitmap(on_stored done = [](bool) {});
    bool storing_bitmap() const { return pages_writing_ > 0 || !bitmap_jobs_.empty(); }

    // --- activity log ---
    struct log_entry : activity_log::begun {
        bool by_intent = false; // see write_intent.hpp
    };
    // As activity_log::begin() and end().
    log_entry enter_log(std::uint32_t first, std::uint32_t last);
    bool leave_log(std::uint32_t first, std::uint32_t last, bool by_intent);
    // A write has entered the log. If it continues a sequence, the next extents enter too.
    void log_ahead_of(std::uint64_t sector, std::uint64_t sectors);
    // A write to that extent is expected, and will not have to wait if it comes late enough.
    void expect_write(std::uint32_t extent);
    bool log_is_held() const {
        return log != nullptr && (log->used() > 0 || intent_.references() > 0);
    }
    // The next store of the bitmap removes all write-intent marks.
    void clear_intent();
    // Removes the marks that no write holds, and uses none before `until`. True: none is on disk.
    bool drain_intent(instant until);
    // Called when a generation begins. After a crash, old log entries and write-intent marks would
    // count as changes of that generation, and cause a false split brain with an absent peer.
    void empty_log_if_unchanged();
    // Writes transactions while any is needed; tells the owner after each commit.
    void pump_log();
    // Writes an empty ring, before first use of a new layout. Its blocks have no numbers: left by
    // an attach that was cut off, such would pass for newer than the next one's transactions.
    void initialise_log(on_stored done);

    // --- requests ---
    // Everything that goes to this disk passes here, so that it is known what is outstanding.
    void submit(disk_request& request);
    // The host reports the end of a request of this disk.
    static void finish(disk_request& request, int error);
    std::size_t outstanding() const { return outstanding_.size(); }
    volume_number number() const;
    // disk-timeout was set, or is another one now.
    void watch_deadline();
    // Nothing is under way or due, and nobody holds the activity log.
    bool quiet() const;
    // The device is given up: whoever waits for a store hears that there is none, nothing more is
    // submitted, and what is still outstanding is only counted.
    void abandon();
    // Makes durable what was written; `done` hears whether that worked.
    void flush_last(on_stored done);
    // Flushes the data device at the end of this event, or after the flush that is under way.
    // Returns a ticket, which is never 0. An error is handled as one of an application's flush.
    std::uint64_t request_flush();
    bool has_flushed(std::uint64_t ticket) const { return flushes_done_ >= ticket; }
    // Starts what those two have asked for. It is called at the end of each event.
    void settle();
    // Overwrites a block of the metadata device; nobody else does meanwhile.
    void wipe_block(std::uint64_t offset, on_stored done);
    // An attach that was given up: its buffer may still be written to.
    void keep(std::unique_ptr<attach_job> job) { given_up_ = std::move(job); }

    std::uint64_t log_writes = 0;
    std::uint64_t bitmap_writes = 0;

private:
    void ended(disk_request& request);

    static constexpr std::size_t page_slots = 16;

    struct page_slot {
        disk_request request;
        std::byte* copy = nullptr;
        std::uint64_t page = 0;
        bool busy = false;
    };
    struct kept_bitmap {
        bitmap* bits = nullptr;
        std::unique_ptr<bitmap> owned;
        std::uint32_t index = 0; // on disk
    };
    struct bitmap_job {
        on_stored done;
        std::uint64_t next_page = 0;
        bool failed = false;
    };

    void allocate_buffers();
    void encode_superblock(const format::superblock& value);
    void write_superblock();
    void write_superblock_now();
    void flush_before_superblock();
    void superblock_flushed(int error);
    void write_superblock_before(std::uint32_t end);
    void superblock_written(int error);
    format::checkpoint_block with_uuids(format::checkpoint_block value) const;
    void write_log_buffer(std::uint64_t offset, on_stored done);
    void stage_checkpoints(format::checkpoint_block value);
    void write_checkpoint_block(disk_request& request, void (*finished)(disk_request&, int));
    void write_wanted_checkpoint_block();
    void checkpoints_written(int error);
    void requested_flush_ended(int error);
    bool cleared_since_flush(std::uint64_t page) const;
    void data_flushed(std::uint64_t clears);
    std::uint64_t bits_from(std::uint64_t page) const;
    // The first page in memory that is stored together with this one, and the one after the last.
    std::pair<std::uint64_t, std::uint64_t> pages_stored_with(std::uint64_t page) const;
    // These two have a bit for each block, of all bitmaps.
    void load_page(std::uint64_t page, std::byte* stored);
    void copy_page_for_write(std::uint64_t page, std::byte* into);
    // Copies the stored page that contains this one.
    void begin_page_write(std::uint64_t page, std::byte* into);
    void end_page_write(std::uint64_t page, bool stored);
    void submit_page(disk_request& request, std::uint64_t page, std::byte* copy,
                     void (*finished)(disk_request&, int));
    void write_pages();
    void submit_pages();
    void pages_flushed(int error);
    void page_written(const disk_request& request, int error);
    void go_on_after_pages();
    void finish_bitmap_job();
    bool may_mark_intent() const;
    void store_intent();
    // True: some marks remain.
    bool expire_intent(write_intent::expiry which);
    void flush_ahead_of_log();
    void log_data_flushed(int error);
    void write_evicted_pages();
    void write_log_page();
    void log_page_flushed(int error);
    void log_page_written(int error);
    void write_log_block();
    void log_block_written(int error);
    void write_next_empty_block();
    void metadata_failed(const char* what, int error);
    void check_deadline();
    using on_done = void (*)(disk_request&, int error);
    template <void (local_disk::*Method)(int error)>
    static void call(disk_request& request, int error) {
        (static_cast<local_disk*>(request.owner)->*Method)(error);
    }
    void flush_data(disk_request& request, on_done finished);
    void write_metadata(disk_request& request, std::uint64_t offset, byte_span bytes,
                        on_done finished);

    resource_context& context_;
    write_path& write_path_;
    disk_management& disks_;
    replica::checkpoints& checkpoints_;
    volume& owner_;
    bool abandoned_ = false;
    std::unique_ptr<attach_job> given_up_;
    intrusive_list<disk_request, on_disk> outstanding_;
    timer deadline_;
    write_intent intent_;
    timer intent_period_;
    instant no_intent_until_ = 0;
    bool stores_intent_ = false;
    bool intent_is_due_ = false; // since that store began

    io_memory memory_{nullptr, nullptr}; // all I/O buffers of this class
    std::byte* super_buffer_ = nullptr;
    std::byte* checkpoint_buffer_ = nullptr;
    std::byte* log_buffer_ = nullptr;
    std::byte* page_buffers_ = nullptr;
    std::byte* log_page_buffer_ = nullptr;

    format::pair_superblock on_disk_;
    std::vector<kept_bitmap> kept_; // by peer
    bitmap no_bits_;
    bool super_dirty_ = false;
    bool super_writing_ = false;
    bool demoted_meanwhile_ = false; // since write_superblock() has looked at the bitmap
    bool super_due_ = false;         // waits for the peer's writes
    std::uint32_t peer_waits_ = 0;   // how many generations do
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
    bool bitmap_held_ = false;      // see write_ahead()
    bool super_held_ = true;        // nothing is stored before it is known what stands there
    bool metadata_flushed_ = false; // their own device, once
    std::uint32_t stored_flags_ = 0;
    std::uint32_t writing_flags_ = 0;
    disk_request super_request_;
    disk_request checkpoint_request_;
    // What checkpoint_buffer_ holds, and the disk too unless a write of it is due or under way.
    format::checkpoint_block staged_checkpoints_;
    bool checkpoints_due_ = false;
    bool block_is_wanted_ = false; // by store_checkpoint_block()
    std::uint32_t stored_remote_log_peers_ = 0;
    std::uint64_t stored_uuid_ = 0; // the current UUID of the superblock on disk
    std::uint64_t writing_uuid_ = 0;
    std::vector<on_stored> super_waiting_; // for a write that has yet to begin
    std::vector<on_stored> super_served_;  // by the write under way

    std::array<page_slot, page_slots> slots_;
    std::size_t pages_writing_ = 0;
    disk_request bitmap_flush_;
    std::vector<bitmap_job> bitmap_jobs_;
    // bitmap::clears() when the last good flush of the data device was submitted, and the two that
    // may be under way.
    std::uint64_t flushed_clears_ = 0;
    std::uint64_t bitmap_flush_clears_ = 0;
    std::uint64_t log_flush_clears_ = 0;
    disk_request requested_flush_;
    std::uint64_t flushes_wanted_ = 0;
    std::uint64_t flushes_begun_ = 0;
    std::uint64_t flushes_done_ = 0;
    disk_request last_flush_;
    on_stored last_done_;
    disk_request wipe_request_;
    on_stored wipe_done_;

    enum class log_phase : std::uint8_t { idle, flushing, pages, block };
    log_phase log_phase_ = log_phase::idle;
    activity_log::transaction transaction_;
    std::uint64_t log_flush_mark_ = 0; // activity_log::idle_mark() before its flush
    // The same for the flush that no write waits for. It counts only for the log that has asked.
    struct flush_ahead {
        std::uint64_t ticket = 0;
        std::uint64_t mark = 0;
    };
    std::optional<flush_ahead> flush_ahead_;
    sequential_writers writers_;
    std::size_t evicted_at_ = 0;
    std::uint64_t log_page_ = 0;
    bool log_page_busy_ = false;
    disk_request log_request_;
    std::uint32_t empty_blocks_left_ = 0;
    on_stored empty_done_;
};

} // namespace lockstep::replica

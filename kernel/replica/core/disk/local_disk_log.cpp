// How transactions of the activity log reach the disk, and what is made durable before each.
#include <utility>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/disk/local_disk.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

void local_disk::pump_log() {
    if (abandoned_ || log == nullptr || log_phase_ != log_phase::idle || empty_blocks_left_ > 0 ||
        !log->transaction_needed()) {
        return;
    }
    transaction_ = log->prepare_transaction({log_buffer_, format::block_bytes});
    evicted_at_ = 0;
    if (!transaction_.needs_flush) {
        flush_ahead_of_log();
    }
    if (transaction_.evicted.empty()) {
        write_log_block();
        return;
    }
    for (const std::uint64_t extent : transaction_.evicted) {
        context_.plane->disks.log_forgets(owner_, extent * format::al_extent_sectors,
                                          format::al_extent_sectors);
    }
    if (!transaction_.needs_flush) {
        log_phase_ = log_phase::pages;
        write_evicted_pages();
        return;
    }
    log_phase_ = log_phase::flushing;
    log_flush_mark_ = log->idle_mark();
    log_flush_clears_ = bits.clears();
    flush_data(log_request_, call<&local_disk::log_data_flushed>);
}

// Only a miss asks for this flush, so a working set that fits into the log causes none.
void local_disk::flush_ahead_of_log() {
    if (!flush_ahead_ && log->wants_flush()) {
        flush_ahead_ = {request_flush(), log->idle_mark()};
    }
}

void local_disk::log_data_flushed(int error) {
    if (error != 0) {
        log_phase_ = log_phase::idle;
        metadata_failed("the data device could not be flushed", error);
        return;
    }
    data_flushed(log_flush_clears_);
    log->flushed(log_flush_mark_);
    flush_ahead_.reset(); // it may have failed
    log_phase_ = log_phase::pages;
    write_evicted_pages();
}

void local_disk::write_evicted_pages() {
    for (; evicted_at_ < transaction_.evicted.size(); ++evicted_at_) {
        const std::uint64_t sector =
            std::uint64_t{transaction_.evicted[evicted_at_]} * format::al_extent_sectors;
        const std::uint64_t page = bitmap::page_of_sector(sector);
        if (page >= bits.pages() || bits.page_stored(page)) {
            continue;
        }
        if (bits.page_writing(page)) {
            return; // page_written() comes back here
        }
        log_page_ = page;
        log_page_busy_ = true;
        const bool flush_first = cleared_since_flush(page);
        begin_page_write(page, log_page_buffer_);
        if (!flush_first) {
            write_log_page();
            return;
        }
        log_flush_clears_ = bits.clears();
        flush_data(log_request_, call<&local_disk::log_page_flushed>);
        return;
    }
    write_log_block();
}

void local_disk::log_page_flushed(int error) {
    if (error != 0) {
        log_page_written(error);
        return;
    }
    data_flushed(log_flush_clears_);
    write_log_page();
}

void local_disk::write_log_page() {
    submit_page(log_request_, log_page_, log_page_buffer_, call<&local_disk::log_page_written>);
}

void local_disk::log_page_written(int error) {
    log_page_busy_ = false;
    end_page_write(log_page_, error == 0);
    if (error != 0) {
        log_phase_ = log_phase::idle;
        metadata_failed("the bitmap could not be written", error);
        write_pages();
        return;
    }
    write_evicted_pages();
    write_pages();
}

void local_disk::write_log_block() {
    log_phase_ = log_phase::block;
    ++log_writes;
    write_metadata(log_request_,
                   layout.activity_log_offset +
                       std::uint64_t{transaction_.ring_block} * format::block_bytes,
                   {log_buffer_, format::block_bytes}, call<&local_disk::log_block_written>);
}

void local_disk::log_block_written(int error) {
    log_phase_ = log_phase::idle;
    if (error != 0) {
        metadata_failed("the activity log could not be written", error);
        if (empty_blocks_left_ > 0) {
            empty_blocks_left_ = 0;
            empty_done_(false);
        }
        return;
    }
    if (empty_blocks_left_ > 0) {
        --empty_blocks_left_;
        write_next_empty_block();
        return;
    }
    const bool made_room = log->commit_transaction();
    if (!abandoned_) {
        owner_.retry_slots |= made_room;
        write_path_.log_committed(owner_);
    }
    pump_log();
}

void local_disk::initialise_log(on_stored done) {
    LOCKSTEP_CHECK(log_phase_ == log_phase::idle);
    flush_ahead_.reset();
    empty_blocks_left_ = static_cast<std::uint32_t>(log->ring().total_blocks());
    empty_done_ = std::move(done);
    write_next_empty_block();
}

void local_disk::write_next_empty_block() {
    if (empty_blocks_left_ == 0) {
        auto done = std::move(empty_done_);
        done(true);
        return;
    }
    transaction_ = {};
    transaction_.ring_block = empty_blocks_left_ - 1;
    if (transaction_.ring_block == format::checkpoint_block_index(log->ring())) {
        format::encode(with_uuids(checkpoint_block), {log_buffer_, format::block_bytes});
    } else {
        format::encode_al_initialized({log_buffer_, format::block_bytes});
    }
    write_log_block();
}

} // namespace lockstep::replica

// One volume of the resource: its state, its disk, and what is under way in it. A plain structure;
// the mechanisms (write_path, peer_writes, resync ...) act on it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/io_queue.hpp"
#include "kernel/replica/containers/interval_set.hpp"
#include "kernel/replica/core/application/commit_predictor.hpp"
#include "kernel/replica/core/application/write_back.hpp"
#include "kernel/replica/core/device_use.hpp"
#include "kernel/replica/core/disk/attach_job.hpp"
#include "kernel/replica/core/disk/local_disk.hpp"
#include "kernel/replica/core/disk/metadata_move.hpp"
#include "kernel/replica/core/peer/peer_volume.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

struct volume_counters {
    std::uint64_t written_sectors = 0;
    std::uint64_t read_sectors = 0;
    std::uint32_t local_pending = 0; // lo
    std::uint32_t application = 0;   // ap
};

struct volume {
    volume(machinery& all, volume_number which, std::uint32_t device_minor, std::size_t free_slot);

    machinery* owner; // an incomplete type in the data path
    resource_context& context;
    volume_number number;
    std::uint32_t minor;
    const std::size_t slot; // the index of this volume in a state_table
    options::disk_options options;
    // The role and the suspension flags are the same in all volumes.
    state::own_part state;
    std::uint64_t size_sectors = 0;
    bool is_client = false; // has no disk by design
    std::uint32_t logical_block_bytes = 512;

    std::unique_ptr<local_disk> disk; // from Attaching on until Diskless
    std::unique_ptr<attach_job> attaching;
    bool crashed_primary = false;
    bool was_degraded = false;  // a Primary without a peer when it went down; until the next peer
    bool log_suspended = false; // every bit is set: nothing to protect
    bool io_error_seen = false; // Failed because of an I/O error, not by command
    bool detach_forced = false;
    // A Primary is about to detach the disk, so only the peer's copy of a request counts.
    bool prepares_detach = false;
    // A completed write may be on no disk any more. A control plane that can lose writes fails the
    // next flush for that.
    bool has_lost_writes = false;
    bool failing_handler = false; // local-io-error runs
    bool storing_last = false;    // metadata is stored once more before the disk goes
    bool flushed_last = false;    // and what was written is made durable
    std::vector<std::function<void(bool)>> waiting_detached;

    // Whoever waits for the peer's writes up to some arrival; ascending.
    struct wait_for_writes {
        std::uint64_t through;
        std::function<void()> then;
    };
    std::vector<wait_for_writes> waiting_written;

    // The size or the metadata's place is changing: nothing new begins.
    std::unique_ptr<metadata_move_job> move;
    bool removing = false;   // by a command: nothing new begins
    bool resizing = false;   // by a command that has not ended
    bool shown_busy = false; // to the other resources of this node; see resync_order

    // --- under way ---
    intrusive_list<app_request, in_volume> application_requests;
    // So many of them are completed, and kept to be sent again.
    std::uint32_t writes_kept = 0;
    intrusive_list<peer_request, in_volume> peer_requests;
    // io_requests not yet cut into parts, oldest first.
    io_queue queued;
    std::uint32_t io_cut_bytes = 0; // of the first one: already cut
    // Everything that reads or writes for others than the application's reads.
    interval_set in_flight;
    intrusive_list<app_request, in_waiting> waiting_overlap;
    intrusive_list<app_request, in_waiting> waiting_log;  // for a transaction
    intrusive_list<app_request, in_waiting> waiting_slot; // for room in the activity log
    intrusive_list<app_request, in_waiting> waiting_data; // for a good copy, or for write_back
    // These are sent, and count as submitted to the local disk.
    intrusive_list<app_request, in_waiting> waiting_remote_log;
    intrusive_list<peer_request, in_waiting> peer_waiting_overlap;
    intrusive_list<peer_request, in_waiting> peer_waiting_log;
    intrusive_list<peer_request, in_waiting> reads_waiting; // the peer's, without a buffer
    volume_counters counters;
    commit_predictor commits;
    replica::write_back write_back;
    device_use use;

    // Work noted during an event, done at its end: machinery::settle().
    bool check_gate = false;      // completions that were held back may go
    bool retry_overlaps = false;  // a range became free
    bool retry_slots = false;     // the activity log has room
    bool peer_wants_slot = false; // a write of the peer has found it full
    bool retry_data = false;      // there may be a good copy of the data again
    bool retry_pump = false;      // new requests may begin
    bool retry_written = false;   // a request of the peer has ended

    std::vector<std::unique_ptr<peer_volume>> peer_volumes;
    std::vector<peer_volume*> at; // the same, by peer_id

    // Wraps a callback that may outlive the volume. `then` gets it as its first argument, or is not
    // called.
    template <class Then>
    auto while_present(Then then) const;

    bool has_disk(state::disk least = state::disk::inconsistent) const {
        return disk != nullptr && state.disk >= least;
    }
    // Requests that overlap the range may go on.
    void release_range(interval_set::node& range) {
        if (range.linked()) {
            in_flight.erase(range);
            retry_overlaps = true;
        }
    }
    // Is what a Primary's own disk has safe? Not if the peer's is to take its place.
    bool counts_here() const { return has_disk(state::disk::up_to_date) && !prepares_detach; }
};

inline state::volume_state peer_volume::whole_state() const {
    return {own.state, state};
}

// Gives back the extents or the write-intent mark that an app_request or a peer_request holds.
void leave_log(volume& target, auto& write) {
    if (std::exchange(write.extent_held, false) && target.disk != nullptr &&
        target.disk->log != nullptr) {
        target.retry_slots |= target.disk->leave_log(
            activity_log::extent_of_sector(write.sector),
            activity_log::extent_of_sector(write.sector + write.sectors() - 1), write.by_intent);
    }
}

} // namespace lockstep::replica

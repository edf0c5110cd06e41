// The last state of all volumes together that once existed on the Primary. When a node is about to
// leave that state, the host saves each block before it is overwritten, so that `drbdmeta
// roll-back` can restore it. Where that is impossible, the node stores the reason.
//
// The checkpoint blocks of all volumes say at any moment, also after a crash, what a takeover
// finds:
//
//     every volume has a rollback id     their files have all blocks that were overwritten since
//                                        one moment
//     else, a volume has a reason, or    the copy is unusable
//     is Inconsistent
//     else                               the disks are consistent as they are; an id is a leftover
//
// To keep that true, data writes and superblocks wait while ids or reasons are being stored, and a
// new point begins only after the ids of the previous one are removed. A point lasts through
// interrupted resyncs and restarts, until all volumes are in sync and flushed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/copy_state.hpp"

namespace lockstep::replica {

class rollback_point {
public:
    explicit rollback_point(resource_context& context) : context_(context) {}

    // As of the end of the last event.
    state::copy_status status() const { return status_; }

    // The metadata have been read, and no data are written yet.
    void disk_attaches(volume& target, std::uint64_t new_sectors);
    void size_changes(const volume& target, std::uint64_t new_sectors);
    // A write of this peer has arrived.
    void write_arrives(const peer& from);
    // Writes of several epochs are about to go to the disks at once.
    void writes_lose_order();
    // The disks lack a write that they have received, so only a resync makes them consistent.
    void writes_were_lost() { recovery_.reset(); }
    // The host cannot save a block.
    void saving_failed();

    // True: the request is submitted later, or fails if its disk does.
    bool holds(disk_request& request);
    // True: local_disk::resume_superblock() is called later.
    bool holds_superblock(const volume& target);

    // It is called at the end of each round of an event.
    void settle();

private:
    enum class step : std::uint8_t { idle, removing_ids, storing_ids };
    // A volume as it was when the point began.
    struct origin {
        std::uint64_t uuid = 0;
        std::uint64_t sectors = 0;
    };
    struct file {
        std::uint64_t blocks_max = 0;
        std::uint64_t sectors = 0;
    };
    // All volumes were in sync when this request of a peer had arrived.
    struct recovery {
        std::uint64_t arrival = 0;
        std::map<volume_number, std::uint64_t> flushes{}; // their tickets
    };

    bool is_recorded() const;
    void check_disks(bool is_writing);
    void begin();
    void create_files();
    void remove_ids(state::copy_state reason);
    void give_up(state::copy_state reason);
    void finish_step();
    void release();
    void judge_stored_ids();
    bool has_recovered();
    void warn_of_risk() const;
    bool is_at_risk(const peer_volume& source) const;
    state::copy_status judge() const;

    resource_context& context_;
    step step_ = step::idle;
    bool is_holding_ = false;
    bool is_complete_ = false; // every volume has an id, also one that is detached now
    std::map<volume_number, origin> origins_; // of a point that waits for step::removing_ids
    std::map<volume_number, file> files_;     // that the host has open
    std::optional<recovery> recovery_;
    std::vector<disk_request*> held_;
    state::copy_status status_{state::copy_state::no_disk};
};

} // namespace lockstep::replica

// The two kinds of work under way: parts of the application's requests, and what the peer (or the
// resync) asks of our disk. Both come from fixed pools.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "kernel/replica/api/io_request.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"
#include "kernel/replica/containers/interval_set.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payload.hpp"

namespace lockstep::replica {

struct epoch;
struct peer_epoch;

// The list of whoever makes the request wait (overlap, activity log, freeze ...).
struct in_waiting {};
// The epoch it belongs to.
struct in_epoch {};
// In a mesh: the writes that have had no PEER_ACK.
struct in_stream {};
// Under write-back: the writes that are reported and not complete.
struct in_write_back {};
// All requests of a volume that are not finished: for disk failures and for status.
struct in_volume {};

// What became of the local half of a request.
enum class local_part : std::uint8_t { none, pending, done, failed };
// What became of its half on the peer. `sent`: handed to the socket. `acknowledged`: as the
// protocol (A, B, C) wants it.
enum class net_part : std::uint8_t { none, queued, sent, acknowledged, failed };

enum class wanted_ack : std::uint8_t { none, receive, write };

// What becomes of a request at one peer.
struct peer_half : list_hook<in_epoch> {
    app_request* request = nullptr; // while it is in a list
    epoch* of = nullptr;            // of a write
    net_part net = net_part::none;
    wanted_ack ack = wanted_ack::none;
    bool net_done = true;           // covered by a barrier ack, or the peer has no part in it
    bool awaits_barrier = false;    // FUA whose acknowledgement is not enough: see net_done
    bool lacks_it = false;          // its bits were set because the peer does not get it
    bool may_set_in_sync = false;   // sent in a resync: WRITE_ACK may call the block in sync
    bool settles_block = false;     // the peer has it, in a resync, and our disk not yet
    bool is_stable = false;         // STABLE_ACK: a flush would add nothing there
    bool counted_in_flight = false; // see congestion
    instant sent_at = 0;
    std::uint64_t position = 0; // see peer_acks
    // In the peer's remote log: this write, and the one whose receipt it needs. 0: not logged.
    std::uint64_t log_number = 0;
    std::uint64_t awaited_receipt = 0;

    bool under_way() const { return net == net_part::queued || net == net_part::sent; }
    bool is_awaited(io_request::operation op) const {
        const bool is_answered = ack != wanted_ack::none || op == io_request::operation::flush;
        return (awaits_barrier && !net_done) || net == net_part::queued ||
               (net == net_part::sent && is_answered);
    }
};

// One for each peer. They stay where they are when a peer is added.
class peer_halves {
public:
    peer_half& operator[](peer_id id) {
        return id == peer_id{} ? first_ : *others_[static_cast<std::size_t>(id) - 1];
    }
    const peer_half& operator[](peer_id id) const {
        return id == peer_id{} ? first_ : *others_[static_cast<std::size_t>(id) - 1];
    }
    template <class Holds>
    bool any(Holds holds) const {
        return holds(first_) ||
               (!others_.empty() &&
                std::ranges::any_of(others_, [&](const auto& each) { return holds(*each); }));
    }

    void grow_to(std::size_t peers) {
        while (others_.size() + 1 < peers) {
            others_.push_back(std::make_unique<peer_half>());
        }
    }
    void reset() {
        first_ = {};
        for (const auto& each : others_) {
            *each = {};
        }
    }

private:
    peer_half first_;
    std::vector<std::unique_ptr<peer_half>> others_;
};

// See application/write_back.hpp.
struct early_report {
    std::uint64_t number = 0;   // of a write's report; for a flush, the last one before it
    std::uint64_t rewrites = 0; // when a flush began
    bool is_repeated = false;
    interval_set::node range; // of a reported write, until it is complete
};

// One part of an io_request: at most max_io_bytes, and inside one activity log extent.
struct app_request : list_hook<in_waiting>,
                     list_hook<in_stream>,
                     list_hook<in_volume>,
                     list_hook<in_write_back> {
    volume* target = nullptr;
    io_request* parent = nullptr; // until the front end has its answer
    io_request::operation op = io_request::operation::read;
    bool fua = false;
    bool may_unmap = true;
    std::uint64_t sector = 0;
    std::uint32_t size = 0; // bytes
    std::byte* memory = nullptr;
    buffer_ref buffer;
    buffer_ref left_to_disk; // the memory of a read that a disk was given up with

    local_part local = local_part::none;
    peer_halves at;
    bool disk_was_lost = false; // before its bits were set because the peer lacks it
    std::uint8_t failures = 0;  // of our disk, while that has stayed UpToDate
    bool disk_is_gone = false;  // that of which `local` speaks; another may be attached since
    bool postponed = false;     // lost against the other Primary's write: begins again behind it
    bool on_disk_only = false;  // as a postponed one our disk has it, and the peer does not
    bool started = false;       // past all waiting: on its way to disk and peer
    bool on_disk = false;       // our disk has it (and its memory)
    bool completed = false;     // it has its result; only write-back reports a write earlier
    bool kept = false;          // completed, and sent again if the peer is lost before its barrier
    bool extent_held = false;   // a reference in the activity log
    bool by_intent = false;     // or on a write-intent mark
    std::uint64_t ticket = 0;   // of the activity log
    std::uint64_t block_id = 0; // what the peer echoes; 0 while unused
    // In a mesh: where a write ends in the stream; how many were completed before a flush; when a
    // read began.
    std::uint64_t position = 0;
    bool was_refused = false; // by a peer's disk, in this attempt
    bool is_void = false;     // all disks that it went to are lost: it begins again
    early_report early;
    interval_set::node interval;
    disk_request disk;
    write_path* submitter = nullptr; // of the disk request
    instant begun = 0;

    bool is_in_stream() const { return list_hook<in_stream>::linked(); }
    bool is_write() const {
        return op != io_request::operation::read && op != io_request::operation::flush;
    }
    std::uint64_t sectors() const { return size / 512; }
    void reset();
};

inline bool is_written_locally(const app_request& request) {
    return request.is_write() && request.local == local_part::pending;
}

// Each of the two has `sector` and `sectors()`.
bool overlap(const auto& one, const auto& other) {
    return one.sector < other.sector + other.sectors() && other.sector < one.sector + one.sectors();
}

// Work that the peer or a resync started.
struct peer_request : list_hook<in_waiting>, list_hook<in_volume> {
    enum class kind : std::uint8_t {
        write,          // DATA, TRIM, ZEROES
        resync_write,   // we are target: a reply on its way to our disk
        resync_request, // we are target: asked for, no answer yet
        read,           // DATA_REQUEST
        resync_read,    // we are source
        checksum_read,  // we are target: read to make a CSUM_RS_REQUEST
        verify_read,    // VerifyS: read before OV_REQUEST's answer is compared
        verify_reply,   // VerifyT: read to answer OV_REQUEST
        scrub,          // for the peer's scrub; `flags` is the wire::scrub_op of a read
        own_scrub,      // the same for this node's scrub
    };

    // The bits that were set for a write of a Primary without a disk.
    enum class own_mark : std::uint8_t { none, in_memory, storing, stored };

    peer_volume* target = nullptr;
    kind what = kind::write;
    own_mark mark = own_mark::none;
    disk_request::operation op = disk_request::operation::write;
    std::uint64_t sector = 0;
    std::uint32_t size = 0; // bytes
    std::uint64_t block_id = 0;
    std::uint32_t sequence = 0;
    std::uint32_t flags = 0; // wire::data_flag
    bool thin = false;       // RS_THIN_REQ
    bool failed = false;
    bool is_stable = false; // once it is done, a flush adds nothing: see peer_writes::submit()
    // This node has counted the write as received, so it must reach the disk without the link too.
    bool is_counted = false;
    // A resync write with this function calls it instead of sending RS_WRITE_ACK.
    void (*acknowledge)(const peer_request&) = nullptr;
    void (*disk_done)(peer_request&, int error) = nullptr; // set once it was submitted
    bool extent_held = false;
    bool by_intent = false;
    std::uint64_t ticket = 0;
    std::uint64_t arrival = 0; // ascending, over all volumes
    peer_epoch* of = nullptr;  // still this one only while the serial is the same
    std::uint64_t epoch_serial = 0;
    buffer_ref buffer;
    wire::digest digest;
    std::vector<std::byte> block_hashes; // the target's, instead of `digest`
    interval_set::node interval;
    disk_request disk;
    std::uint64_t link_serial = 0; // of the connection it came by: answers go nowhere else
    std::uint64_t sync = 0;        // which resync of that connection it began in: syncs_ended
    instant begun = 0;

    std::uint64_t sectors() const { return size / 512; }
    bool is_write() const { return what == kind::write; }
    // Of a write: it arrived without a disk, or its disk is gone. The next disk must not get it,
    // because the resync of that one may already have brought a later write of these blocks.
    bool is_refused() const { return failed && size != 0; }
    void reset();
};

} // namespace lockstep::replica

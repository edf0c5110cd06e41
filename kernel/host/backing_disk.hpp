// An open backing device, and the replica's disk_requests carried out on it.
//
//   read, write             direct I/O; short transfers are continued
//   fua                     RWF_DSYNC
//   flush                   fdatasync
//   discard, write_zeroes   piece by piece, see disk_pieces.hpp
#pragma once

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kernel/base/owned_fd.hpp"
#include "kernel/host/disk_pieces.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/replica/api/ports.hpp"

namespace lockstep::host {

// What the keeper's open-disk operation answers.
struct disk_facts {
    std::uint64_t size_bytes = 0;
    std::uint32_t logical_block_bytes = 512;
    bool can_discard = false;
    std::string identity; // the same for all names of one disk
    // See disk_means; 0 unless the disk needs a process that discards for it.
    std::uint32_t discard_unit = 0;
    std::uint32_t discard_offset = 0;
    bool zeroes_may_change = false; // see disk_properties
    bool has_write_cache = true;    // likewise
};

class backing_disk;

// What the process that discards is asked, over a SOCK_SEQPACKET pair; it answers with an errno
// value of 32 bits, ENODATA if what it had discarded did not read as zeros.
struct discard_range {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
};

// Requests in a line, linked by their `next`.
struct request_line {
    replica::disk_request* first = nullptr;
    replica::disk_request* last = nullptr;

    void push(replica::disk_request& request);
    replica::disk_request* pop();
};

// The operations under way on all disks of an engine: a fixed number, made at the start. Requests
// beyond it wait in line.
class disk_queue {
public:
    using on_done = std::function<void(replica::disk_request& request, int error)>;

    // done: called from the loop, once for each request.
    disk_queue(event_loop& loop, std::size_t operations, on_done done);
    ~disk_queue();
    disk_queue(const disk_queue&) = delete;
    disk_queue& operator=(const disk_queue&) = delete;

    void submit(replica::disk_request& request, backing_disk& on);
    // Reads a block of an idle disk, so that a hang or an error shows before a takeover needs it.
    void probe(backing_disk& on);
    // End a request from the loop without a disk: with ENODEV, with EIO.
    void refuse(replica::disk_request& request) { refuse(request, missing_); }
    void fail(replica::disk_request& request) { refuse(request, failed_); }
    std::size_t under_way() const { return under_way_; }
    // Some request that changes the data of that disk has not ended. It searches all operations.
    bool has_writes(const backing_disk& on) const;

private:
    friend class backing_disk;
    struct operation;
    // Something on a disk that one operation at a time has, and those that wait for it.
    struct turn {
        operation* holder = nullptr;
        operation* first = nullptr;
        operation* last = nullptr;
    };
    struct refusal : deferred {
        refusal(disk_queue& of_, int error_) : deferred(refusals_due), of(of_), error(error_) {}
        disk_queue& of;
        int error;
        request_line line;
    };
    void refuse(replica::disk_request& request, refusal& how);
    static void operation_ended(completion& self, int result);
    static void refusals_due(deferred& self);
    void begin(operation& one, replica::disk_request& request, backing_disk& on);
    void begin_waiting();
    void step(operation& one);
    void advance(operation& one, int result);
    void advance_merge(operation& one, int result);
    void advance_discard(operation& one, int result);
    void went_on(operation& one, std::uint32_t bytes);
    void end(operation& one, int error);
    void merge(operation& one);
    void write_merged(operation& one);
    static bool take(turn& which, operation& one);
    void give_back(operation& one);
    static bool fall_back(operation& one, int error);

    event_loop& loop_;
    on_done done_;
    std::vector<std::unique_ptr<operation>> operations_;
    operation* free_ = nullptr;
    std::size_t under_way_ = 0;
    // Disks whose requests wait for a free operation, in turn.
    backing_disk* waiting_first_ = nullptr;
    backing_disk* waiting_last_ = nullptr;
    refusal missing_{*this, ENODEV};
    refusal failed_{*this, EIO};
    std::byte* zeros_ = nullptr;
};

// Its owner keeps it until `closed` was called, which is when the last request has ended, however
// late; and not from inside that call destroys it.
class backing_disk {
public:
    using on_closed = std::function<void(owned_fd disk, owned_fd discards)>;

    // discards: a socket to the process that discards for this disk (discard_server.cpp), if it
    // needs one.
    backing_disk(owned_fd fd, disk_facts facts, owned_fd discards = {});

    const disk_facts& facts() const { return facts_; }
    int descriptor() const { return fd_.get(); }
    // The size of the device as it is now.
    std::uint64_t measure_bytes();
    // How long nothing has come back of what is under way; 0 if nothing is.
    instant silent_for(instant now) const { return under_way_ == 0 ? 0 : now - heard_; }
    // The sum of all long waits for the next answer.
    instant stalled_for() const { return stalled_; }
    bool has_failed_probe() const { return has_failed_probe_; }
    // No more requests. `closed` gets the descriptors, of the disk and of its discards, from inside
    // this call if nothing is under way.
    void close(on_closed closed);

private:
    friend class disk_queue;
    void ended_one(instant now);

    request_line waiting_; // for a free operation
    backing_disk* next_waiting_ = nullptr;
    owned_fd fd_;
    disk_facts facts_;
    std::size_t under_way_ = 0; // those that wait included
    instant heard_ = 0;         // of one that ended, or the first one after none
    on_closed closed_;
    disk_means means_;

    // Whole blocks of which a request changes or wants a part.
    struct released {
        void operator()(std::byte* memory) const noexcept { std::free(memory); }
    };
    std::unique_ptr<std::byte, released> blocks_;
    disk_queue::turn merging_;

    replica::disk_request probe_;
    std::unique_ptr<std::byte, released> probe_block_;
    bool has_failed_probe_ = false;
    instant stalled_ = 0;

    owned_fd discards_;
    disk_queue::turn discarding_;
    discard_range asked_;
    std::int32_t answered_ = 0;
};

} // namespace lockstep::host

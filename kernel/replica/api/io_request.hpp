// What a front end asks of a volume.
#pragma once

#include <cstdint>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"

namespace lockstep::replica {

struct io_request;

// A part of the replica that hears of a request's end, in place of ports::io_done().
struct io_sink {
    virtual ~io_sink() = default;
    virtual void io_done(io_request& request, int error) = 0;
};

// Owned by the front end, which keeps it unmoved from resource::submit() until ports::io_done()
// reports the end, exactly once. Offset and size are multiples of the volume's logical block;
// size is at most max_io_bytes for operations with data, any size for discard and write_zeroes,
// 0 for flush. The memory of a write is not changed, that of a read not looked at, until the end.
struct io_request {
    using operation = disk_request::operation;

    operation op = operation::read;
    bool fua = false;
    bool may_unmap = true; // write_zeroes may deallocate
    volume_number volume = 0;
    std::uint64_t offset = 0; // bytes
    std::uint32_t size = 0;   // bytes
    // At least `size` bytes, aligned to 4096; empty where there is no data. The replica puts
    // another one of the same size in its place if a disk that was given up may still write into
    // it.
    buffer_ref buffer;

    // The replica's: parts still under way, and the first error.
    std::uint32_t parts_pending = 0;
    int first_error = 0;
    bool is_commit = false;  // see application/commit_predictor.hpp
    bool is_durable = false; // likewise: the application's own FUA
    bool is_direct = false;  // see write_path::read_directly()
    io_request* next = nullptr;
    io_sink* sink = nullptr;
};

constexpr std::uint32_t max_io_bytes = 1U << 20;

} // namespace lockstep::replica

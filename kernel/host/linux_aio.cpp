#include "kernel/host/linux_aio.hpp"

#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <ctime>

namespace lockstep::host {

namespace {

// All processes of a machine share fs.aio-max-nr, which is 65,536 by default.
constexpr unsigned aio_depth = 128;

iocb control_block_of(io_job& job, int signal) {
    using kind = io_operation::kind;
    const io_operation& what = job.what;
    iocb made = {};
    made.aio_data = reinterpret_cast<std::uintptr_t>(&job);
    made.aio_fildes = static_cast<std::uint32_t>(what.fd);
    made.aio_flags = IOCB_FLAG_RESFD;
    made.aio_resfd = static_cast<std::uint32_t>(signal);
    made.aio_lio_opcode = what.what == kind::read    ? IOCB_CMD_PREAD
                          : what.what == kind::write ? IOCB_CMD_PWRITE
                                                     : IOCB_CMD_FDSYNC;
    if (what.what != kind::fdatasync) {
        made.aio_buf = reinterpret_cast<std::uintptr_t>(what.memory);
        made.aio_nbytes = what.size;
        made.aio_offset = static_cast<std::int64_t>(what.offset);
        made.aio_rw_flags = what.flags | RWF_NOWAIT;
    }
    return made;
}

} // namespace

linux_aio::linux_aio(int signal) : signal_(signal) {
    if (::syscall(SYS_io_setup, aio_depth, &context_) != 0) {
        context_ = 0;
    }
}

linux_aio::~linux_aio() {
    if (context_ != 0 && under_way_ == 0) { // it would wait for the disk otherwise
        ::syscall(SYS_io_destroy, context_);
    }
}

void linux_aio::submit(job_list& refused) {
    std::array<iocb, 32> blocks;
    std::array<iocb*, blocks.size()> pointers;
    std::array<io_job*, blocks.size()> jobs;
    while (!waiting_.empty() && under_way_ < aio_depth) {
        std::size_t count = 0;
        for (; count < blocks.size() && under_way_ + count < aio_depth && !waiting_.empty();
             ++count) {
            jobs[count] = waiting_.pop();
            blocks[count] = control_block_of(*jobs[count], signal_);
            pointers[count] = &blocks[count];
        }
        // The call ends before the first job that it refuses.
        for (std::size_t at = 0; at < count;) {
            const long taken =
                context_ != 0 ? ::syscall(SYS_io_submit, context_, count - at, &pointers[at]) : 0;
            if (taken > 0) {
                under_way_ += static_cast<unsigned>(taken);
                at += static_cast<std::size_t>(taken);
            } else {
                refused.push(*jobs[at++]);
            }
        }
    }
}

void linux_aio::take_ended(job_list& ended, job_list& refused) {
    std::array<io_event, aio_depth> events;
    timespec at_once = {};
    const long count = under_way_ != 0 ? ::syscall(SYS_io_getevents, context_, 0, events.size(),
                                                   events.data(), &at_once)
                                       : 0;
    for (long at = 0; at < count; ++at) {
        const io_event& each = events[static_cast<std::size_t>(at)];
        auto& job = *reinterpret_cast<io_job*>(each.data); // NOLINT(performance-no-int-to-ptr)
        job.result = static_cast<int>(each.res);
        --under_way_;
        // Each of these may only mean that the call would have blocked. A thread gets the real
        // result.
        const bool needs_thread =
            job.what.what != io_operation::kind::fdatasync &&
            (job.result == -EAGAIN || job.result == -EOPNOTSUPP || job.result == -EINVAL);
        (needs_thread ? refused : ended).push(job);
    }
}

} // namespace lockstep::host

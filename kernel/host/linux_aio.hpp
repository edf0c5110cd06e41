// Reads, writes and flushes by Linux AIO, as far as the kernel can start them without blocking.
#pragma once

#include <linux/aio_abi.h>

#include "kernel/host/io_job.hpp"

namespace lockstep::host {

class linux_aio {
public:
    // `signal` is an eventfd. The kernel adds to it at each end of a job.
    explicit linux_aio(int signal);
    ~linux_aio();
    linux_aio(const linux_aio&) = delete;
    linux_aio& operator=(const linux_aio&) = delete;

    void add(io_job& job) { waiting_.push(job); }
    // In both, the jobs that need a thread go to `refused`.
    void submit(job_list& refused);
    void take_ended(job_list& ended, job_list& refused);

private:
    const int signal_;
    aio_context_t context_ = 0; // 0: the kernel has refused one, so all jobs need a thread
    job_list waiting_;
    unsigned under_way_ = 0;
};

} // namespace lockstep::host

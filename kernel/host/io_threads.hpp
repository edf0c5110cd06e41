// Threads that make the system calls which would block the loop. One more starts whenever all are
// busy, up to a limit.
#pragma once

#include <memory>

#include "kernel/host/io_job.hpp"

namespace lockstep::host {

class io_threads {
public:
    // `signal` is an eventfd. A thread adds to it when take_ended() has something new.
    io_threads(int signal, unsigned threads_max);
    // It does not wait for a thread that a disk holds.
    ~io_threads();
    io_threads(const io_threads&) = delete;
    io_threads& operator=(const io_threads&) = delete;

    void run(io_job& job);
    job_list take_ended();

private:
    struct shared;

    bool start_thread();

    std::shared_ptr<shared> shared_;
    const unsigned threads_max_;
    unsigned threads_ = 0;
    unsigned under_way_ = 0;
};

} // namespace lockstep::host

// An operation of the epoll backend, on its way between the loop, AIO and the threads.
#pragma once

#include <utility>

#include "kernel/host/io_backend.hpp"

namespace lockstep::host {

struct io_job {
    io_operation what;
    completion* on = nullptr; // null: the job is free
    int result = 0;
    bool is_for_worker = false;
    bool is_cancelled = false;
    io_job* next = nullptr; // in the one list that has it
};

// Makes its system call, and returns the result or a negative errno value. A call on a socket never
// waits, and gives -EAGAIN instead.
int carry_out(const io_operation& what);

class job_list {
public:
    bool empty() const { return first_ == nullptr; }

    void push(io_job& job) {
        job.next = nullptr;
        (first_ != nullptr ? last_->next : first_) = &job;
        last_ = &job;
    }

    // Null if it is empty.
    io_job* pop() { return first_ != nullptr ? std::exchange(first_, first_->next) : nullptr; }

private:
    io_job* first_ = nullptr;
    io_job* last_ = nullptr;
};

} // namespace lockstep::host

// An io_uring, and what hears of the end of its operations.
#pragma once

#include <liburing.h>

#include <cerrno>
#include <system_error>

namespace lockstep::bench {

// The result of a system call, or of liburing, unless it has failed.
template <class Result>
Result succeeded(Result result, const char* what) {
    if (result < 0) {
        throw std::system_error(result == -1 ? errno : static_cast<int>(-result),
                                std::generic_category(), what);
    }
    return result;
}

class operation {
public:
    virtual ~operation() = default;
    virtual void done(int result) = 0;
};

class ring {
public:
    explicit ring(unsigned flags) {
        succeeded(io_uring_queue_init(entries, &ring_, flags), "io_uring_queue_init");
    }
    ~ring() { io_uring_queue_exit(&ring_); }
    ring(const ring&) = delete;
    ring& operator=(const ring&) = delete;

    void register_buffer(const iovec& memory) {
        succeeded(io_uring_register_buffers(&ring_, &memory, 1), "io_uring_register_buffers");
    }

    // `prepare` fills in the entry, which is submitted with the next pass.
    template <class Prepare>
    void start(operation& whose, Prepare prepare) {
        io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
        prepare(entry);
        io_uring_sqe_set_data(entry, &whose);
    }

    // One system call: submits, waits, and tells of all that has ended.
    void pass() {
        if (const int result = io_uring_submit_and_wait(&ring_, 1); result != -EINTR) {
            succeeded(result, "io_uring_enter");
        }
        while (io_uring_cq_ready(&ring_) != 0) {
            io_uring_cqe* ended = nullptr;
            succeeded(io_uring_peek_cqe(&ring_, &ended), "io_uring_peek_cqe");
            auto* const whose = static_cast<operation*>(io_uring_cqe_get_data(ended));
            const int result = ended->res;
            io_uring_cqe_seen(&ring_, ended);
            whose->done(result);
        }
    }

private:
    static constexpr unsigned entries = 256; // more than can be under way

    io_uring ring_ = {};
};

} // namespace lockstep::bench

// How the event loop has the kernel carry out its operations: by io_uring, or where that is
// refused, by epoll, Linux AIO and threads. Each operation has the same results in both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "kernel/host/event_loop.hpp"

namespace lockstep::host {

struct io_operation {
    enum class kind : std::uint8_t {
        read,
        write,
        readv,
        writev,
        fdatasync,
        fallocate,
        populate,
        recv,
        send,
        recvmsg,
        sendmsg,
        accept,
        connect,
        poll,
        driver_command,
    };

    kind what = kind::read;
    int fd = -1;
    void* memory = nullptr; // bytes, iovecs, a msghdr or a sockaddr
    std::uint64_t size = 0; // of bytes, iovecs or the range
    std::uint64_t offset = 0;
    int flags = 0;                 // also the mode, the events or the command
    unsigned* from_size = nullptr; // accept
};

class io_backend {
public:
    struct ended {
        completion* on = nullptr; // null: no further operation has ended
        int result = 0;
    };

    virtual ~io_backend() = default;

    virtual bool is_io_uring() const = 0;
    // The kernel learns of it with the next enter().
    virtual void start(completion& on, const io_operation& what) = 0;
    virtual void hand_to_worker() = 0;
    virtual void cancel(completion& target) = 0;
    // An enter() without a time-out returns by then, and perhaps up to a second earlier. A limit on
    // each wait would start and cancel a timer of the kernel each time.
    virtual void wake_by(instant when) = 0;
    // Submits, and waits at most that long for an operation to end.
    virtual void enter(instant timeout) = 0;
    virtual bool has_ended() const = 0;
    virtual ended take_ended() = 0;

protected:
    static bool must_move_alarm(instant from, instant to) {
        return to < from || (to != never && to - from > second);
    }
};

// The code of an error is an errno value.
result<std::unique_ptr<io_backend>> make_uring_backend(unsigned entries);
result<std::unique_ptr<io_backend>> make_epoll_backend();

} // namespace lockstep::host

#include "kernel/host/event_loop.hpp"

#include <sys/socket.h>
#include <time.h>

#include <algorithm>
#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/host/io_backend.hpp"

namespace lockstep::host {

namespace {

using io_kind = io_operation::kind;

constexpr int deferred_rounds = 4;

instant read_clock(clockid_t which) {
    timespec time = {};
    clock_gettime(which, &time);
    return static_cast<instant>(time.tv_sec) * second + static_cast<instant>(time.tv_nsec);
}

} // namespace

result<std::unique_ptr<event_loop>> event_loop::create(unsigned entries) {
    return make_uring_backend(entries)
        .or_else([](const error&) { return make_epoll_backend(); })
        .map([](std::unique_ptr<io_backend> made) {
            return std::unique_ptr<event_loop>(new event_loop(std::move(made)));
        });
}

event_loop::event_loop(std::unique_ptr<io_backend> made)
    : backend_(std::move(made)), now_(clock()) {}

event_loop::~event_loop() = default;

instant event_loop::clock() {
    return read_clock(CLOCK_MONOTONIC);
}

instant event_loop::clock_with_suspend() {
    return read_clock(CLOCK_BOOTTIME);
}

bool event_loop::has_io_uring() const {
    return backend_->is_io_uring();
}

void event_loop::start(completion& on, const io_operation& what) {
    LOCKSTEP_CHECK(!on.pending && on.done != nullptr);
    on.pending = true;
    ++pending_;
    backend_->start(on, what);
}

void event_loop::hand_to_worker() {
    backend_->hand_to_worker();
}

void event_loop::read(completion& on, int fd, void* memory, std::size_t size,
                      std::uint64_t offset) {
    start(on, {io_kind::read, fd, memory, size, offset});
}

void event_loop::write(completion& on, int fd, const void* memory, std::size_t size,
                       std::uint64_t offset, int flags) {
    start(on, {io_kind::write, fd, const_cast<void*>(memory), size, offset, flags});
}

void event_loop::readv(completion& on, int fd, const iovec* parts, unsigned count,
                       std::uint64_t offset) {
    start(on, {io_kind::readv, fd, const_cast<iovec*>(parts), count, offset});
}

void event_loop::writev(completion& on, int fd, const iovec* parts, unsigned count,
                        std::uint64_t offset, int flags) {
    start(on, {io_kind::writev, fd, const_cast<iovec*>(parts), count, offset, flags});
}

void event_loop::fdatasync(completion& on, int fd) {
    start(on, {io_kind::fdatasync, fd});
}

void event_loop::fallocate(completion& on, int fd, int mode, std::uint64_t offset,
                           std::uint64_t size) {
    start(on, {io_kind::fallocate, fd, nullptr, size, offset, mode});
}

void event_loop::populate(completion& on, void* memory, std::size_t size) {
    start(on, {io_kind::populate, -1, memory, size});
}

void event_loop::recv(completion& on, int fd, void* memory, std::size_t size, int flags) {
    start(on, {io_kind::recv, fd, memory, size, 0, flags});
}

void event_loop::send(completion& on, int fd, const void* memory, std::size_t size, int flags) {
    start(on, {io_kind::send, fd, const_cast<void*>(memory), size, 0, flags | MSG_NOSIGNAL});
}

void event_loop::recvmsg(completion& on, int fd, msghdr* message, int flags) {
    start(on, {io_kind::recvmsg, fd, message, 0, 0, flags});
}

void event_loop::sendmsg(completion& on, int fd, const msghdr* message, int flags) {
    start(on, {io_kind::sendmsg, fd, const_cast<msghdr*>(message), 0, 0, flags | MSG_NOSIGNAL});
}

void event_loop::accept(completion& on, int fd, sockaddr* from, unsigned* from_size) {
    start(on, {io_kind::accept, fd, from, 0, 0, 0, from_size});
}

void event_loop::connect(completion& on, int fd, const sockaddr* to, unsigned to_size) {
    start(on, {io_kind::connect, fd, const_cast<sockaddr*>(to), to_size});
}

void event_loop::poll(completion& on, int fd, unsigned events) {
    start(on, {io_kind::poll, fd, nullptr, 0, 0, static_cast<int>(events)});
}

void event_loop::driver_command(completion& on, int fd, std::uint32_t command, const void* words,
                                std::size_t size) {
    start(on, {io_kind::driver_command, fd, const_cast<void*>(words), size, 0,
               static_cast<int>(command)});
}

void event_loop::cancel(completion& target) {
    if (target.pending) {
        backend_->cancel(target);
    }
}

void event_loop::set_timer(timer& which, instant when) {
    LOCKSTEP_CHECK(which.fired != nullptr);
    clear_timer(which);
    if (when == never) {
        return;
    }
    which.when = when;
    which.set = true;
    timer** link = &timers_;
    timer* before = nullptr;
    while (*link != nullptr && (*link)->when <= when) {
        before = *link;
        link = &before->next;
    }
    which.previous = before;
    which.next = *link;
    if (which.next != nullptr) {
        which.next->previous = &which;
    }
    *link = &which;
}

void event_loop::clear_timer(timer& which) {
    if (!which.set) {
        return;
    }
    (which.previous != nullptr ? which.previous->next : timers_) = which.next;
    if (which.next != nullptr) {
        which.next->previous = which.previous;
    }
    which.next = nullptr;
    which.previous = nullptr;
    which.when = never;
    which.set = false;
}

void event_loop::defer(deferred& which) {
    LOCKSTEP_CHECK(which.run != nullptr);
    if (which.waiting) {
        return;
    }
    which.waiting = true;
    which.round = round_;
    which.next = nullptr;
    (deferred_last_ != nullptr ? deferred_last_->next : deferred_first_) = &which;
    deferred_last_ = &which;
}

void event_loop::remove(deferred& which) {
    if (!which.waiting) {
        return;
    }
    deferred* before = nullptr;
    for (deferred* one = deferred_first_; one != &which; one = one->next) {
        LOCKSTEP_CHECK(one != nullptr);
        before = one;
    }
    (before != nullptr ? before->next : deferred_first_) = which.next;
    if (deferred_last_ == &which) {
        deferred_last_ = before;
    }
    which.next = nullptr;
    which.waiting = false;
}

instant event_loop::next_wakeup() const {
    if (deferred_first_ != nullptr) {
        return 0;
    }
    const instant timers = timers_ != nullptr ? timers_->when : never;
    const instant source = source_ != nullptr ? source_->next_deadline() : never;
    return std::min(timers, source);
}

// Submits, and looks for at most `limit` whether something has happened, without sleeping.
bool event_loop::comes_within(instant limit) {
    const instant end = clock() + limit;
    do {
        backend_->enter(0);
        if (backend_->has_ended()) {
            return true;
        }
    } while (clock() < end);
    return false;
}

void event_loop::enter(instant timeout) {
    if (busy_wait_ != 0 && eventful_ && timeout != 0) {
        const instant limit = std::min(busy_wait_, timeout);
        if (comes_within(limit) || limit == timeout) {
            return;
        }
        timeout -= timeout == never ? 0 : limit;
    }
    backend_->enter(timeout);
}

// What `done` starts is submitted with the next pass: all of a pass goes in one system call.
void event_loop::reap() {
    eventful_ = backend_->has_ended();
    for (auto each = backend_->take_ended(); each.on != nullptr; each = backend_->take_ended()) {
        LOCKSTEP_CHECK(each.on->pending);
        each.on->pending = false;
        --pending_;
        each.on->done(*each.on, each.result);
    }
}

void event_loop::run_timers() {
    while (timers_ != nullptr && timers_->when <= now_) {
        timer& due = *timers_;
        clear_timer(due);
        due.fired(due);
    }
    if (source_ != nullptr && source_->next_deadline() <= now_) {
        source_->expire();
    }
}

void event_loop::run_deferred() {
    // A call often defers the next one: a request ends, its reply is gathered. A few rounds are
    // made, so that what they ask for goes to the kernel at once; those who go on wait for the next
    // pass, so that they cannot starve the I/O.
    for (int round = 0; round < deferred_rounds && deferred_first_ != nullptr; ++round) {
        ++round_;
        while (deferred_first_ != nullptr && deferred_first_->round != round_) {
            deferred& one = *deferred_first_;
            remove(one);
            one.run(one);
        }
    }
}

void event_loop::run_once(instant timeout) {
    const instant wakeup = next_wakeup();
    instant wait = timeout;
    if (timeout == never && busy_wait_ == 0 && wakeup > now_) {
        backend_->wake_by(wakeup);
    } else if (wakeup != never) {
        const instant current = clock();
        wait = std::min(timeout, wakeup > current ? wakeup - current : 0);
    }
    // A pass inside a pass would see completions twice: whoever waits does so outside.
    LOCKSTEP_CHECK(!in_pass_);
    in_pass_ = true;
    enter(wait);
    now_ = clock();
    if (observer_ != nullptr && wait != 0) {
        observer_->woke(now_);
    }
    reap();
    run_timers();
    run_deferred();
    in_pass_ = false;
}

void event_loop::run() {
    stopped_ = false;
    while (!stopped_) {
        run_once(never);
    }
}

void event_loop::stop() {
    stopped_ = true;
}

} // namespace lockstep::host

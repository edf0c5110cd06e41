#include <liburing.h>
#include <sys/mman.h>
#include <sys/sysinfo.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/host/io_backend.hpp"

namespace lockstep::host {

namespace {

// Completions that belong to nobody: those of cancel requests and of liburing's own time-out.
constexpr std::uint64_t nobody = 0;
constexpr std::uint64_t alarm_id = 1;

// The flags worth having, best first. Older kernels refuse those that they do not know.
constexpr unsigned flag_choices[] = {
    IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_CLAMP,
    IORING_SETUP_COOP_TASKRUN | IORING_SETUP_TASKRUN_FLAG | IORING_SETUP_CLAMP,
    IORING_SETUP_CLAMP,
    0,
};

__kernel_timespec kernel_time(instant span) {
    return {static_cast<long long>(span / second), static_cast<long long>(span % second)};
}

void prepare_driver_command(io_uring_sqe* sqe, const io_operation& what) {
    constexpr std::size_t place = offsetof(io_uring_sqe, cmd);
    LOCKSTEP_CHECK(place + what.size <= sizeof(io_uring_sqe));
    io_uring_prep_rw(IORING_OP_URING_CMD, sqe, what.fd, nullptr, 0, 0);
    sqe->cmd_op = static_cast<std::uint32_t>(what.flags);
    std::memcpy(reinterpret_cast<std::byte*>(sqe) + place, what.memory, what.size);
}

void prepare(io_uring_sqe* sqe, const io_operation& what) {
    using kind = io_operation::kind;
    const auto count = static_cast<unsigned>(what.size);
    const auto flags = static_cast<unsigned>(what.flags);
    switch (what.what) {
    case kind::read:
        return io_uring_prep_read(sqe, what.fd, what.memory, count, what.offset);
    case kind::write:
        io_uring_prep_write(sqe, what.fd, what.memory, count, what.offset);
        sqe->rw_flags = what.flags;
        return;
    case kind::readv:
        return io_uring_prep_readv(sqe, what.fd, static_cast<iovec*>(what.memory), count,
                                   what.offset);
    case kind::writev:
        return io_uring_prep_writev2(sqe, what.fd, static_cast<iovec*>(what.memory), count,
                                     what.offset, what.flags);
    case kind::fdatasync:
        return io_uring_prep_fsync(sqe, what.fd, IORING_FSYNC_DATASYNC);
    case kind::fallocate:
        return io_uring_prep_fallocate(sqe, what.fd, what.flags, static_cast<off_t>(what.offset),
                                       static_cast<off_t>(what.size));
    case kind::populate:
        return io_uring_prep_madvise(sqe, what.memory, static_cast<off_t>(what.size),
                                     MADV_POPULATE_WRITE);
    case kind::recv:
        return io_uring_prep_recv(sqe, what.fd, what.memory, what.size, what.flags);
    case kind::send:
        return io_uring_prep_send(sqe, what.fd, what.memory, what.size, what.flags);
    case kind::recvmsg:
        return io_uring_prep_recvmsg(sqe, what.fd, static_cast<msghdr*>(what.memory), flags);
    case kind::sendmsg:
        return io_uring_prep_sendmsg(sqe, what.fd, static_cast<msghdr*>(what.memory), flags);
    case kind::accept:
        return io_uring_prep_accept(sqe, what.fd, static_cast<sockaddr*>(what.memory),
                                    what.from_size, SOCK_CLOEXEC);
    case kind::connect:
        return io_uring_prep_connect(sqe, what.fd, static_cast<sockaddr*>(what.memory), count);
    case kind::poll:
        return io_uring_prep_poll_add(sqe, what.fd, flags);
    case kind::driver_command:
        return prepare_driver_command(sqe, what);
    }
}

class uring_backend final : public io_backend {
public:
    uring_backend() = default;
    ~uring_backend() override {
        if (is_open_) {
            io_uring_queue_exit(&ring_);
        }
    }
    uring_backend(const uring_backend&) = delete;
    uring_backend& operator=(const uring_backend&) = delete;

    // Returns an errno value, or 0.
    int open(unsigned entries) {
        int error = EINVAL;
        for (const auto* flags = std::begin(flag_choices);
             error == EINVAL && flags != std::end(flag_choices); ++flags) {
            io_uring_params parameters = {};
            parameters.flags = *flags | IORING_SETUP_CQSIZE;
            parameters.cq_entries = entries * 8;
            error = -io_uring_queue_init_params(entries, &ring_, &parameters);
        }
        is_open_ = error == 0;
        if (is_open_) {
            io_uring_ring_dontfork(&ring_);
            // Spares each call the search for the descriptor; older kernels can't, and need not.
            [[maybe_unused]] const int registered = io_uring_register_ring_fd(&ring_);
            // The second limit is that of hand_to_worker(). Without it each copy would get its own
            // thread.
            unsigned workers[2] = {0, static_cast<unsigned>(std::clamp(::get_nprocs() - 1, 1, 4))};
            io_uring_register_iowq_max_workers(&ring_, workers);
        }
        return error;
    }

    bool is_io_uring() const override { return true; }

    void start(completion& on, const io_operation& what) override {
        last_started_ = entry();
        prepare(last_started_, what);
        io_uring_sqe_set_data(last_started_, &on);
    }

    // Before Linux 5.16 a worker blocks in a send, so a peer that does not read would hold it. The
    // first feature after that change stands for it.
    void hand_to_worker() override {
        if (last_started_->opcode != IORING_OP_SENDMSG ||
            (ring_.features & IORING_FEAT_CQE_SKIP) != 0) {
            last_started_->flags |= IOSQE_ASYNC;
        }
    }

    void cancel(completion& target) override {
        io_uring_sqe* const sqe = entry();
        io_uring_prep_cancel(sqe, &target, 0);
        io_uring_sqe_set_data64(sqe, nobody);
    }

    void wake_by(instant when) override {
        if (!must_move_alarm(alarm_at_, when)) {
            return;
        }
        // An absolute time would be wrong in a time namespace.
        alarm_time_ = kernel_time(when - std::min(when, event_loop::clock()));
        io_uring_sqe* const sqe = entry();
        if (std::exchange(alarm_at_, when) == never) {
            io_uring_prep_timeout(sqe, &alarm_time_, 0, 0);
            io_uring_sqe_set_data64(sqe, alarm_id);
        } else {
            io_uring_prep_timeout_update(sqe, &alarm_time_, alarm_id, 0);
            io_uring_sqe_set_data64(sqe, nobody);
        }
    }

    void enter(instant timeout) override {
        __kernel_timespec limit = kernel_time(timeout);
        io_uring_cqe* ignored = nullptr;
        const int result =
            timeout == 0 ? io_uring_submit_and_get_events(&ring_)
            : timeout == never
                ? io_uring_submit_and_wait(&ring_, 1)
                : io_uring_submit_and_wait_timeout(&ring_, &ignored, 1, &limit, nullptr);
        LOCKSTEP_CHECK(result >= 0 || result == -ETIME || result == -EINTR || result == -EAGAIN ||
                       result == -EBUSY);
    }

    bool has_ended() const override { return io_uring_cq_ready(&ring_) != 0; }

    ended take_ended() override {
        for (io_uring_cqe* one = nullptr; io_uring_peek_batch_cqe(&ring_, &one, 1) != 0;) {
            const std::uint64_t data = io_uring_cqe_get_data64(one);
            const ended found{static_cast<completion*>(io_uring_cqe_get_data(one)), one->res};
            io_uring_cqe_seen(&ring_, one);
            if (data == alarm_id) {
                alarm_at_ = never;
            } else if (data != nobody && data != LIBURING_UDATA_TIMEOUT) {
                return found;
            }
        }
        return {};
    }

private:
    // A free submission entry; when all are taken the kernel is entered to free them.
    io_uring_sqe* entry() {
        io_uring_sqe* sqe = io_uring_get_sqe(&ring_);
        while (sqe == nullptr) {
            const int submitted = io_uring_submit(&ring_);
            LOCKSTEP_CHECK(submitted >= 0 || submitted == -EINTR || submitted == -EAGAIN ||
                           submitted == -EBUSY);
            sqe = io_uring_get_sqe(&ring_);
        }
        return sqe;
    }

    io_uring ring_ = {};
    bool is_open_ = false;
    io_uring_sqe* last_started_ = nullptr;
    instant alarm_at_ = never;
    __kernel_timespec alarm_time_ = {};
};

} // namespace

result<std::unique_ptr<io_backend>> make_uring_backend(unsigned entries) {
    auto made = std::make_unique<uring_backend>();
    if (const int error = made->open(entries); error != 0) {
        return fail(std::strerror(error), "io_uring", {}, error);
    }
    return made;
}

} // namespace lockstep::host

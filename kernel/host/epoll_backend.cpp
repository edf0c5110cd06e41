// The loop without io_uring. An operation on a socket waits in epoll, and one on a disk goes to
// Linux AIO. Threads take what would block there, and the copies of hand_to_worker().
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/sysinfo.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <deque>
#include <vector>

#include "kernel/base/check.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/host/io_threads.hpp"
#include "kernel/host/linux_aio.hpp"

namespace lockstep::host {

namespace {

using job_kind = io_operation::kind;

constexpr unsigned blocking_threads_max = 32;

// 0 for an operation that readiness does not help.
std::uint32_t awaited_events(const io_operation& what) {
    switch (what.what) {
    case job_kind::recv:
    case job_kind::recvmsg:
    case job_kind::accept:
        return EPOLLIN;
    case job_kind::send:
    case job_kind::sendmsg:
    case job_kind::connect:
        return EPOLLOUT;
    case job_kind::poll:
        return static_cast<std::uint32_t>(what.flags) | EPOLLERR;
    case job_kind::read:
    case job_kind::readv:
        return what.offset == event_loop::no_offset ? std::uint32_t{EPOLLIN} : 0;
    default:
        return 0;
    }
}

class epoll_backend final : public io_backend {
public:
    // The eventfds and the timer are never read: each change of them is an edge.
    bool open() {
        return std::ranges::all_of(
            std::array{aio_signal_.get(), thread_signal_.get(), alarm_.get()}, [this](int fd) {
                epoll_event wanted{EPOLLIN | EPOLLET, {.fd = fd}};
                return ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &wanted) == 0;
            });
    }

    bool is_io_uring() const override { return false; }

    void start(completion& on, const io_operation& what) override {
        last_started_ =
            free_ != nullptr ? std::exchange(free_, free_->next) : &jobs_.emplace_back();
        *last_started_ = {what, &on};
        started_.push(*last_started_);
    }

    void hand_to_worker() override { last_started_->is_for_worker = true; }

    // Only a job that waits in epoll, or is about to, can end early.
    void cancel(completion& target) override {
        const auto job = std::ranges::find(jobs_, &target, &io_job::on);
        LOCKSTEP_CHECK(job != jobs_.end());
        job->is_cancelled = true;
        if (static_cast<std::size_t>(job->what.fd) < waiting_.size()) {
            descriptor_is_ready(job->what.fd, 0);
        }
    }

    void wake_by(instant when) override {
        if (must_move_alarm(alarm_at_, when)) {
            set_alarm(when);
        }
    }

    void enter(instant timeout) override {
        while (io_job* const job = started_.pop()) {
            begin(*job);
        }
        submit_to_disks();
        const bool waits = timeout != 0 && ended_.empty();
        if (waits && timeout != never) {
            set_alarm(event_loop::clock() + timeout);
        }
        std::array<epoll_event, 64> events;
        const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), waits ? -1 : 0);
        LOCKSTEP_CHECK(count >= 0 || errno == EINTR);
        for (int at = 0; at < count; ++at) {
            const epoll_event& each = events[static_cast<std::size_t>(at)];
            if (const int fd = each.data.fd; fd == aio_signal_.get()) {
                aio_.take_ended(ended_, refused_);
            } else if (fd == thread_signal_.get()) {
                take_from(blocking_);
                take_from(copying_);
            } else if (fd == alarm_.get()) {
                alarm_at_ = never;
            } else {
                descriptor_is_ready(fd, each.events);
            }
        }
    }

    bool has_ended() const override { return !ended_.empty(); }

    ended take_ended() override {
        io_job* const job = ended_.pop();
        if (job == nullptr) {
            return {};
        }
        job->next = std::exchange(free_, job);
        return {std::exchange(job->on, nullptr), job->result};
    }

private:
    void finish(io_job& job, int result) {
        job.result = result;
        ended_.push(job);
    }

    void begin(io_job& job) {
        const job_kind kind = job.what.what;
        const std::uint32_t events = awaited_events(job.what);
        if (job.is_cancelled && events != 0) {
            finish(job, -ECANCELED);
        } else if (job.is_for_worker) {
            copying_.run(job);
        } else if (events == EPOLLOUT) { // a socket usually has room, and usually has no data
            note_attempt(job, carry_out(job.what));
        } else if (events != 0) {
            await_readiness(job);
        } else if (kind == job_kind::fdatasync ||
                   ((kind == job_kind::read || kind == job_kind::write) &&
                    job.what.offset != event_loop::no_offset)) {
            aio_.add(job);
        } else {
            blocking_.run(job);
        }
    }

    void submit_to_disks() {
        aio_.submit(refused_);
        while (io_job* const job = refused_.pop()) {
            blocking_.run(*job);
        }
    }

    void take_from(io_threads& threads) {
        for (job_list done = threads.take_ended(); io_job* const job = done.pop();) {
            note_attempt(*job, job->result);
        }
    }

    void note_attempt(io_job& job, int result) {
        if (result != -EAGAIN || awaited_events(job.what) == 0) {
            finish(job, result);
        } else if (job.is_cancelled) {
            finish(job, -ECANCELED);
        } else {
            await_readiness(job);
        }
    }

    void await_readiness(io_job& job) {
        if (job.what.fd < 0) {
            finish(job, -EBADF);
            return;
        }
        const auto index = static_cast<std::size_t>(job.what.fd);
        waiting_.resize(std::max(waiting_.size(), index + 1));
        waiting_[index].push(job);
        descriptor_is_ready(job.what.fd, 0);
    }

    // Ends the jobs of that descriptor that can end, and registers the others for one event.
    // Nothing is remembered of a registration, because the number may belong to another file by
    // now.
    void descriptor_is_ready(int fd, std::uint32_t came) {
        job_list& still = waiting_[static_cast<std::size_t>(fd)];
        std::uint32_t wanted = 0;
        for (job_list all = std::exchange(still, {}); io_job* const job = all.pop();) {
            const std::uint32_t events = awaited_events(job->what);
            const std::uint32_t its = came & (events | EPOLLERR | EPOLLHUP);
            const int result = job->is_cancelled                  ? -ECANCELED
                               : its == 0                         ? -EAGAIN
                               : job->what.what == job_kind::poll ? static_cast<int>(its)
                                                                  : carry_out(job->what);
            if (result != -EAGAIN) {
                finish(*job, result);
            } else {
                still.push(*job);
                wanted |= events;
            }
        }
        if (wanted != 0 && !register_once(fd, wanted)) {
            // epoll refuses a regular file, which is always ready, and a descriptor that is closed.
            while (io_job* const job = still.pop()) {
                finish(*job, carry_out(job->what));
            }
        }
    }

    bool register_once(int fd, std::uint32_t events) const {
        epoll_event wanted{events | EPOLLONESHOT, {.fd = fd}};
        return ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, fd, &wanted) == 0 ||
               (errno == ENOENT && ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &wanted) == 0);
    }

    void set_alarm(instant when) {
        const instant left = std::max<instant>(when - std::min(when, event_loop::clock()), 1);
        const itimerspec once{
            {}, {static_cast<time_t>(left / second), static_cast<long>(left % second)}};
        ::timerfd_settime(alarm_.get(), 0, &once, nullptr);
        alarm_at_ = when;
    }

    owned_fd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
    owned_fd aio_signal_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    owned_fd thread_signal_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    owned_fd alarm_{::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)};
    instant alarm_at_ = never;
    std::deque<io_job> jobs_; // as many as were ever under way at once
    io_job* free_ = nullptr;
    io_job* last_started_ = nullptr;
    job_list started_;
    job_list refused_; // by AIO
    job_list ended_;
    std::vector<job_list> waiting_; // by descriptor
    linux_aio aio_{aio_signal_.get()};
    io_threads blocking_{thread_signal_.get(), blocking_threads_max};
    io_threads copying_{thread_signal_.get(),
                        static_cast<unsigned>(std::clamp(::get_nprocs() - 1, 1, 4))};
};

} // namespace

result<std::unique_ptr<io_backend>> make_epoll_backend() {
    auto made = std::make_unique<epoll_backend>();
    if (!made->open()) {
        return fail_errno(errno, "neither io_uring nor epoll can be set up", {},
                          "raise the limit of open files");
    }
    return made;
}

} // namespace lockstep::host

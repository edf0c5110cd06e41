#include "kernel/host/io_threads.hpp"

#include <pthread.h>
#include <sys/eventfd.h>

#include <condition_variable>
#include <csignal>
#include <mutex>

namespace lockstep::host {

// The default of 8 MiB could get a huge page, which the engine would lock.
constexpr std::size_t io_stack_bytes = std::size_t{256} << 10U;

struct io_threads::shared {
    static void* serve(void* argument) {
        const std::unique_ptr<std::shared_ptr<shared>> owner(
            static_cast<std::shared_ptr<shared>*>(argument));
        shared& own = **owner;
        std::unique_lock held(own.lock);
        for (;;) {
            own.changed.wait(held, [&own] { return !own.queued.empty() || own.exits; });
            if (own.exits) {
                return nullptr;
            }
            io_job* const job = own.queued.pop();
            const io_operation what = job->what;
            held.unlock();
            const int result = carry_out(what);
            held.lock();
            if (!own.exits) {
                job->result = result;
                own.finish(*job);
            }
        }
    }

    // With the lock held.
    void finish(io_job& job) {
        ended.push(job);
        if (ended_count++ == 0) {
            ::eventfd_write(signal, 1);
        }
    }

    int signal = -1;
    std::mutex lock; // of all below
    std::condition_variable changed;
    job_list queued;
    job_list ended;
    unsigned ended_count = 0;
    bool exits = false; // the jobs and the signal may be gone
};

io_threads::io_threads(int signal, unsigned threads_max)
    : shared_(std::make_shared<shared>()), threads_max_(threads_max) {
    shared_->signal = signal;
}

io_threads::~io_threads() {
    const std::lock_guard held(shared_->lock);
    shared_->exits = true;
    shared_->changed.notify_all();
}

// The engine takes its signals from a signalfd, so no thread may accept one.
bool io_threads::start_thread() {
    sigset_t all;
    ::sigfillset(&all);
    pthread_attr_t how;
    ::pthread_attr_init(&how);
    ::pthread_attr_setstacksize(&how, io_stack_bytes);
    ::pthread_attr_setdetachstate(&how, PTHREAD_CREATE_DETACHED);
    ::pthread_attr_setsigmask_np(&how, &all);
    auto owner = std::make_unique<std::shared_ptr<shared>>(shared_);
    pthread_t thread{};
    const bool has_started = ::pthread_create(&thread, &how, shared::serve, owner.get()) == 0;
    ::pthread_attr_destroy(&how);
    if (has_started) {
        ::pthread_setname_np(thread, "lockstep-io");
        [[maybe_unused]] const auto* const of_thread = owner.release();
    }
    return has_started;
}

void io_threads::run(io_job& job) {
    if (++under_way_ > threads_ && threads_ < threads_max_ && start_thread()) {
        ++threads_;
    }
    // Without any thread, a late answer is better than an I/O error.
    job.result = threads_ == 0 ? carry_out(job.what) : 0;
    {
        const std::lock_guard held(shared_->lock);
        threads_ == 0 ? shared_->finish(job) : shared_->queued.push(job);
    }
    shared_->changed.notify_one();
}

job_list io_threads::take_ended() {
    if (under_way_ == 0) {
        return {};
    }
    const std::lock_guard held(shared_->lock);
    under_way_ -= std::exchange(shared_->ended_count, 0);
    return std::exchange(shared_->ended, {});
}

} // namespace lockstep::host

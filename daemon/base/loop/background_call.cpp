#include "daemon/base/loop/background_call.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/eventfd.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

namespace {

// A job gets a new thread if none is idle, because any of the others may hang. Threads never end:
// a program that asks for a signal at its parent's death gets it when the starting thread ends.
class thread_pool {
public:
    static thread_pool& of_process() {
        static auto* const pool = new thread_pool; // its threads outlive the static objects
        return *pool;
    }

    // 0 or an errno value.
    int add(std::function<void()> job) {
        const std::lock_guard held(lock_);
        if (jobs_.size() >= idle_ && threads_ < threads_max) {
            if (const int problem = add_thread(); problem != 0 && threads_ == 0) {
                return problem;
            }
        }
        jobs_.push_back(std::move(job));
        has_job_.notify_one();
        return 0;
    }

private:
    static constexpr std::size_t threads_max = 16;

    // It inherits the blocked signals, so that all of them go to the loop's thread.
    int add_thread() {
        sigset_t all;
        sigset_t before;
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_SETMASK, &all, &before);
        pthread_t thread{};
        const int problem = ::pthread_create(
            &thread, nullptr, [](void* self) -> void* { static_cast<thread_pool*>(self)->serve(); },
            this);
        ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
        if (problem == 0) {
            ++threads_;
            ++idle_;
        }
        return problem;
    }

    [[noreturn]] void serve() {
        for (std::unique_lock held(lock_);; ++idle_) {
            has_job_.wait(held, [this] { return !jobs_.empty(); });
            std::function<void()> job = std::move(jobs_.front());
            jobs_.pop_front();
            --idle_;
            held.unlock();
            std::exchange(job, nullptr)();
            held.lock();
        }
    }

    std::mutex lock_;
    std::condition_variable has_job_;
    std::deque<std::function<void()>> jobs_;
    std::size_t threads_ = 0;
    std::size_t idle_ = 0; // the threads that have no job
};

struct completion {
    owned_fd wake_up{::eventfd(0, EFD_CLOEXEC)};
    std::atomic<bool> is_done = false; // publishes what the work has written
};

} // namespace

int background_call::begin(std::function<void()> work, std::function<void()> done) {
    cancel();
    const auto shared = std::make_shared<completion>();
    const int watched =
        shared->wake_up.valid() ? ::fcntl(shared->wake_up.get(), F_DUPFD_CLOEXEC, 0) : -1;
    if (watched < 0) {
        return errno;
    }
    auto end = std::make_unique<watched_descriptor>(loop_, watched,
                                                    [this, shared, done = std::move(done)] {
                                                        if (shared->is_done) {
                                                            cancel();
                                                            done();
                                                        }
                                                    });
    if (end->refusal() != 0) {
        return end->refusal();
    }
    const int problem = thread_pool::of_process().add([shared, work = std::move(work)] {
        work();
        shared->is_done = true;
        ::eventfd_write(shared->wake_up.get(), 1);
    });
    if (problem == 0) {
        end_ = std::move(end);
    }
    return problem;
}

} // namespace lockstep::daemon

#include "kernel/host/worker_thread.hpp"

#include <pthread.h>
#include <sys/eventfd.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::host {

// The default of 8 MiB could get a huge page, which the engine would lock.
constexpr std::size_t worker_stack_bytes = std::size_t{512} << 10U;

// The completion is a read of `work_ended`, which the thread signals once for each work.
struct worker_thread::state : completion {
    state() : completion(has_ended) {}

    static void has_ended(completion& self, int /*result*/) {
        auto& own = static_cast<state&>(self);
        if (const auto orphan = std::move(own.self_owned); orphan == nullptr && own.report) {
            own.wait_for_work(); // the lock publishes what the work has written
            std::exchange(own.report, nullptr)();
        }
    }

    static void* serve(void* self) {
        auto& own = *static_cast<state*>(self);
        std::unique_lock held(own.lock);
        for (;;) {
            own.changed.wait(held, [&own] { return own.work || own.exits; });
            if (own.exits) {
                return nullptr;
            }
            held.unlock();
            own.work();
            held.lock();
            own.work = nullptr;
            held.unlock();
            own.changed.notify_one();
            ::eventfd_write(own.work_ended.get(), 1);
            held.lock();
        }
    }

    void wait_for_work() {
        std::unique_lock held(lock);
        changed.wait(held, [this] { return !work; });
    }

    pthread_t thread{};
    owned_fd work_ended{::eventfd(0, EFD_CLOEXEC)};

    std::mutex lock; // of the next two
    std::function<void()> work;
    bool exits = false;
    std::condition_variable changed;

    // Only the loop's thread uses these.
    eventfd_t count = 0;
    std::function<void()> report;
    std::unique_ptr<state> self_owned; // if the owner was destroyed before the read ended
};

worker_thread::worker_thread(event_loop& loop) : loop_(loop) {}

worker_thread::~worker_thread() {
    if (state_ == nullptr) {
        return;
    }
    cancel();
    {
        const std::lock_guard held(state_->lock);
        state_->exits = true;
    }
    state_->changed.notify_one();
    ::pthread_join(state_->thread, nullptr);
    if (state& last = *state_; last.pending) {
        last.self_owned = std::move(state_);
    }
}

bool worker_thread::start_thread() {
    auto made = std::make_unique<state>();
    pthread_attr_t how;
    ::pthread_attr_init(&how);
    ::pthread_attr_setstacksize(&how, worker_stack_bytes);
    if (made->work_ended.valid() &&
        ::pthread_create(&made->thread, &how, state::serve, made.get()) == 0) {
        ::pthread_setname_np(made->thread, "lockstep-worker");
        state_ = std::move(made);
    }
    ::pthread_attr_destroy(&how);
    return state_ != nullptr;
}

bool worker_thread::run(std::function<void()> work, std::function<void()> done) {
    if ((state_ == nullptr && !start_thread()) || state_->pending) {
        return false;
    }
    state_->report = std::move(done);
    loop_.read(*state_, state_->work_ended.get(), &state_->count, sizeof state_->count,
               event_loop::no_offset);
    {
        const std::lock_guard held(state_->lock);
        state_->work = std::move(work);
    }
    state_->changed.notify_one();
    return true;
}

void worker_thread::cancel() {
    if (is_busy()) {
        state_->wait_for_work();
        state_->report = nullptr;
    }
}

bool worker_thread::is_busy() const {
    return state_ != nullptr && state_->report != nullptr;
}

} // namespace lockstep::host

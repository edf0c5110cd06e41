// Runs one computation at a time beside the engine's loop. The thread starts with the first one.
#pragma once

#include <functional>
#include <memory>

#include "kernel/host/event_loop.hpp"

namespace lockstep::host {

class worker_thread {
public:
    explicit worker_thread(event_loop& loop);
    ~worker_thread();
    worker_thread(const worker_thread&) = delete;
    worker_thread& operator=(const worker_thread&) = delete;

    // `work` must not block, and nothing else may touch what it uses until the loop calls `done`.
    // False: no thread is available, and neither function will be called.
    [[nodiscard]] bool run(std::function<void()> work, std::function<void()> done);
    // Waits until the work has ended. Its `done` is not called.
    void cancel();
    // From run() until `done` is called, or until cancel().
    bool is_busy() const;

private:
    struct state;

    bool start_thread();

    event_loop& loop_;
    std::unique_ptr<state> state_; // null until the thread runs
};

} // namespace lockstep::host

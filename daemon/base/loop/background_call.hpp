// Runs what may wait for a disk on another thread, so that the loop goes on answering. A node that
// is short of memory needs its disk even for files that it has read a moment ago.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "daemon/base/loop/descriptor.hpp"

namespace lockstep::daemon {

class background_call {
public:
    explicit background_call(qb_loop_t* loop) : loop_(loop) {}

    // `work` may outlive this object, so it must own all that it uses. The loop passes its result
    // to `done`, unless cancel(), another run() or the destructor comes first; `done` may call
    // these. Returns 0, or the errno value for which neither function will be called.
    template <class Work, class Done>
    int run(Work work, Done done) {
        const auto value = std::make_shared<std::optional<decltype(work())>>();
        return begin([value, work = std::move(work)] { value->emplace(work()); },
                     [value, done = std::move(done)] { done(std::move(**value)); });
    }
    void cancel() { end_.reset(); }
    bool is_running() const { return end_ != nullptr; }

private:
    int begin(std::function<void()> work, std::function<void()> done);

    qb_loop_t* const loop_;
    std::unique_ptr<watched_descriptor> end_; // readable when the work is done
};

} // namespace lockstep::daemon

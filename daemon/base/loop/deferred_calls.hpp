// Calls that are made in their order, after the present caller has returned to the loop.
#pragma once

#include <deque>
#include <functional>

#include "daemon/base/loop/timer.hpp"

namespace lockstep::daemon {

class deferred_calls {
public:
    explicit deferred_calls(qb_loop_t* loop) : timer_(loop, [this] { run(); }) {}

    void add(std::function<void()> call);

private:
    void run();

    std::deque<std::function<void()>> calls_;
    loop_timer timer_; // an idle libqb loop would wait 50 ms before it runs a job
};

} // namespace lockstep::daemon

#include "daemon/base/loop/deferred_calls.hpp"

#include <utility>

namespace lockstep::daemon {

void deferred_calls::add(std::function<void()> call) {
    calls_.push_back(std::move(call));
    if (calls_.size() == 1) {
        timer_.set({});
    }
}

void deferred_calls::run() {
    while (!calls_.empty()) {
        const auto next = std::move(calls_.front());
        next();
        calls_.pop_front();
    }
}

} // namespace lockstep::daemon

// The deadlines of a resource. There are few of them, so the next one is found by looking at all;
// and it is asked for far more often than it changes, so it is remembered.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "kernel/replica/api/ports.hpp"

namespace lockstep::replica {

class timers;

// A deadline and what to do then. Registered for as long as it lives; armed anew after each run if
// it is to run again.
class timer {
public:
    timer(timers& owner, std::function<void()> action);
    ~timer();
    timer(const timer&) = delete;
    timer& operator=(const timer&) = delete;

    void arm(instant at);
    // Not later than `at`.
    void arm_earlier(instant at) { arm(at < at_ ? at : at_); }
    void cancel() { arm(never); }
    bool armed() const { return at_ != never; }
    instant at() const { return at_; }

private:
    friend class timers;
    timers& owner_;
    std::function<void()> action_;
    instant at_ = never;
};

class timers {
public:
    instant next() const {
        if (!next_known_) {
            next_ = never;
            for (const timer* each : all_) {
                next_ = each->at_ < next_ ? each->at_ : next_;
            }
            next_known_ = true;
        }
        return next_;
    }

    // Runs the one that has been due longest; false if none is due.
    bool run_one(instant now) {
        timer* due = nullptr;
        for (timer* each : all_) {
            if (each->at_ <= now && (due == nullptr || each->at_ < due->at_)) {
                due = each;
            }
        }
        if (due == nullptr) {
            return false;
        }
        due->cancel();
        due->action_();
        return true;
    }

private:
    friend class timer;

    void moved(instant from, instant to) {
        if (to <= next_) {
            next_ = to;
            next_known_ = true;
        } else if (from == next_) {
            next_known_ = false;
        }
    }

    std::vector<timer*> all_;
    // Nothing is due earlier; if known, something is due then.
    mutable instant next_ = never;
    mutable bool next_known_ = true;
};

inline timer::timer(timers& owner, std::function<void()> action)
    : owner_(owner), action_(std::move(action)) {
    owner_.all_.push_back(this);
}

inline timer::~timer() {
    cancel();
    std::erase(owner_.all_, this);
}

inline void timer::arm(instant at) {
    owner_.moved(std::exchange(at_, at), at);
}

constexpr instant deciseconds(std::uint64_t count) {
    return count * (nanoseconds_per_second / 10);
}
constexpr instant seconds(std::uint64_t count) {
    return count * nanoseconds_per_second;
}
constexpr instant milliseconds(std::uint64_t count) {
    return count * 1'000'000;
}

} // namespace lockstep::replica

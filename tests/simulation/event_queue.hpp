// Virtual time. Events run in the order of (time, sequence of being scheduled).
//
// Millions of them are the simulation's daily bread: what an event does lies in a place that is
// used again, and only its time and number move when the queue is sorted.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <new>
#include <type_traits>
#include <utility>
#include <vector>

#include "kernel/replica/ports.hpp"

namespace lockstep::simulation {

using replica::instant;

// What is to be done once: a lambda with what it holds, without memory of its own.
class event_action {
public:
    event_action() = default;
    ~event_action() { clear(); }
    event_action(const event_action&) = delete;
    event_action& operator=(const event_action&) = delete;

    template <class Action>
    void set(Action&& action) {
        using kept = std::decay_t<Action>;
        static_assert(sizeof(kept) <= sizeof(room_) && alignof(kept) <= alignof(std::max_align_t));
        new (static_cast<void*>(room_)) kept(std::forward<Action>(action));
        run_ = [](void* at) { (*static_cast<kept*>(at))(); };
        end_ = [](void* at) { static_cast<kept*>(at)->~kept(); };
    }
    void operator()() { run_(room_); }
    void clear() {
        if (end_ != nullptr) {
            std::exchange(end_, nullptr)(room_);
        }
    }

private:
    alignas(std::max_align_t) std::byte room_[80];
    void (*run_)(void*) = nullptr;
    void (*end_)(void*) = nullptr;
};

class event_queue {
public:
    instant now() const { return now_; }

    template <class Action>
    void at(instant when, Action&& action) {
        std::uint32_t place = 0;
        if (free_.empty()) {
            place = static_cast<std::uint32_t>(actions_.size());
            actions_.emplace_back();
        } else {
            place = free_.back();
            free_.pop_back();
        }
        actions_[place].set(std::forward<Action>(action));
        LOCKSTEP_CHECK(place < places_max);
        events_.push_back({std::max(when, now_), next_++ * places_max + place});
        std::push_heap(events_.begin(), events_.end(), later());
    }
    template <class Action>
    void after(instant delay, Action&& action) {
        at(now_ + delay, std::forward<Action>(action));
    }

    instant next_time() const { return events_.empty() ? replica::never : events_.front().when; }

    // Runs the first event; there must be one.
    void run_one() {
        std::pop_heap(events_.begin(), events_.end(), later());
        const event first = events_.back();
        events_.pop_back();
        now_ = first.when;
        const auto place = static_cast<std::uint32_t>(first.turn % places_max);
        event_action& action = actions_[place]; // stays where it is while others are added
        action();
        action.clear();
        free_.push_back(place);
    }
    void advance_to(instant when) { now_ = std::max(now_, when); }

private:
    static constexpr std::uint64_t places_max = 1U << 24U;

    struct event {
        instant when;
        std::uint64_t turn; // its sequence, and below that the place of its action
    };
    // As one number: which of two is later no branch predictor knows.
    struct later {
        static __uint128_t key(const event& of) { return __uint128_t{of.when} << 64U | of.turn; }
        bool operator()(const event& a, const event& b) const { return key(a) > key(b); }
    };

    std::vector<event> events_;
    std::deque<event_action> actions_;
    std::vector<std::uint32_t> free_;
    instant now_ = replica::nanoseconds_per_second;
    std::uint64_t next_ = 0;
};

} // namespace lockstep::simulation

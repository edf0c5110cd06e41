// Virtual time. Events run in the order of (time, sequence of being scheduled).
//
// Millions of them are the simulation's daily bread: what an event does lies in a place that is
// used again, and only its time and address move when the queue is sorted.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <new>
#include <type_traits>
#include <utility>
#include <vector>

#include "kernel/replica/api/ports.hpp"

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
        event_action& place = free_place();
        place.set(std::forward<Action>(action));
        insert({std::max(when, now_), &place});
    }
    template <class Action>
    void after(instant delay, Action&& action) {
        at(now_ + delay, std::forward<Action>(action));
    }

    instant next_time() const { return events_.empty() ? replica::never : events_.back().when; }

    // Runs the first event; there must be one.
    void run_one() {
        const event first = events_.back();
        events_.pop_back();
        now_ = first.when;
        (*first.action)();
        first.action->clear();
        free_.push_back(first.action);
    }
    void advance_to(instant when) { now_ = std::max(now_, when); }

private:
    struct event {
        instant when;
        event_action* action;
    };

    event_action& free_place() {
        if (free_.empty()) {
            return actions_.emplace_back();
        }
        event_action& place = *free_.back();
        free_.pop_back();
        return place;
    }

    // Most are due before nearly all others.
    void insert(event added) {
        constexpr std::size_t near = 24;
        std::size_t place = events_.size();
        if (place > near && events_[place - near].when <= added.when) {
            events_.insert(
                std::ranges::lower_bound(events_, added.when, std::greater(), &event::when), added);
            return;
        }
        events_.emplace_back();
        for (; place > 0 && events_[place - 1].when <= added.when; --place) {
            events_[place] = events_[place - 1];
        }
        events_[place] = added;
    }

    std::vector<event> events_;        // the next one is the last
    std::deque<event_action> actions_; // each stays where it is while others are added
    std::vector<event_action*> free_;
    instant now_ = replica::nanoseconds_per_second;
};

} // namespace lockstep::simulation

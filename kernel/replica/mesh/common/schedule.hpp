// Decides when a node reconciles.
//
// The rules of a mesh do not react to single events. They are functions of the present state, and
// protocol::evaluate() applies all of them. The node reconciles at the end of an event in which its
// state has changed, and repeats that until nothing changes. Only then does it send reports and
// run requests. A plain read or write changes no such state, and causes no reconcile.
//
// A rule does not ask for a reconcile. The type that holds the state does: role_state, replica_set,
// stored_report, pending_commands, watched, and the functions of transitions.hpp. Control packets
// do so in the protocol's dispatcher, and completions by callback().
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica::mesh {

class reconcile_schedule {
public:
    explicit reconcile_schedule(resource_context& resource)
        : resource_(resource), alarm_(resource.clock, [this] { changed(); }) {}

    void changed() { is_due_ = true; }
    void changed_if(bool has_changed) { is_due_ |= has_changed; }
    // A rule waits for a disk or a buffer, so the node reconciles after the next event of any kind.
    void poll() { polls_ = true; }
    // If the time has not come, the node reconciles when it does.
    bool has_come(instant when) {
        const bool has_passed = resource_.now() >= when;
        if (!has_passed) {
            alarm_.arm_earlier(when);
        }
        return has_passed;
    }

    // Wraps the completion of a store, a handler or a PING.
    template <class Then>
    auto callback(Then then) {
        return [this, then](auto... results) {
            then(results...);
            changed();
        };
    }

    bool is_due() const { return is_due_; }
    // True: the caller has to reconcile now.
    bool take(bool is_first_round) {
        const bool must_reconcile = is_due_ || (polls_ && is_first_round);
        if (must_reconcile) {
            is_due_ = polls_ = false;
        }
        return must_reconcile;
    }

private:
    resource_context& resource_;
    timer alarm_;
    bool is_due_ = true;
    bool polls_ = false;
};

// A value on which rules depend. The node reconciles when it changes.
template <class Value>
class watched {
public:
    watched(reconcile_schedule& schedule, Value initial) : schedule_(schedule), value_(initial) {}

    operator Value() const { return value_; }
    // True: the value has changed.
    bool set(Value next) {
        const bool has_changed = std::exchange(value_, next) != next;
        schedule_.changed_if(has_changed);
        return has_changed;
    }
    // For an attach. No rule may see the value before the disk enters service.
    void load(Value stored) { value_ = stored; }

private:
    reconcile_schedule& schedule_;
    Value value_;
};

// Commands that wait for a condition. Each is called after every change, until it returns true.
class pending_commands {
public:
    explicit pending_commands(reconcile_schedule& schedule) : schedule_(schedule) {}

    void add(std::function<bool()> step) {
        steps_.push_back(std::move(step));
        schedule_.changed();
    }

    void drive() {
        for (auto& step : std::exchange(steps_, {})) {
            if (!step()) {
                steps_.push_back(std::move(step));
            }
        }
    }

private:
    reconcile_schedule& schedule_;
    std::vector<std::function<bool()>> steps_;
};

} // namespace lockstep::replica::mesh

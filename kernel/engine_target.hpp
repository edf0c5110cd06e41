// The commands of clients, with what the front ends have to do before or after the replica.
//
//   primary                  the replica, then the volumes are published, then the answer; if none
//                            can be, it is Secondary again, and the answer is why
//   secondary, down          the volumes are withdrawn; if one is in use: -12, and they are
//                            published again; else the replica, whose refusal publishes them again.
//                            A forced secondary takes them from their users, who get I/O errors
//   down --force             the volumes are taken from their users, who get I/O errors; then
//                            down, and if that is refused or takes too long, without waiting for
//                            disk and peer. Not held up by what else is under way.
//   resize                   the replica, then see engine_resizes.hpp
//   rename-resource          the process alone: see engine_runtime.cpp
//   take-snapshot, end-snapshot  see engine_snapshots.hpp
//   resource-options         the replica, then the CPU mask
//
// With permanent devices, the answers to new-minor, attach and secondary wait for the placeholders.
// Under auto-promote, secondary withdraws the volumes only if a probe finds a device open.
//
// A promotion, demotion, down or rename runs alone: the next waits for the answer of the one
// before.
#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "kernel/control/target.hpp"
#include "kernel/engine_resizes.hpp"
#include "kernel/engine_snapshots.hpp"
#include "kernel/engine_volumes.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/host/helper_calls.hpp"
#include "kernel/host/recent_log.hpp"

namespace lockstep::engine {

class target final : public control::target {
public:
    struct hooks {
        std::function<void()> options_changed;
        std::function<void(const std::string&, std::function<void(result<>)>)> rename;
    };

    target(host::event_loop& loop, control::target& inner, replica::resource& resource,
           volumes& volumes, const host::recent_log& log, host::helper_calls& helpers,
           host::keeper& keeper, snapshots& snapshots, hooks calls)
        : loop_(loop), inner_(inner), resource_(resource), volumes_(volumes),
          resizes_(loop, resource, volumes), log_(log), helpers_(helpers), keeper_(keeper),
          snapshots_(snapshots), calls_(std::move(calls)) {}
    ~target() override {
        loop_.clear_timer(patience_);
        loop_.remove(demotion_);
    }

    control::snapshot look() const override;
    void execute(const control::request& what, on_reply done) override;

    // `down --force`.
    void force_down(on_reply done);
    // `secondary --force`, from the loop.
    void demote_by_force() { loop_.defer(demotion_); }
    void count_fence_peer_failure() { ++fence_peer_failures_; }

private:
    struct patience : host::timer {
        explicit patience(target& of_) : timer(over), of(of_) {}
        static void over(host::timer& self) { static_cast<patience&>(self).of.tear_down(); }
        target& of;
    };

    struct forced_demotion : host::deferred {
        explicit forced_demotion(target& of_) : deferred(run), of(of_) {}
        static void run(host::deferred& self);
        target& of;
    };

    void dispatch(const control::request& what, on_reply done);
    void begin(std::function<void()> step);
    void ended();
    on_reply after_placeholders(on_reply done);
    void promote(const control::request& what, const on_reply& done);
    void take_back(const error& why, const on_reply& done);
    void demote(const control::request& what, const on_reply& done);
    void run_without_devices(const control::request& what, const on_reply& done);
    void tear_down();
    void torn_down(const control::reply& end);

    host::event_loop& loop_;
    control::target& inner_;
    replica::resource& resource_;
    volumes& volumes_;
    resizes resizes_;
    const host::recent_log& log_;
    host::helper_calls& helpers_;
    host::keeper& keeper_;
    snapshots& snapshots_;
    std::uint32_t fence_peer_failures_ = 0;
    hooks calls_;
    bool busy_ = false;
    std::deque<std::function<void()>> waiting_;
    std::vector<on_reply> waiting_forced_;
    bool tearing_down_ = false;
    forced_demotion demotion_{*this};
    patience patience_{*this}; // until what can be done politely has been done
};

} // namespace lockstep::engine

// Which volumes can be reached from outside: all of them while Primary, none while Secondary.
// Under auto-promote, all of them in every role.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kernel/device/front_ends.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::engine {

class volumes {
public:
    using on_done = std::function<void(result<>)>;
    // Empty: all are withdrawn; else who uses one.
    using on_withdrawn = std::function<void(std::string user)>;
    using on_error = std::function<void(const error&)>;

    volumes(host::event_loop& loop, replica::resource& resource, device::front_ends& front_ends,
            on_error complain);
    ~volumes();
    volumes(const volumes&) = delete;
    volumes& operator=(const volumes&) = delete;

    void forget(replica::volume_number volume);
    // Its device node was taken from it. Whoever uses it by other ways than the node keeps it.
    void publish_anew(replica::volume_number volume);

    // A device that is in use keeps its granularity until it is replaced.
    void set_discard_granularity(replica::volume_number volume, std::optional<std::uint32_t> bytes);
    std::optional<std::uint32_t> discard_granularity(replica::volume_number volume) const;

    // Makes what can be reached follow the role and the sizes, soon. `done`, if given, hears the
    // first thing that failed.
    void follow(on_done done = {});
    // Before a demotion. From here until release() nothing is published again by itself.
    void withdraw(bool force, on_withdrawn done, std::optional<std::uint32_t> only_minor = {});
    void hold() { held_ = true; }
    void release();
    // After a promotion by command, which the users of a stale device must not make useless.
    void replace_stale() { replaces_stale_ = true; }

    bool any_published() const { return !published_.empty(); }

private:
    struct later : host::deferred {
        explicit later(volumes& of_) : deferred(run), of(of_) {}
        static void run(deferred& self);
        volumes& of;
    };

    void step();
    bool step_volume(const replica::volume_status& volume, const replica::resource_status& status);
    void publish(const device::volume_properties& properties);
    void replace(replica::volume_number volume, bool force);
    void note_withdrawn(replica::volume_number volume);
    void step_ended(const result<>& how);
    void withdraw_next(bool force, const on_withdrawn& done,
                       std::optional<std::uint32_t> only_minor);

    host::event_loop& loop_;
    replica::resource& resource_;
    device::front_ends& front_ends_;
    on_error complain_;
    std::map<replica::volume_number, device::volume_properties> published_;
    std::map<replica::volume_number, std::optional<std::uint32_t>> discard_granularities_;
    bool replaces_stale_ = false;
    std::map<replica::volume_number, bool> failed_; // not tried again until the next follow()
    bool busy_ = false;                             // a front end has been asked something
    bool held_ = false;                             // between withdraw() and release()
    result<> first_failure_;
    std::vector<on_done> waiting_;
    std::deque<std::function<void()>> when_free_; // withdrawals that wait for busy_
    later later_{*this};
};

} // namespace lockstep::engine

// Notices that the running corosync has changed its settings, as after corosync-cfgtool -R.
// Connects by itself, and again after a restart of corosync.
#pragma once

#include <cstdint>
#include <functional>

#include "daemon/base/loop/descriptor.hpp"
#include "daemon/base/loop/timer.hpp"

namespace lockstep::corosync {

class settings_watch {
public:
    // The loop calls `may_differ` after each connection, and after each batch of changes. That call
    // may destroy this object.
    settings_watch(qb_loop_t* loop, std::function<void()> may_differ);
    ~settings_watch();
    settings_watch(const settings_watch&) = delete;
    settings_watch& operator=(const settings_watch&) = delete;

private:
    void connect();
    bool track();
    void ready(int events);
    void disconnect();

    std::uint64_t handle_ = 0; // cmap_handle_t; 0: none
    daemon::loop_watch watch_;
    daemon::loop_timer connect_timer_;
    daemon::loop_timer notify_timer_;
};

} // namespace lockstep::corosync

// Starts the node's daemon once corosync answers, and replaces it if this node's identity in
// corosync changes. While the stored state does not fit corosync's nodes, a blocked_daemon runs.
#pragma once

#include <memory>

#include "daemon/base/loop/timer.hpp"
#include "daemon/cluster/corosync/settings_watch.hpp"
#include "daemon/lockstepd/blocked_daemon.hpp"
#include "daemon/lockstepd/node_daemon.hpp"
#include "daemon/lockstepd/service_manager.hpp"

namespace lockstep::daemon {

class daemon_runner {
public:
    // Stops the loop if the daemon cannot start.
    daemon_runner(qb_loop_t* loop, daemon_settings settings);
    ~daemon_runner() { manager_.stopping(); }
    daemon_runner(const daemon_runner&) = delete;
    daemon_runner& operator=(const daemon_runner&) = delete;

    bool failed() const { return failed_; }
    void reload();

private:
    void begin();
    result<> start(corosync::cluster_settings cluster);
    void settings_may_differ();

    qb_loop_t* const loop_;
    const daemon_settings settings_;
    bool has_logged_wait_ = false;
    bool failed_ = false;
    service_manager manager_;
    loop_timer begin_timer_;
    corosync::settings_watch corosync_;
    std::unique_ptr<blocked_daemon> blocked_;
    std::unique_ptr<node_daemon> daemon_;
};

} // namespace lockstep::daemon

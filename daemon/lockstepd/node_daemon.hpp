// lockstepd on one node. This class only connects the parts in daemon/lockstepd, each of which has
// one job, and tells them of each other's events in the right order.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "daemon/base/loop/timer.hpp"
#include "daemon/lockstepd/arbiter_host.hpp"
#include "daemon/lockstepd/control/server.hpp"
#include "daemon/lockstepd/corosync_listener.hpp"
#include "daemon/lockstepd/engine_listener.hpp"
#include "daemon/lockstepd/node_notes.hpp"
#include "daemon/lockstepd/notifier.hpp"
#include "daemon/lockstepd/pacemaker_wishes.hpp"
#include "daemon/lockstepd/request_router.hpp"
#include "daemon/lockstepd/resource_host.hpp"
#include "daemon/lockstepd/service_manager.hpp"

namespace lockstep::daemon {

node_names node_names_of(const corosync::cluster_settings& cluster);

class node_daemon {
public:
    struct owner {
        service_manager& manager;
        std::function<void()> restart; // replaces this object, after the caller has returned
    };

    // `kept`: the state in `store`, which has adopted the names of `cluster`.
    // An error: what it needs to begin is not there, and nothing was begun.
    static result<std::unique_ptr<node_daemon>>
    start(qb_loop_t* loop, daemon_settings settings, state_directory store,
          const std::optional<arbiter::ledger_state>& kept, corosync::cluster_settings cluster,
          owner by);

    // Reads the configuration again. An error: it is as it was.
    result<> reload();
    // Reads corosync's settings again. False: this daemon must not join the group under them.
    bool follow_corosync();

private:
    node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store,
                const std::optional<arbiter::ledger_state>& kept,
                corosync::cluster_settings cluster, owner by);
    result<> begin();
    node_environment environment(qb_loop_t* loop);
    group_link::hooks group_hooks();
    arbiter_host::hooks arbiter_hooks();
    resource_host::hooks resource_hooks();
    node_supervisor::parts supervisor_parts();
    request_router::parts request_parts();

    void members_changed(const node_set& members);
    void received(node_id from, const arbiter::message& what);
    void received(node_id from, const supervision::message& what);
    void received(node_id from, const apply::message& what);
    void pass_on_order(node_id from, const supervision::message& what);
    void committed(const std::string& resource);
    void follow_maintenance(const std::string& resource);
    // Something has changed that other daemons are told, or that a request waits for.
    void changed();
    void pass_on_changes();
    void look_at_all();
    std::string status() const;

    const owner owner_;
    const daemon_settings settings_;
    state_directory store_;
    corosync::cluster_settings cluster_;
    deferred_calls deferred_;
    const node_environment env_;
    bool is_change_queued_ = false;
    loop_timer pass_on_later_{env_.loop, [this] { pass_on_changes(); }};

    // A part's constructor uses only the parts above it.
    group_link group_;
    arbiter_host arbiter_host_;
    arbiter::arbiter& arbiter_;
    resource_host resource_host_;
    local_resources& resources_;
    fencing_service fencing_;
    fence_peer_calls fence_peer_;
    node_configuration configuration_;
    node_notes notes_;
    version_follower versions_;
    notifier notifier_;
    engine_listener engines_;
    pacemaker_wishes wishes_;
    node_supervisor supervisor_;
    corosync_listener corosync_;
    pending_requests pending_;
    placement_commands placement_;
    remote_orders orders_;
    apply_commands files_;
    request_router requests_;
    std::unique_ptr<control_server> server_;
};

} // namespace lockstep::daemon

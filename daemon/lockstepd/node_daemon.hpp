// lockstepd on one node: the host of the core (daemon/core/node_core.hpp). Its parts turn what they
// see into events, and this class passes each effect to the part that carries it out.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "daemon/base/log/log.hpp"
#include "daemon/lockstepd/control/server.hpp"
#include "daemon/lockstepd/corosync_listener.hpp"
#include "daemon/lockstepd/engine_listener.hpp"
#include "daemon/lockstepd/notifier.hpp"
#include "daemon/lockstepd/pacemaker_wishes.hpp"
#include "daemon/lockstepd/service_manager.hpp"

namespace lockstep::daemon {

node_names node_names_of(const corosync::cluster_settings& cluster);

class node_daemon final : control_user {
public:
    // `kept`: the state in `store`, which has adopted the names of `cluster`. `restart` replaces
    // this object, after the caller has returned.
    // An error: what it needs to begin is not there, and nothing was begun.
    static result<std::unique_ptr<node_daemon>>
    start(qb_loop_t* loop, daemon_settings settings, state_directory store,
          const std::optional<arbiter::ledger_state>& kept, corosync::cluster_settings cluster,
          service_manager& manager, std::function<void()> restart);

    // Reads the configuration again. An error: it is as it was.
    result<> reload();
    // Reads corosync's settings again. False: this daemon must not join the group under them.
    bool follow_corosync();

private:
    node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store, core_start found,
                service_manager& manager, std::function<void()> restart);
    result<> begin();
    result<> read_configuration();
    engines::command_settings command_settings();

    // --- events ---
    void post(const event& what);
    void members_changed(const events::members_changed& what);
    void received(const events::message_received& what);
    void asked(client_number who, const request& what) override;
    void left(client_number who) override { post(events::client_left{who}); }
    void problem(const std::string& what) override { log_error(what); }

    // --- effects ---
    void carry_out(const effects::store_ledger& order);
    void carry_out(const effects::store_dropped_link& order);
    void carry_out(const effects::store_notes& order);
    void carry_out(const effects::send& order) { group_.send(order); }
    void carry_out(const effects::run_command& order);
    void carry_out(const effects::run_task& order);
    void carry_out(const effects::order_services& order) { services_.carry_out(order); }
    void carry_out(const effects::fence& order) { fencing_.fence(order); }
    void carry_out(const effects::set_timer& order);
    void carry_out(const effects::reply& order) { server_->reply(order.who, order.what); }
    static void carry_out(const effects::log& order);
    void carry_out(const effects::state_changed& news);

    service_manager& manager_;
    const std::function<void()> restart_;
    const daemon_settings settings_;
    state_directory store_;
    deferred_calls deferred_;
    node_core core_;
    const node_environment env_;
    std::deque<effect> effects_;          // the first is being carried out
    std::map<std::string, bool> dropped_; // links whose state is not on the disk yet
    bool had_majority_ = false;
    loop_timer timer_{env_.loop, [this] { post(events::timer_expired{}); }};

    // A part's constructor uses only the parts above it, and posts no event.
    group_link group_;
    engines::engine_commands commands_{env_.loop, command_settings()};
    service_runner services_{env_};
    fencing_service fencing_;
    node_configuration configuration_{env_, fencing_};
    std::map<effects::run_task::kind, apply_helper> helpers_;
    notifier notifier_;
    engine_listener engines_{env_, [this] { wishes_.look_at_scores(); }};
    pacemaker_wishes wishes_{env_, engines_.stream(), configuration_};
    node_probes probes_{env_, {group_, commands_, services_, fencing_, configuration_}};
    corosync_listener corosync_{env_, fencing_, probes_};
    std::unique_ptr<child_process> reboot_;
    std::unique_ptr<control_server> server_;
};

} // namespace lockstep::daemon

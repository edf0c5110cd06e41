// lockstepd: the arbiter of this node with all that is around it. Corosync's group, the state
// directory, the engines, their resources and the programs that ask are its rooms; this joins them
// on one loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <qb/qbloop.h>

#include "daemon/arbiter/arbiter.hpp"
#include "daemon/control/server.hpp"
#include "daemon/corosync/cluster_settings.hpp"
#include "daemon/corosync/membership.hpp"
#include "daemon/corosync/process_group.hpp"
#include "daemon/disk_report.hpp"
#include "daemon/engines/engine_commands.hpp"
#include "daemon/engines/event_stream.hpp"
#include "daemon/fencing/fencer.hpp"
#include "daemon/loop/timer.hpp"
#include "daemon/missing_handlers.hpp"
#include "daemon/node_supervisor.hpp"
#include "daemon/pacemaker_follower.hpp"
#include "daemon/resource_table.hpp"
#include "daemon/resources/local_resources.hpp"
#include "daemon/service_manager.hpp"
#include "daemon/store/state_directory.hpp"
#include "daemon/supervision/failover_timer.hpp"

namespace lockstep::daemon {

struct daemon_settings {
    std::string state_directory = "/var/lib/lockstepd";
    std::string config_file = "/etc/drbd.conf";
    std::string policy_file = "/etc/lockstep.conf";
    std::string drbdsetup = "drbdsetup";
    std::string drbdadm = "drbdadm";
    std::uint32_t lease_ms = 500;
    std::uint32_t outdate_limit_ms = 5000;
    std::uint32_t boot_limit_ms = 120'000;
};

node_names node_names_of(const corosync::cluster_settings& cluster);

class node_daemon final : arbiter::arbiter_ports,
                          node_ports,
                          corosync::process_group_user,
                          corosync::membership_user,
                          engines::event_stream_user,
                          control_user {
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
    // Who asked for something, and waits until it is done.
    struct waiting_change {
        client_number who = 0;
        std::function<bool()> done;
        // Of a record: it is proposed upon each version until it is done.
        std::string resource; // or of the cluster
        std::function<void()> propose;
        std::optional<arbiter::version> upon;   // proposed last
        std::function<std::string()> refusal{}; // why it will not be done; empty: it still may
    };

    node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store,
                corosync::cluster_settings cluster, owner by);
    result<> begin(const std::optional<arbiter::ledger_state>& kept);

    // arbiter_ports
    void broadcast(const arbiter::message& what) override;
    void store(const arbiter::ledger_state& state) override;
    void committed(const std::string& resource) override;
    void cluster_committed() override;
    void command(const std::string& resource, arbiter::engine_command what) override;
    void answer(const std::string& resource, std::uint64_t request,
                arbiter::fence_answer with) override;
    void keep_dropped(const std::string& resource, bool dropped) override;
    void fence(node_id node) override;
    void set_timer(arbiter::instant when) override;
    arbiter::instant now() const override;
    void problem(const std::string& what) override;
    std::string name_of(node_id node) const override { return cluster_.name_of(node); }

    // node_ports; now() is the arbiter's as well, problem() is the same for all
    void run(const std::string& resource, engines::command what,
             engines::engine_commands::on_end ended) override;
    std::unique_ptr<services>
    make_services(const std::string& resource,
                  const std::vector<promoter::service_step>& steps) override;
    void wake_resources_at(arbiter::instant when) override;
    void changed() override;
    void refuse(asker who, const std::string& why) override;
    void note(const std::string& line) override;

    // corosync::process_group_user
    bool may_join() override { return follow_corosync(); }
    void configured(const node_set& members) override;
    void alone() override;
    void delivered(node_id from, const_byte_span bytes) override;

    // corosync::membership_user
    void membership(const std::optional<corosync::membership_view>& now) override;

    // engines::event_stream_user
    void facts(const std::string& resource, const engines::engine_facts& now) override;
    void listed() override;
    void heard() override;
    void gone(const std::string& resource) override;
    void disks_lost(const std::vector<engines::disk_loss>& what) override;

    // control_user
    void asked(client_number who, const request& what) override;
    void left(client_number who) override;

    // Resources.
    result<> serve_resources();
    void serve(const configured_resource& configured, const resource_policy& policy, bool dropped);
    void warn_of_unknown_host(const std::string& resource, const std::vector<std::string>& names);
    std::optional<node_id> node_called(const std::vector<std::string>& names) const;
    std::set<std::string> resources_with(const std::string& handler) const;
    void look_at_all();
    std::vector<disk_report> reports_on(const std::vector<engines::disk_loss>& lost) const;
    known_of_resource known_of(const std::string& resource) const;

    // Fencing.
    result<> find_devices(const std::vector<settings::statement>& document);
    node_set fenceable_nodes() const;
    void look_at_devices();
    void fenced(node_id node, const fencing::outcome& how);

    // Supervision.
    void start_supervision();
    arbiter::instant corosync_stall_limit() const;
    void members_changed(const node_set& members);
    bool group_supervises() const;
    void send(const supervision::message& what);
    bool send_if_understood(const supervision::message& what);
    void supervision_delivered(node_id from, const supervision::message& what);
    void save_notes();
    void note_failover(const supervision::failover& done);
    void time_failovers();
    void follow_maintenance(const std::string& resource);
    void set_maintenance(const std::string& resource, bool is_on);
    bool can_order(client_number who, node_id node); // refuses the request if not
    void begin_maintenance(client_number who, const std::string& resource);
    void order_standby(client_number who, node_id node, bool standby);

    // Pacemaker.
    void follow_with_pacemaker();
    std::optional<std::string> constraint_wishes() const;
    std::optional<std::string> score_wishes() const;

    // Requests.
    void change_cluster(client_number who, const request& what, std::optional<node_id> node);
    void create(client_number who, const std::string& resource, std::optional<node_id> member);
    void remove(client_number who, const std::string& resource);
    void ask_resource(client_number who, const request& what, std::optional<node_id> node);
    void set_held(client_number who, const std::string& resource, bool held);
    // The committed one; null: there is none, and whoever asks was told so.
    const arbiter::resource_record* record_for(client_number who, const std::string& resource);
    void evict(client_number who, const std::string& resource, std::optional<node_id> to);
    void set_leaving(client_number who, verb how);
    result<> set_leaving(verb how);
    void judge_force(client_number who, const local_resource& resource);
    void fence_asked(client_number who, const request& what);
    void fence_node(client_number who, node_id node);
    void explain_to(client_number who, const std::string& resource);
    void move(client_number who, const std::string& resource, node_id to);
    void wait_for(client_number who, std::function<bool()> done,
                  std::function<std::string()> refusal = {});
    // Of one resource, or of all if its name is empty. A cancellation that is older than this
    // call is ignored.
    std::function<std::string()> cancelled_moves_on(node_id node, const std::string& resource);
    void change_record(client_number who, const std::string& resource, std::function<bool()> done,
                       std::function<void()> propose, std::function<std::string()> refusal = {});
    void propose_again(waiting_change& change);

    // After whoever called has returned.
    void defer(std::function<void()> what);
    void run_deferred();
    void tell();
    void look_at_waiting();

    qb_loop_t* const loop_;
    const owner owner_;
    const daemon_settings settings_;
    state_directory store_;
    corosync::cluster_settings cluster_;
    bool telling_ = false;                         // others, soon, what has changed here
    std::map<client_number, std::string> fencing_; // fence-peer handlers that wait; the resource
    std::map<node_id, std::vector<client_number>> fencing_nodes_; // now, with who asked by hand
    std::map<std::string, bool> dropped_; // links, of which the disk does not know yet
    std::set<std::string> strangers_;     // engines of resources that no configuration names
    node_set seen_in_corosync_;           // last
    std::vector<waiting_change> waiting_;
    std::vector<std::pair<client_number, request>> early_; // asked while a view was formed
    std::deque<std::function<void()>> deferred_;
    loop_timer defer_; // not a job of the loop: with nothing else to do it waits 50 ms for each
    loop_timer timer_;
    loop_timer store_again_;
    loop_timer resources_timer_;
    arbiter::instant resources_wake_ = arbiter::never;
    std::unique_ptr<arbiter::arbiter> arbiter_;
    std::unique_ptr<engines::engine_commands> commands_;
    std::unique_ptr<fencing::fencer> fencer_;
    std::unique_ptr<local_resources> resources_;
    std::unique_ptr<corosync::process_group> group_;
    std::unique_ptr<corosync::membership> corosync_;
    std::unique_ptr<engines::event_stream> events_;
    std::unique_ptr<missing_handlers> handlers_;
    std::unique_ptr<pacemaker_follower> constraints_;
    std::unique_ptr<pacemaker_follower> scores_;
    std::chrono::milliseconds score_delay_{};
    std::unique_ptr<control_server> server_;
    std::string watchdog_;
    std::vector<supervision::fault> unknown_hosts_; // of drbd.conf, which corosync does not list
    supervision::kept_notes notes_;
    loop_timer save_notes_{loop_, [this] { save_notes(); }};
    std::map<std::string, supervision::failover_timer> failovers_;
    std::unique_ptr<supervision::responsive_group> responsive_;
    std::unique_ptr<node_supervisor> supervisor_;
};

} // namespace lockstep::daemon

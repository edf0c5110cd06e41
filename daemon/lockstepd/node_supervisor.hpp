// Runs the probes of this node, exchanges their results with the other daemons, and passes them to
// the resources.
#pragma once

#include <ctime>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/status/health.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/fencing/facts.hpp"
#include "daemon/fencing/fencer.hpp"
#include "daemon/lockstepd/configuration_watch.hpp"
#include "daemon/lockstepd/health/crash_loop.hpp"
#include "daemon/lockstepd/health/directory_probe.hpp"
#include "daemon/lockstepd/health/network_probe.hpp"
#include "daemon/lockstepd/health/network_watch.hpp"
#include "daemon/lockstepd/health/resource_watches.hpp"
#include "daemon/lockstepd/health/scheduling_probe.hpp"
#include "daemon/lockstepd/health/service_probe.hpp"
#include "daemon/lockstepd/health/takeover_probe.hpp"
#include "daemon/lockstepd/health/watchdog.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/supervision/cluster_faults.hpp"
#include "daemon/supervision/fencing_outlook.hpp"
#include "daemon/supervision/recent_faults.hpp"
#include "daemon/supervision/responsive_group.hpp"

namespace lockstep::daemon {

class node_supervisor {
public:
    struct parts {
        const corosync::cluster_settings& cluster;
        local_resources& resources;
        supervision::responsive_group& group;
        const std::set<std::string>& maintenance;
        const std::string& watchdog;
        const std::vector<supervision::fault>& unknown_hosts;
        std::string state_directory;
        std::string drbdadm;
        std::string config_file;
        std::function<bool(const supervision::message&)> broadcast; // false: not possible now
        std::function<supervision::fence_calls(const std::string&)> fence_calls;
        std::function<void(node_id)> fence_if_possible;
        std::function<void()> reload;
        std::function<fencing::fencer&()> fencer; // a reload replaces it
        std::function<int()> corosync_pid;
        std::function<std::vector<supervision::fault>()> faults_of_files; // of lockstep apply
    };

    node_supervisor(qb_loop_t* loop, parts use);

    // After a change of the nodes or their addresses in parts::cluster.
    void follow_node_list();
    void group_changed(const node_set& members);
    void corosync_changed(const node_set& nodes);
    void set_reaches_device(bool reaches) { reaches_device_ = reaches; }
    void received(node_id from, const supervision::node_health& what);
    // Passes on what has changed, without waiting for the next probes.
    void publish();

    std::vector<supervision::node_fault> faults() const;
    // The last report of each node, also of those that have left.
    const std::map<node_id, supervision::node_health>& health() const { return health_; }
    // As this node's engine was last seen. None: it is not up, or is the in-kernel DRBD.
    std::optional<lockstep::health> engine_health(const std::string& resource) const;
    // This node's if it has a replica, or else that of any member. Null: no member has reported
    // one.
    const supervision::takeover_outlook* outlook_of(const std::string& resource) const;
    // As this node's engine was last seen.
    status::quorum_outlook quorum_of(const local_resource& resource) const;
    supervision::fencing_outlook fencing_of(node_id target) const;
    const std::optional<probes::watchdog_facts>& watchdog() const { return watchdog_.facts(); }

private:
    struct other_node {
        std::string address;
        probes::host_probe probe;
        arbiter::instant unreachable_at = arbiter::never;
        arbiter::instant answers_until = 0;
        std::time_t lost_at = 0;
    };

    void tick();
    void probe_absent_nodes();
    bool may_be_isolated_itself(std::time_t since) const;
    std::vector<supervision::node_fault> suspected_faults() const;
    std::vector<supervision::node_fault> present_faults() const;
    void remember_faults();
    void time_replication_faults();
    bool is_report_due() const;
    void examine();
    void examine_resources();
    void pass_on_probes();
    void report_health();
    void examine_node();
    std::string question_for_pacemaker() const;
    void forecasts_changed();
    void follow_pacemaker_devices();
    std::string front_end_of(const std::string& resource) const;
    void feed_watchdog();
    void fence_stuck_nodes();
    supervision::node_health own_health() const;
    std::set<std::string> disks_that_hang_elsewhere() const;
    const node_situation& node() const { return use_.resources.node(); }

    qb_loop_t* const loop_;
    const parts use_;
    probes::pacemaker_probe pacemaker_;
    probes::takeover_probe takeovers_;
    probes::service_probe services_{loop_, use_.resources, pacemaker_, use_.state_directory,
                                    [this] {
                                        report_health();
                                        node().ports.changed();
                                    }};
    std::set<std::uint32_t> fencing_digests_; // of the forecasts of all members
    probes::resource_watches watches_{loop_, use_.resources, use_.drbdadm, pacemaker_};
    std::map<node_id, other_node> others_;
    probes::directory_probe directory_;
    probes::crash_loop crash_loop_;
    probes::watchdog watchdog_;
    configuration_watch configuration_{loop_, use_.config_file};
    std::vector<supervision::fault> node_faults_;
    std::map<std::pair<node_id, std::string>, arbiter::instant> disconnected_since_;
    std::map<node_id, arbiter::instant> fence_again_at_;
    node_set in_corosync_;
    node_set unreachable_;
    std::map<node_id, supervision::node_health> health_;
    bool is_told_ = false; // the group knows our health
    supervision::recent_faults recent_;
    bool reaches_device_ = false; // the quorum device
    bool has_started_ = false;
    probes::scheduling_probe scheduling_;
    probes::network_watch cluster_network_{"cluster-network"};
    probes::network_watch replication_network_{"replication"};
    std::uint64_t ticks_ = 0;
    loop_timer tick_;
};

} // namespace lockstep::daemon

// Runs the probes of this node, carries out their remedies, and gives their findings to the core.
#pragma once

#include <ctime>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/status/health.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/core/cluster_faults.hpp"
#include "daemon/core/status.hpp"
#include "daemon/lockstepd/configuration_watch.hpp"
#include "daemon/lockstepd/edit_watch.hpp"
#include "daemon/lockstepd/group_link.hpp"
#include "daemon/lockstepd/health/address_leases.hpp"
#include "daemon/lockstepd/health/crash_loop.hpp"
#include "daemon/lockstepd/health/directory_probe.hpp"
#include "daemon/lockstepd/health/link_probe.hpp"
#include "daemon/lockstepd/health/network_probe.hpp"
#include "daemon/lockstepd/health/network_watch.hpp"
#include "daemon/lockstepd/health/quorum_device_probe.hpp"
#include "daemon/lockstepd/health/rehearsal_probe.hpp"
#include "daemon/lockstepd/health/resource_watches.hpp"
#include "daemon/lockstepd/health/scheduling_probe.hpp"
#include "daemon/lockstepd/health/service_probe.hpp"
#include "daemon/lockstepd/health/takeover_probe.hpp"
#include "daemon/lockstepd/health/watchdog.hpp"
#include "daemon/lockstepd/node_configuration.hpp"
#include "daemon/lockstepd/service_runner.hpp"

namespace lockstep::daemon {

class node_probes {
public:
    // The other parts of lockstepd that have findings, or that remedies use.
    struct parts {
        group_link& group;
        engines::engine_commands& commands;
        service_runner& services;
        fencing_service& fencing;
        const node_configuration& configuration;
    };

    node_probes(const node_environment& env, parts use);

    // After a change of the nodes or their addresses in corosync's settings.
    void follow_node_list();
    // After a change of corosync's members.
    void probe_absent_nodes();
    void device_connected(std::uint64_t connection) { device_.connected(connection); }
    // Before the core gets that report.
    void peer_reports(node_id from, const supervision::node_health& what);
    // After a change in the core.
    void follow_pacemaker_devices();
    // Gives the core the last findings, without waiting for the next probes.
    void publish() { publish(true); }

    host_status for_status() const;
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
    void publish(bool with_health);
    bool may_be_isolated_itself(std::time_t since) const;
    bool is_report_due() const;
    void examine();
    void examine_resources();
    void examine_node();
    std::string question_for_pacemaker() const;
    std::string front_end_of(const std::string& resource) const;
    std::optional<lockstep::health> engine_health(const std::string& resource) const;
    status::quorum_outlook quorum_of(const local_resource& resource) const;
    void feed_watchdog();
    supervision::node_health own_health() const;
    std::set<std::string> disks_that_hang_elsewhere() const;
    const node_situation& node() const { return env_.core.node(); }
    const node_set& in_corosync() const { return env_.core.health().corosync().nodes; }

    const node_environment& env_;
    const parts use_;
    const local_resources& resources_ = env_.core.resources();
    probes::pacemaker_probe pacemaker_;
    probes::takeover_probe takeovers_;
    probes::rehearsal_probe rehearsals_{env_.loop, resources_, pacemaker_, env_.store.path()};
    probes::service_probe services_{env_.loop, resources_, pacemaker_, env_.store.path(),
                                    [this] { publish(); }};
    std::set<std::uint32_t> fencing_digests_; // of the forecasts of all members
    probes::resource_watches watches_{env_.loop, resources_, env_.settings.drbdadm, use_.commands,
                                      pacemaker_};
    std::map<node_id, other_node> others_;
    probes::directory_probe directory_;
    probes::source_probe sources_{
        env_.loop, resources_, pacemaker_, watches_,
        [this]() -> const fencing::plan& { return use_.fencing.fencer().settings(); }};
    probes::address_leases address_leases_{sources_};
    probes::link_probe links_{env_.loop};
    probes::crash_loop crash_loop_;
    probes::watchdog watchdog_;
    configuration_watch configuration_{env_.loop, env_.settings.config_file};
    edit_watch edits_{env_};
    std::vector<supervision::fault> node_faults_;
    node_set unreachable_;
    probes::quorum_device_probe device_{env_.loop};
    probes::scheduling_probe scheduling_;
    probes::network_watch cluster_network_{"cluster-network"};
    probes::network_watch replication_network_{"replication"};
    std::uint64_t ticks_ = 0;
    loop_timer tick_;
};

} // namespace lockstep::daemon

// The probes of all daemons of a cluster. They feed the shipped engine_supervisor and the core,
// and apply the remedies. Heartbeats are modelled by their deadline.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "cluster.hpp"
#include "daemon/supervision/engine_supervisor.hpp"

namespace lockstep::simulation {

// Since when each part of a node has been faulty.
struct node_faults {
    instant engine_hangs = arbiter::never;
    instant disk_hangs = arbiter::never;
    instant daemon_hangs = arbiter::never;
    instant system_disk_hangs = arbiter::never;
    instant corosync_is_stopped = arbiter::never;
    instant is_cut_off = arbiter::never; // from the cluster network
    bool keeper_is_dead = false;
};

class simulated_probes {
public:
    explicit simulated_probes(cluster& of) : injected(of.size()), cluster_(of) {}

    // A few times a second.
    void run();
    bool says_safe(unsigned id);
    const daemon::local_resource* resource_on(unsigned id);

    std::vector<node_faults> injected;

private:
    instant age(instant since) const {
        return since == arbiter::never ? 0 : cluster_.engines.events.now() - since;
    }
    supervision::engine_sample sample(unsigned id);
    void examine(unsigned id, const arbiter::node_set& unreachable);
    void apply(unsigned id, const supervision::remedy& what);

    cluster& cluster_;
    std::map<unsigned, supervision::engine_supervisor> supervisors_;
    std::set<unsigned> isolated_;
};

} // namespace lockstep::simulation

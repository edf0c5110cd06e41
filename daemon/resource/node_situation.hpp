// The state that all parts of the core share, and what each resource is configured with.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <random>
#include <string>

#include "daemon/arbiter/arbiter.hpp"
#include "daemon/config/cluster_settings.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/resource/local_relations.hpp"
#include "daemon/resource/outbox.hpp"
#include "daemon/supervision/service_doubt.hpp"

namespace lockstep::daemon {

using arbiter::node_id;
using arbiter::node_set;

// How this node is about to go, if it is.
enum class departure : std::uint8_t {
    none,
    standby, // it runs nothing any more, and stays in sync
    leaves,  // and leaves its peers
};

// As drbd.conf and lockstep.conf have it.
struct resource_terms {
    arbiter::resource_settings arbitration;
    resource_policy policy;
    bool protects = false;      // no acknowledged write can be missed
    bool two_primaries = false; // allowed: who is primary is a cluster file system's matter
    bool has_disk = true;
    std::map<unsigned, std::string> disks{}; // their paths, by volume
    bool is_distant = false;                 // this node gets the writes asynchronously
    std::chrono::milliseconds address_lease = corosync::address_lease_max;

    bool is_automatic() const { return policy.by == promotion::self && protects && !two_primaries; }
    arbiter::placement_rules rules() const;
    node_set hosts_with_disks() const;
    // Beside a distant copy, a disk that has its data from there does not count as UpToDate.
    arbiter::engine_facts without_incomplete_data(arbiter::engine_facts reported) const;
    bool has_peer_among(const node_set& nodes) const;
};

// An address can have a lease only where at most one engine may serve.
void lease_addresses(std::vector<services::service_step>& steps, const resource_terms& terms);

struct node_situation {
    node_situation(corosync::cluster_settings settings,
                   const std::optional<arbiter::ledger_state>& kept, std::uint64_t seed,
                   arbiter::arbiter_ports& ports);

    corosync::cluster_settings cluster; // it changes when corosync is reloaded
    const node_id self;
    const std::string name; // of this node; empty if corosync's nodelist gives none
    std::mt19937_64 random;
    outbox out;
    arbiter::arbiter arbiter;
    node_set fenceable; // the nodes that this one has a fencing device for
    departure leaving = departure::none;
    // Its shutdown cannot be called off, so it starts no service, and cancels no move.
    bool is_shutting_down = false;
    std::optional<arbiter::instant> majority_lost{}; // since when there is none
    placement::reports reports{};
    cluster_placement plan{arbiter.book(), reports};
    local_relations relations{plan};
    std::uint64_t loaded_configuration = 0; // the id of a version of `lockstep apply`
    std::string loading_problem; // why the last attempt to load the chosen version has failed
    service_doubts doubts{};
    node_set old_daemons{}; // of release 0.3.0 or earlier, when they were last online

    corosync::failover_times times() const {
        return old_daemons.empty() ? corosync::times_for(cluster.token)
                                   : corosync::failover_times{};
    }
    std::uint64_t new_identity() { return random() | 1U; } // never 0, which stands for none
    void send(const apply::message& what);
    // False: a member is too old for such messages, and nothing was sent.
    bool send(const supervision::message& what);
    // Why a command that all daemons take part in is refused; empty if all members know it.
    std::string refusal_for_old_members() const;
    // The committed record of that resource; without a majority, the record as it was.
    const arbiter::resource_record* last_record(const std::string& resource) const;
    // The cluster has chosen configuration files that this daemon has not loaded yet.
    bool is_behind() const;
    // After an outage of all nodes: one that is still starting may be a better place than this one.
    bool may_await_better_node(const resource_terms& terms,
                               const arbiter::resource_record& record) const;
};

} // namespace lockstep::daemon

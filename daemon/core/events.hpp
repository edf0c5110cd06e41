// All that the daemon's core learns from its host, which is lockstepd or the simulator. The effects
// that it returns are in daemon/resource/effects.hpp.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "daemon/resource/node_situation.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::daemon {

namespace events {

// --- the configuration ---

// drbd.conf and lockstep.conf have been read.
struct configured {
    std::vector<resource_terms> resources;
    std::set<std::string> kept{}; // these have errors, and stay as they were
};
// The id and the name of this node are the same as before.
struct cluster_configured {
    corosync::cluster_settings cluster;
};
// --- the cluster ---

// The daemons that answer. None: this one is not in their group.
struct members_changed {
    node_set members;
};
struct message_received {
    node_id from = 0;
    group_message what;
};
// Corosync's members come and go with their machines. None: corosync does not run.
struct corosync_changed {
    node_set nodes;
    bool is_quorate = false;
};
// It identifies corosync-qdevice's connection to the quorum device; 0: there is none.
struct device_connected {
    std::uint64_t connection = 0;
};
// Whether this node is connected to a network on which it could find the other nodes.
struct link_reported {
    bool has_carrier = false;
};
struct fenceable_changed {
    node_set nodes;
};
struct node_fenced {
    node_id node = 0;
    bool is_off = false;
    std::string text{};
    bool was_asked = true; // else Pacemaker has done it by its own decision
};

// --- this node ---

struct engine_reported {
    std::string resource;
    arbiter::engine_facts facts;
};
// All engines that exist have reported.
struct engines_listed {};
struct services_reported {
    std::string resource;
    services::chain_facts facts;
    bool has_ended = false; // the last order has led to this state, or they have failed
};
// It comes about once a second.
struct probed {
    struct resource {
        std::string obstacle; // why it should not run here; empty: it may
        bool disk_hangs = false;
    };

    std::map<std::string, resource> resources{};
    node_set unreachable{}; // on the cluster network, for longer than a short disturbance
    node_set reachable{};   // nodes outside corosync whose kernels answer
    node_set silent{};      // daemons
    // The probes' part of this node's report. None: it is not due in this round.
    std::optional<supervision::node_health> health{};
};
struct request_received {
    client_number who = 0;
    request what;
};
struct client_left {
    client_number who = 0;
};

// --- answers to effects ---

struct ledger_stored {
    bool is_durable = true; // else the store has failed
};
struct command_ended {
    ticket number = 0;
    arbiter::command_end how;
};
struct task_ended {
    ticket number = 0;
    result<std::string> output;
};
struct timer_expired {};

} // namespace events

using event = std::variant<events::configured, events::cluster_configured, events::members_changed,
                           events::message_received, events::corosync_changed,
                           events::device_connected, events::link_reported,
                           events::fenceable_changed, events::node_fenced, events::engine_reported,
                           events::engines_listed, events::services_reported, events::probed,
                           events::request_received, events::client_left, events::ledger_stored,
                           events::command_ended, events::task_ended, events::timer_expired>;

} // namespace lockstep::daemon

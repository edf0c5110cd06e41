// Pacemaker's CIB, as far as replicated resources are concerned: what `cibadmin --query` prints.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::cib {

// Any change makes it a higher one: whoever changes what he has read names the version of that.
struct version {
    std::uint32_t admin_epoch = 0;
    std::uint32_t epoch = 0;       // of the configuration
    std::uint32_t num_updates = 0; // of the status since then

    friend bool operator==(const version&, const version&) = default;
};

using values = std::map<std::string, std::string>;

struct cluster_node {
    std::string name;
    values attributes; // the permanent ones
};

// What the controllers say of a node.
struct node_state {
    bool is_member = false;        // of corosync's membership
    bool is_online = false;        // its controller is
    bool was_admitted = false;     // by the designated coordinator
    bool is_banned = false;        // it did not join in time
    bool is_expected_down = false; // it left in good order, or was fenced
    values attributes;             // the transient ones
};

struct operation {
    std::string name;
    std::string role; // empty: none is named
    std::string interval;
    std::string timeout;
};

// A primitive with what is said of it; what its template says is its own.
struct resource {
    std::string id;
    std::string agent; // "ocf:linbit:drbd"
    values parameters;
    values meta;
    std::vector<operation> operations;
    std::string parent; // group or clone; empty: none
    // It has no parameters from rules, references, secrets or its group.
    bool has_plain_parameters = true;
};

// A group or a clone.
struct collection {
    std::string id;
    bool is_clone = false;
    bool is_promotable = false;
    values meta;
    std::string parent; // of a group: its clone
};

struct expression {
    std::string id;
    std::string attribute;
    std::string operation;
    std::string value;

    friend bool operator==(const expression&, const expression&) = default;
};

struct rule {
    std::string role;
    std::string score;
    bool any = false;      // of the expressions is enough; else all
    bool has_more = false; // than expressions: dates, rules in it
    std::vector<expression> expressions;
};

struct location {
    std::string id;
    std::string resource;
    std::string role;
    std::string node; // empty: rules say where
    std::string score;
    std::vector<rule> rules;
};

// One resource with another: an order, or a colocation. One with sets is a pair for each two
// neighbours.
struct relation {
    std::string id;
    std::string first;      // what starts first; what the other one is placed with
    std::string first_role; // or the action
    std::string then;
    std::string then_role;
    std::string score; // or kind
};

// A level of the fencing topology. It has one of the three ways to name its targets.
struct fencing_level {
    std::uint32_t index = 0;
    std::string target;
    std::string target_pattern;
    std::string target_attribute;
    std::string target_value;
    std::string devices; // separated by commas
};

struct configuration {
    version at;
    bool has_quorum = false;  // of the node that was asked
    std::uint32_t schema = 0; // 3 of "pacemaker-3.9"; 0: of another kind
    // Those of fencing are here under their old names, "stonith-...", whichever is configured.
    values properties;
    values operation_defaults;
    std::vector<cluster_node> nodes;          // that run resources
    std::map<std::string, node_state> states; // by node
    std::vector<resource> resources;
    std::vector<collection> collections;
    std::vector<location> locations;
    std::vector<relation> orders;
    std::vector<relation> colocations;
    std::size_t constraints = 0; // of all kinds
    std::vector<fencing_level> fencing_levels{};

    const resource* find_resource(std::string_view id) const;
    const collection* find_collection(std::string_view id) const;
    const location* find_location(std::string_view id) const;
    // Names are compared as Pacemaker does it: case does not matter.
    const cluster_node* find_node(std::string_view name) const;
    // The node that a host of this name is: one of the two may be written without its domain.
    const cluster_node* node_of_host(std::string_view name) const;
    // Null: its controllers have said nothing of that host yet.
    const node_state* state_of_host(std::string_view name) const;
    // The host is a member: what it knows is what all know.
    bool has_joined(std::string_view name) const;
    // "true", "yes", "on", "y", "1", in any case; where nothing is said `unless_said`.
    bool is_on(const std::string& property, bool unless_said) const;
    // The name under which a property of fencing is configured, given the old one: what a person
    // has to change.
    std::string said_as(const std::string& property) const;
    // The clone that runs DRBD's resource of this name; null: none does.
    const collection* clone_of(std::string_view drbd_resource) const;
};

bool is_true(std::string_view value);

// `file`: for messages only.
result<configuration> parse_configuration(std::string_view text, const std::string& file);

} // namespace lockstep::cib

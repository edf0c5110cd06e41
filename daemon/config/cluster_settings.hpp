// What corosync.conf says, as the running corosync has it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/arbiter/record.hpp"

namespace lockstep::corosync {

struct cluster_node {
    arbiter::node_id id = 0;
    std::string name;    // empty: corosync.conf gives none
    std::string address; // ring0_addr
    std::uint32_t votes = 1;
    std::map<unsigned, std::string> links{}; // ringN_addr, by N

    friend bool operator==(const cluster_node&, const cluster_node&) = default;
};

// As the section "quorum" has them: what is not written there is false.
struct quorum_options {
    std::string provider; // empty: corosync counts no votes
    bool two_node = false;
    bool wait_for_all = false; // two_node implies it unless it is written to be off
    bool last_man_standing = false;
    bool auto_tie_breaker = false;
    bool allow_downscale = false;
    std::string device; // its model; empty: none
    std::string device_host;
    std::string device_algorithm;
    std::uint16_t device_port = 5403;
    std::uint32_t device_sync_timeout_ms = 30'000; // so long corosync waits for the device's vote

    friend bool operator==(const quorum_options&, const quorum_options&) = default;
};

struct cluster_settings {
    arbiter::node_id self = 0;
    std::string name;
    std::vector<cluster_node> nodes;       // in the order of corosync.conf
    std::chrono::milliseconds token{};     // the one in force
    std::chrono::milliseconds detection{}; // after so long the others know that a node is lost
    quorum_options quorum;
    std::uint16_t port = 5405; // of the first link
    bool is_encrypted = false;

    const cluster_node* find(arbiter::node_id id) const;
    // By name, or by number.
    std::optional<arbiter::node_id> named(const std::string& word) const;
    // For people: its name, or its number where it has none.
    std::string name_of(arbiter::node_id id) const;

    friend bool operator==(const cluster_settings&, const cluster_settings&) = default;
};

// What an administrator should know of these options: a sentence each.
std::vector<std::string> warnings(const cluster_settings& of);

// Why the daemons do not count the vote of the configured quorum device. Empty: they do, or there
// is none.
std::string why_device_is_ignored(const cluster_settings& of);

// Whether corosync would call these nodes quorate. `has_device`: they reach the quorum device.
bool would_be_quorate(const cluster_settings& of, const arbiter::node_set& nodes, bool has_device);

} // namespace lockstep::corosync

// corosync.conf as it stands on the disk: it can be looked at while corosync does not run, or runs
// with an older one.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::doctor {

struct corosync_node {
    std::string name;                   // empty: none is given
    std::string address;                // in the first network
    std::vector<std::string> addresses; // in all of them
    std::uint32_t id = 0;               // 0: none
    std::uint32_t votes = 1;
    std::string where; // FILE:LINE
};

struct corosync_conf {
    std::string file;
    std::vector<corosync_node> nodes;
    std::optional<std::chrono::milliseconds> token;
    std::optional<std::chrono::milliseconds> token_coefficient;
    std::optional<std::chrono::milliseconds> consensus;
    std::optional<std::chrono::milliseconds> join;
    std::string transport = "knet";
    std::string cluster_name;

    bool counts_votes = false; // there is a provider
    bool two_node = false;
    std::optional<bool> wait_for_all;
    bool last_man_standing = false;
    bool auto_tie_breaker = false;
    bool allow_downscale = false;
    bool has_device = false; // a quorum device
    std::string device_host;
    std::string device_algorithm = "ffsplit";
    std::uint32_t device_timeout_ms = 0; // 0: not written
    std::uint32_t device_sync_timeout_ms = 0;
    std::optional<std::uint32_t> expected_votes;

    // Whether lockstepd counts the vote of the quorum device.
    bool has_counted_device() const {
        return has_device && nodes.size() == 2 && device_algorithm == "ffsplit";
    }
    // Release 0.4.0 wrote twice `timeout`, which is too short for a qnetd before 3.0.1.
    bool has_sync_timeout_of_0_4() const {
        return device_timeout_ms != 0 && device_sync_timeout_ms == 2 * device_timeout_ms;
    }
    // It grows with the number of nodes.
    std::chrono::milliseconds whole_token() const;
    // After so long the others know that a node is lost.
    std::chrono::milliseconds detection() const;
    const corosync_node* find_node(std::string_view name) const;
};

// `file`: for messages only. An error names the place. What corosync refuses beyond its
// grammar it says itself: see corosync_refusal.hpp.
result<corosync_conf> parse_corosync_conf(std::string_view text, const std::string& file);

} // namespace lockstep::doctor

// Lets one of two voters keep the right to decide alone through its restarts. Pure.
//
// A node wins that right by the vote of the quorum device or by fencing the other, and stores it
// with the promise of its view. The right is valid only for the view that was promised last. The
// other node can win only after a common view, whose promise has ended the right on this disk.
//
// tests/model/arbitration.pml checks these rules with NODES=2.
#pragma once

#include <optional>

#include "daemon/arbiter/instant.hpp"
#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// Like configuration_record, this is the record of a removed resource, which earlier releases pass
// on. Their next promise ends the right. The epoch is the view, and the incarnation is the node.
constexpr const char* sole_voter_record = "/sole-voter";

// The only one of `voters` that the cluster lists, if it has half of the votes of two nodes.
std::optional<node_id> lone_half(const cluster_record& cluster, const node_set& voters);

resource_record right_to_decide_alone(node_id node, std::uint64_t view);
// `state` is that node's.
bool may_decide_alone(const ledger_state& state, node_id node);

// A right that a daemon finds at its start may come from an image of the machine, and have ended
// since. So the daemon first gives the other node and the quorum device the chance to answer.
class stored_right_wait {
public:
    enum class obstacle : std::uint8_t { none, no_link, device_refuses, join };

    // `join_time`: after so long corosync has found the nodes that it can reach.
    void network_changed(bool has_link, instant join_time, instant now);
    void group_changed(bool is_in_group, instant now);
    void device_connected(bool is_connected, instant now);
    void corosync_counted(bool is_quorate, instant now);
    void end() { has_ended_ = true; }

    // From this time on the right may be used, unless something changes.
    instant ends_at() const;
    obstacle waits_for() const;

private:
    // A switch with spanning tree forwards nothing for so long after a link has come up.
    static constexpr instant link_may_be_silent = 30'000'000'000;
    static constexpr instant least_join_time = 5'000'000'000;

    void follow_device(instant now);
    instant time_in_silence() const { return join_time_ + link_may_be_silent; }

    bool has_ended_ = false;
    bool has_link_ = true;
    bool is_in_group_ = false;
    bool is_connected_ = false; // to the device
    bool is_quorate_ = false;
    // The device has voted for the other node for longer than it takes to notice a dead one.
    bool is_contested_ = false;
    instant join_time_ = least_join_time;
    instant since_ = 0;
    instant refused_since_ = never;
};

} // namespace lockstep::arbiter

// Decides for each group by itself whether it stays, and which nodes are open to it otherwise.
//
// A group that runs leaves its node only for one of these reasons, in this order:
//   moved   an administrator has asked for it
//   failed  none of its resources can run there
//   apart   a rival on the same node has the better claim
//   with    another node could run all that runs now, and more
//   back    a preferred node can run it, and move-back is set
#pragma once

#include <string>
#include <vector>

#include "daemon/placement/groups.hpp"

namespace lockstep::placement {

struct node_option {
    node_id node = 0;
    std::size_t count = 0;     // of the members that could run there
    bool is_preferred = false; // by the last manual move
    std::uint64_t rank = 0;    // the sum of the members' ranks
};

struct group_outcome {
    std::optional<node_id> target{}; // unless the group gets one of `options`
    rule because = rule::stays;
    std::vector<node_option> options{}; // the best one first
    rule reason_to_move = rule::best;
    std::string related{};
    std::string shares_node{};
};

class group_judge {
public:
    group_judge(const cluster_input& input, const grouping& all) : input_(input), all_(all) {}

    // One outcome for each group. No option is a node that a rival has or was moved to.
    std::vector<group_outcome> judge_all();
    // After judge_all(): the other nodes that a running group could move to without a loss.
    std::vector<node_option> alternatives(const group& it) const;
    node_option option_on(const group& it, node_id node) const;
    const resource_input& first_of(const group& it) const;
    // The member whose record has a requested move; null if there is none.
    const resource_input* moving_member(const group& it) const;

private:
    void follow_request(const group& it, group_outcome& into) const;
    void judge_stopped(const group& it, group_outcome& into) const;
    void judge_running(const group& it, group_outcome& into) const;
    void consider_improvement(const group& it, std::vector<node_option> others,
                              group_outcome& into) const;
    std::vector<node_option> open_nodes(const group& it) const;
    const group* rival_on(const group& it, node_id node) const;
    const group* stronger_rival(const group& it) const;
    bool keeps_what_runs(const group& it, node_id node) const;
    const resource_input* gain_on(const group& it, node_id node) const;
    bool is_fixed(const group& it, const resource_input* except = nullptr) const;
    bool is_active_on(const group& it, node_id node) const;

    const cluster_input& input_;
    const grouping& all_;
    std::vector<group_outcome> outcomes_;
};

} // namespace lockstep::placement

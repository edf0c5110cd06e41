// Carries a plan out, meets the other nodes, and follows the first sync. Tells of each step on
// standard output.
#pragma once

#include <algorithm>
#include <string>

#include "daemon/cli/setup/plan.hpp"

namespace lockstep::setup {

result<> run_all(const std::vector<command>& commands);
result<> run_shell(const std::string& line);
result<> carry_out(const plan& what);

struct replica_states {
    std::vector<std::string> disks; // the first is this node's
    bool has_given_up = false;
    std::string tls_failure;

    bool are_all(std::string_view state) const {
        return !disks.empty() && std::ranges::count(disks, state) == std::ssize(disks);
    }
};

replica_states states_of(const std::string& resource);

// Whether the resource is connected and has data, and all nodes have their votes.
bool is_complete(const answers& wanted, const std::string& host);

// Waits for the others as long as they take. Only the first node changes anything.
result<> join_the_others(const plan& what, const answers& wanted, const std::string& host);
// The first node loads the clone, and all nodes wait until it is promoted.
result<> hand_over_to_pacemaker(const answers& wanted, const std::string& host);

result<> follow_sync(const std::string& resource);

} // namespace lockstep::setup

// Carries a plan out, meets the other nodes, and follows the first sync. Tells of each step on
// standard output.
#pragma once

#include <string>

#include "daemon/cli/setup/plan.hpp"

namespace lockstep::setup {

result<> run_all(const std::vector<command>& commands);
result<> run_shell(const std::string& line);
result<> carry_out(const plan& what);

// On the first node: waits for the peers, creates the records, and promotes a new disk by force.
result<> begin_first_sync(const answers& wanted, bool brings_data);

// Waits for the others as long as they take. Only the first node changes anything.
result<> join_the_others(const plan& what, const answers& wanted, const std::string& host);
// The first node loads the clone, and all nodes wait until it is promoted.
result<> hand_over_to_pacemaker(const answers& wanted, const std::string& host);

result<> follow_sync(const std::string& resource);

} // namespace lockstep::setup

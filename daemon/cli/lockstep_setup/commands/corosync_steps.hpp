// The steps that edit each node's own corosync.conf, and reload it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "daemon/cli/change/journal.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"

namespace lockstep::daemon {

result<std::vector<change::step>>
corosync_steps(const std::map<std::string, read_node::answer>& members, const std::string& text,
               const std::function<result<std::string>(const std::string&)>& edit);

// For a plan: what `edit` does to the file of one node.
std::string corosync_difference(const std::string& before,
                                const std::function<result<std::string>(const std::string&)>& edit);

} // namespace lockstep::daemon

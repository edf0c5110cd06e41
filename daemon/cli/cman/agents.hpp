// The agents that Pacemaker has on this machine. crmsh refuses a whole file for one line whose
// agent is not there, or does not have an option.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fencing/agent.hpp"

namespace lockstep::cman {

struct agent_here {
    bool is_missing = false;
    // None: it says nothing of its options, or there is no Pacemaker to ask.
    std::optional<fencing::agent_metadata> description;
};

struct pacemaker_here {
    // By Pacemaker's name: "ocf:heartbeat:IPaddr2", "stonith:fence_apc".
    std::function<agent_here(const std::string& agent)> find;
    bool has_fence_devices = false; // configured already
};

// The options by the names that the agent has for them today. `unknown`: those that it has not.
std::map<std::string, std::string> options_for(const agent_here& agent,
                                               const std::map<std::string, std::string>& given,
                                               std::vector<std::string>& unknown);

// Options that it can't do without, and that are not given.
std::vector<std::string> missing_options(const agent_here& agent,
                                         const std::map<std::string, std::string>& given);

} // namespace lockstep::cman

// Fence agents, as the fence-agents project defines them: what one says of itself, what it is told,
// and what its end means. Sans I/O.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/fencing/plan.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::fencing {

struct agent_metadata {
    struct parameter {
        bool required = false;
        bool has_default = false;
        std::string instead_of; // its old name, which is taken too
    };
    std::map<std::string, parameter> parameters;
    std::set<std::string> actions;
    bool is_on_automatic = false;     // a node needs the action `on` before it joins
    bool is_on_run_by_target = false; // only a node itself may run it

    bool needs_unfencing() const { return is_on_automatic || is_on_run_by_target; }
};

// What the action `metadata` prints. `agent`: for messages only.
result<agent_metadata> parse_agent_metadata(std::string_view text, const std::string& agent);

// What is wrong with the options, as far as the agent says which it has: a sentence each. `uses`:
// all that is added to the options of the device, by node.
std::vector<std::string> misfits(const agent_metadata& agent, const device& of,
                                 const std::vector<device_use>& uses);

// An agent that only cuts a node off from its storage gets no `reboot`, which would undo that.
power possible(power action, const agent_metadata* agent);

// What the agent reads: a line NAME=VALUE for each option. `agent`: none if it is not known.
std::string input_of(const device& of, const device_use& use, const std::string& node, power action,
                     const agent_metadata* agent);
std::string input_of(const device& of, const device_use& use, const std::string& node,
                     std::string_view action, const agent_metadata* agent);
std::string input_to_monitor(const device& of, const agent_options& added = {});

// Exit code 2 means that the device works and its outlet is off. With an error message it means
// bad arguments instead, such as a missing key file.
bool is_good_monitor(std::optional<int> exit_code, bool has_complained);

} // namespace lockstep::fencing

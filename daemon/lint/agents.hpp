// Asks the agents that a file names which parameters they have.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/lint/mistakes.hpp"

namespace lockstep::lint {

constexpr std::size_t meta_data_bytes_max = std::size_t{1} << 20U;

// Those of the steps `ocf` that have parameters, as "heartbeat:apache".
std::set<std::string> resource_agents_in(const std::vector<settings::statement>& statements);
daemon::program meta_data_program(const std::string& resource_agent);
// An agent that fails or describes no parameter stays unknown.
void note_meta_data(const std::string& agent, const daemon::child_end& end,
                    const std::string& printed, surroundings& into);

// Waits for each resource agent and fence agent of the statements.
void ask_agents(const std::vector<settings::statement>& statements, surroundings& into);

} // namespace lockstep::lint

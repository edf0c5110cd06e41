#include "daemon/cli/lockstep_setup/this_pacemaker.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>

#include "agent/drbdadm/handlers.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/pacemaker/cib/cibadmin.hpp"

namespace lockstep::daemon {

namespace {

constexpr const char* program_of_agents = "crm_resource";
constexpr std::chrono::seconds answers_within{30};

// What crmsh asks, too, before it takes a line.
cman::agent_here ask(const std::string& agent) {
    const finished_program said =
        run_to_end({{program_of_agents, "--show-metadata", agent}, {}, {}, answers_within});
    cman::agent_here installed;
    installed.is_missing = !said.good();
    if (auto description = fencing::parse_agent_metadata(said.output, agent)) {
        installed.description = *std::move(description);
    }
    return installed;
}

bool has_fence_devices() {
    const auto all = cib::query(answers_within);
    return all && std::any_of(all->resources.begin(), all->resources.end(),
                              [](const auto& each) { return each.agent.starts_with("stonith:"); });
}

} // namespace

cman::pacemaker_here pacemaker_of_this_node() {
    if (!drbdadm::can_be_run(program_of_agents)) {
        return {[](const std::string&) { return cman::agent_here(); }, false};
    }
    const auto known = std::make_shared<std::map<std::string, cman::agent_here>>();
    return {[known](const std::string& agent) {
                // Ours come with this program.
                if (agent.starts_with("ocf:lockstep:")) {
                    return cman::agent_here();
                }
                const auto found = known->find(agent);
                return found != known->end() ? found->second
                                             : known->emplace(agent, ask(agent)).first->second;
            },
            has_fence_devices()};
}

} // namespace lockstep::daemon

#include "daemon/cli/lint/agents.hpp"

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/fencing/agent.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::lint {

namespace {

constexpr std::chrono::seconds meta_data_limit{10};
constexpr std::size_t meta_data_bytes_max = std::size_t{1} << 20U;

void find_agents(const std::vector<settings::statement>& statements, bool of_fencing,
                 std::set<std::string>& into) {
    for (const settings::statement& each : statements) {
        const bool is_named = each.words.size() > 1;
        if (is_named &&
            (of_fencing ? each.name() == "agent" : each.name() == "ocf" && !each.block.empty())) {
            into.insert(each.words[1]);
        }
        find_agents(each.block, of_fencing, into);
    }
}

std::set<std::string> resource_agents_in(const std::vector<settings::statement>& statements) {
    std::set<std::string> all;
    find_agents(statements, false, all);
    std::erase_if(all, [](const std::string& each) {
        return each.find('/') != std::string::npos || each.starts_with('.');
    });
    return all;
}

daemon::program meta_data_program(const std::string& resource_agent) {
    const std::size_t colon = resource_agent.find(':');
    const std::string type = resource_agent.substr(colon + 1);
    services::service_step step;
    step.what = services::agent_step{resource_agent.substr(0, colon), type, type, {}};
    step.monitor_limit = meta_data_limit;
    daemon::program made = services::program_for(step, services::verb::look, true);
    made.words.back() = "meta-data";
    return made;
}

// Both kinds of agents describe their parameters in one format.
void ask(const std::string& agent, const daemon::program& question, surroundings& into) {
    const daemon::finished_program done = daemon::run_to_end(question, meta_data_bytes_max);
    into.parameters.erase(agent);
    if (const auto read = fencing::parse_agent_metadata(done.output, agent); read && done.good()) {
        for (const auto& [name, parameter] : read->parameters) {
            into.parameters[agent].insert(name);
        }
    }
}

} // namespace

void ask_resource_agents(const std::vector<settings::statement>& statements, surroundings& into) {
    for (const std::string& each : resource_agents_in(statements)) {
        ask(each, meta_data_program(each), into);
    }
}

void ask_agents(const std::vector<settings::statement>& statements, surroundings& into) {
    ask_resource_agents(statements, into);
    std::set<std::string> fence_agents;
    for (const settings::statement& each : statements) {
        if (each.name() == "fencing") {
            find_agents(each.block, true, fence_agents);
        }
    }
    for (const std::string& each : fence_agents) {
        ask(each, {{each}, "action=metadata\n", {}, meta_data_limit}, into);
    }
}

} // namespace lockstep::lint

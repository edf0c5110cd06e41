#include "daemon/cli/cman/agents.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace lockstep::cman {

namespace {

// Names of cman's first years, which no agent remembers, as those that followed them.
std::string_view remembered(std::string_view name) {
    constexpr std::pair<std::string_view, std::string_view> followed[] = {{"hostname", "ipaddr"},
                                                                          {"blade", "port"}};
    for (const auto& [before, after] : followed) {
        if (name == before) {
            return after;
        }
    }
    return name;
}

} // namespace

std::map<std::string, std::string> options_for(const agent_here& agent,
                                               const std::map<std::string, std::string>& given,
                                               std::vector<std::string>& unknown) {
    if (!agent.description) {
        return given;
    }
    const auto& known = agent.description->parameters;
    std::map<std::string, std::string> all;
    for (const auto& [name, value] : given) {
        const std::string_view old = known.contains(name) ? name : remembered(name);
        const auto successor = std::find_if(known.begin(), known.end(), [old](const auto& each) {
            return each.second.instead_of == old;
        });
        if (successor != known.end()) {
            all.emplace(successor->first, value);
        } else if (known.contains(name)) {
            all[name] = value; // the name of today goes before an old one
        } else {
            unknown.push_back(name);
        }
    }
    return all;
}

std::vector<std::string> missing_options(const agent_here& agent,
                                         const std::map<std::string, std::string>& given) {
    std::vector<std::string> all;
    if (agent.description) {
        for (const auto& [name, parameter] : agent.description->parameters) {
            if (parameter.required && !given.contains(name)) {
                all.push_back(name);
            }
        }
    }
    return all;
}

} // namespace lockstep::cman

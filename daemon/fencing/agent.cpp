#include "daemon/fencing/agent.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "agent/config/nearest.hpp"
#include "daemon/base/xml/xml.hpp"

namespace lockstep::fencing {

namespace {

using xml::attribute;
using xml::elements;
using xml::place_of;

// Which plug is the node's: the name of now, and the old one.
constexpr const char* plug = "plug";
constexpr const char* port = "port";

std::string lines_of(const agent_options& all) {
    std::string text;
    for (const auto& [name, value] : all) {
        text += fmt::format("{}={}\n", name, value);
    }
    return text;
}

bool is_required(const agent_metadata& agent, const char* name) {
    const auto parameter = agent.parameters.find(name);
    return parameter != agent.parameters.end() && parameter->second.required;
}

// By this name, by an old one, or by the one that took its place.
bool is_given(const agent_metadata& agent, const std::string& name, const agent_options& options) {
    const auto& parameter = agent.parameters.at(name);
    return options.contains(name) || options.contains(parameter.instead_of) ||
           std::any_of(agent.parameters.begin(), agent.parameters.end(), [&](const auto& each) {
               return each.second.instead_of == name && options.contains(each.first);
           });
}

std::string unknown_option(const agent_metadata& agent, const std::string& name) {
    std::vector<std::string_view> known;
    for (const auto& [each, parameter] : agent.parameters) {
        known.emplace_back(each);
    }
    const std::string_view meant = config::nearest(name, known);
    return meant.empty() ? fmt::format("it has no option '{}'", name)
                         : fmt::format("it has no option '{}': did you mean '{}'?", name, meant);
}

agent_options merged(const agent_options& first, const agent_options& over) {
    agent_options all = over;
    all.insert(first.begin(), first.end());
    return all;
}

} // namespace

result<agent_metadata> parse_agent_metadata(std::string_view text, const std::string& agent) {
    const std::string place = fmt::format("metadata of {}", agent);
    const auto document = xml::parse(text, place);
    if (!document) {
        return tl::unexpected(document.error());
    }
    const xmlNode* const root = xmlDocGetRootElement(document->get());
    agent_metadata made;
    for (const xmlNode* list : elements(root, "parameters")) {
        for (const xmlNode* each : elements(list, "parameter")) {
            auto& parameter = made.parameters[attribute(each, "name").value_or("")];
            parameter.required = attribute(each, "required") == "1";
            parameter.instead_of = attribute(each, "obsoletes").value_or("");
            for (const xmlNode* content : elements(each, "content")) {
                parameter.has_default = !attribute(content, "default").value_or("").empty();
            }
        }
    }
    for (const xmlNode* list : elements(root, "actions")) {
        for (const xmlNode* each : elements(list, "action")) {
            const std::string name = attribute(each, "name").value_or("");
            made.actions.insert(name);
            if (name == "on") {
                made.is_on_automatic = attribute(each, "automatic") == "1";
                made.is_on_run_by_target = attribute(each, "on_target") == "1";
            }
        }
    }
    made.parameters.erase("");
    if (made.parameters.empty()) {
        return fail("no parameter is described", place_of(root, place));
    }
    return made;
}

std::vector<std::string> misfits(const agent_metadata& agent, const device& of,
                                 const std::vector<device_use>& uses) {
    std::set<std::string> found;
    std::vector<device_use> all = uses;
    if (all.empty()) {
        all.push_back({of.name, {}, std::nullopt, of.where});
    }
    for (const device_use& use : all) {
        const agent_options options = merged(of.options, use.options);
        for (const auto& [name, value] : options) {
            if (!agent.parameters.contains(name)) {
                found.insert(unknown_option(agent, name));
            }
        }
        for (const auto& [name, parameter] : agent.parameters) {
            const bool is_ours = name == "action" || name == plug || name == port;
            if (parameter.required && !parameter.has_default && !is_ours &&
                !is_given(agent, name, options)) {
                found.insert(fmt::format("it needs the option '{}'", name));
            }
        }
    }
    return {found.begin(), found.end()};
}

power possible(power action, const agent_metadata* agent) {
    const bool can = agent == nullptr || agent->actions.empty() ||
                     (agent->actions.contains("reboot") && !agent->needs_unfencing());
    return action == power::reboot && !can ? power::off : action;
}

std::string input_of(const device& of, const device_use& use, const std::string& node, power action,
                     const agent_metadata* agent) {
    return input_of(of, use, node, name_of(action), agent);
}

std::string input_of(const device& of, const device_use& use, const std::string& node,
                     std::string_view action, const agent_metadata* agent) {
    agent_options all = merged(of.options, use.options);
    if (agent != nullptr && is_required(*agent, plug) && !all.contains(plug) &&
        !all.contains(port)) {
        all[plug] = node;
    }
    all["nodename"] = node;
    all["action"] = action;
    return lines_of(all);
}

std::string input_to_monitor(const device& of, const agent_options& added) {
    agent_options all = merged(of.options, added);
    all["action"] = "monitor";
    return lines_of(all);
}

bool is_good_monitor(std::optional<int> exit_code, bool has_complained) {
    return exit_code == 0 || (exit_code == 2 && !has_complained);
}

} // namespace lockstep::fencing

#include "daemon/fencing/plan.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agent/config/nearest.hpp"

namespace lockstep::fencing {

namespace {

constexpr std::array<std::pair<std::string_view, power>, 3> actions = {{
    {"off", power::off},
    {"on", power::on},
    {"reboot", power::reboot},
}};

// `option` is the old name of `action`, which every agent still takes.
constexpr std::array<const char*, 2> names_of_action = {"action", "option"};

// The action that is written among the options, and is not one any more.
result<std::optional<power>> take_action(agent_options& from, const std::string& where) {
    std::optional<power> found;
    for (const char* const name : names_of_action) {
        const auto named = from.find(name);
        if (named == from.end()) {
            continue;
        }
        found = power_called(named->second);
        if (!found) {
            return fail(fmt::format("'{}' turns no node off", named->second), where,
                        "the action is off, on or reboot");
        }
        from.erase(named);
    }
    return found;
}

// Each is a line of the agent's input: none may become two.
result<> check_options(const agent_options& of, const std::string& where) {
    for (const auto& [name, value] : of) {
        const bool fits = name.find_first_of("= \t\r\n#") == std::string::npos && !name.empty();
        if (!fits || value.find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos) {
            return fail(fmt::format("the option '{}' can't be handed to a fence agent", name),
                        where);
        }
    }
    return {};
}

template <class Named>
result<> check_names(const std::vector<Named>& all, const char* what) {
    std::set<std::string> seen;
    for (const Named& each : all) {
        if (!seen.insert(each.name).second) {
            return fail(fmt::format("the {} '{}' is there twice", what, each.name), each.where);
        }
    }
    return {};
}

tl::unexpected<error> unknown_device(const plan& of, const device_use& use) {
    std::vector<std::string_view> known;
    for (const device& each : of.devices) {
        known.emplace_back(each.name);
    }
    const std::string_view meant = config::nearest(use.device, known);
    return fail(fmt::format("there is no fence device '{}'", use.device), use.where,
                meant.empty() ? std::string("name one that is defined, or define it")
                              : fmt::format("did you mean '{}'?", meant));
}

} // namespace

const device* plan::find_device(const std::string& name) const {
    const auto found = std::find_if(devices.begin(), devices.end(),
                                    [&](const device& each) { return each.name == name; });
    return found != devices.end() ? &*found : nullptr;
}

const fenced_node* plan::find_node(const std::string& name) const {
    const auto found = std::find_if(nodes.begin(), nodes.end(),
                                    [&](const fenced_node& each) { return each.name == name; });
    return found != nodes.end() ? &*found : nullptr;
}

std::optional<power> power_called(std::string_view name) {
    for (const auto& [known, action] : actions) {
        if (known == name) {
            return action;
        }
    }
    return std::nullopt;
}

std::string_view name_of(power action) {
    for (const auto& [known, each] : actions) {
        if (each == action) {
            return known;
        }
    }
    return {};
}

result<> complete(plan& made) {
    std::map<std::string, std::optional<power>> actions_of;
    for (device& each : made.devices) {
        const auto action = take_action(each.options, each.where);
        const auto checked = check_options(each.options, each.where);
        if (!action || !checked) {
            return tl::unexpected(!action ? action.error() : checked.error());
        }
        actions_of[each.name] = *action;
    }
    std::vector<device_use*> uses;
    for (fenced_node& node : made.nodes) {
        for (method& way : node.methods) {
            for (device_use& use : way.uses) {
                uses.push_back(&use);
            }
        }
        for (device_use& use : node.unfence) {
            uses.push_back(&use);
        }
    }
    for (device_use* const use : uses) {
        if (made.find_device(use->device) == nullptr) {
            return unknown_device(made, *use);
        }
        const auto action = take_action(use->options, use->where);
        const auto checked = check_options(use->options, use->where);
        if (!action || !checked) {
            return tl::unexpected(!action ? action.error() : checked.error());
        }
        use->action = *action ? *action : actions_of[use->device];
    }
    auto named = check_names(made.devices, "fence device");
    return named ? check_names(made.nodes, "node") : named;
}

} // namespace lockstep::fencing

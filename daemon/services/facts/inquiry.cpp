#include "daemon/services/facts/inquiry.hpp"

#include <algorithm>
#include <array>
#include <sstream>

#include <nlohmann/json.hpp>

namespace lockstep::facts {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(subject, units, instances, mounts, addresses, all_addresses,
                                   resources, data_paths, local_files, group, is_pacemakers,
                                   is_running, serial)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(finding, kind, text, remedy)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(answer, serial, unexamined, findings, needs)

namespace {

std::string as_unit(const std::string& word) {
    return word.find('.') == std::string::npos ? word + ".service" : word;
}

// A command may leave the work to systemd, whose processes do not have its environment.
void add_units_started_by(const std::string& command, std::vector<std::string>& into) {
    constexpr std::string_view scripts = "/etc/init.d/";
    enum class place : std::uint8_t { elsewhere, before_verb, among_units } at = place::elsewhere;
    std::istringstream words(command);
    for (std::string word; words >> word;) {
        const std::size_t end = word.find_first_of(";&|<>()$`'\"");
        const bool is_redirection = word.find_first_of("<>") != std::string::npos;
        word = word.substr(0, end);
        if (word == "systemctl" || word.ends_with("/systemctl")) {
            at = place::before_verb;
        } else if (word.starts_with(scripts)) {
            into.push_back(word.substr(scripts.size()) + ".service");
        } else if (word.starts_with('-') || word.empty() || is_redirection) {
            // no unit
        } else if (at == place::among_units) {
            into.push_back(as_unit(word));
        } else if (at == place::before_verb) {
            at = word == "start" || word == "restart" ? place::among_units : place::elsewhere;
        }
        at = end != std::string::npos ? place::elsewhere : at;
    }
}

void add_agent(const services::agent_step& agent, subject& into) {
    const bool is_address = agent.provider == "heartbeat" && agent.type.starts_with("IP");
    for (const auto& [name, value] : agent.parameters) {
        if (is_address && (name == "ip" || name == "ipv6addr")) {
            into.addresses.push_back(value);
        } else if (agent.type == "Filesystem" && name == "directory") {
            into.mounts.push_back(value);
        }
    }
    if (!is_address && agent.provider != "lockstep" && agent.type != "drbd") {
        into.instances.push_back(agent.instance);
    }
}

template <class Value>
result<Value> value_in(std::string_view line) {
    try {
        return nlohmann::json::parse(line).get<Value>();
    } catch (const nlohmann::json::exception& wrong) {
        return fail(wrong.what());
    }
}

std::string line_of(const nlohmann::json& value) {
    return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

} // namespace

subject subject_of(std::span<const services::service_step> steps,
                   const services::service_declarations& declared) {
    subject made;
    made.data_paths = declared.data_paths;
    made.local_files = declared.local_files;
    std::ranges::transform(services::units_of(steps), std::back_inserter(made.units), as_unit);
    for (const services::service_step& step : steps) {
        if (const auto* const mount = std::get_if<services::mount_step>(&step.what)) {
            made.mounts.push_back(mount->directory);
        } else if (const auto* const agent = std::get_if<services::agent_step>(&step.what)) {
            add_agent(*agent, made);
        } else if (const auto* const command = std::get_if<services::command_step>(&step.what)) {
            made.instances.push_back(command->instance);
            add_units_started_by(command->start, made.units);
        }
    }
    std::erase(made.instances, "");
    made.all_addresses = made.addresses;
    std::erase_if(made.addresses, [&](const std::string& each) {
        return std::ranges::count(declared.unchecked_addresses, each) != 0;
    });
    return made;
}

std::string_view name_of(finding_kind kind) {
    constexpr std::array<std::string_view, 7> names = {
        "state-outside",    "mount-not-replicated",    "no-listener",      "file-system-errors",
        "file-system-full", "file-system-nearly-full", "file-system-hangs"};
    const auto index = static_cast<std::size_t>(kind);
    return index < names.size() ? names.at(index) : "unknown"; // the program may be newer
}

std::string to_line(const question& asked) {
    return line_of(asked);
}

std::string to_line(const answers& given) {
    return line_of(given);
}

result<question> question_in(std::string_view line) {
    return value_in<question>(line);
}

result<answers> answers_in(std::string_view line) {
    return value_in<answers>(line);
}

} // namespace lockstep::facts

#include "daemon/services/steps/pacemaker_steps.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::services {

namespace {

constexpr const char* data_paths_attribute = "lockstep-data-paths";
constexpr const char* local_files_attribute = "lockstep-local-files";
constexpr const char* unchecked_addresses_attribute = "lockstep-unchecked-addresses";

using step_kind = decltype(service_step::what);

step_kind ocf_step_for(const pacemaker_primitive& primitive, const std::string& provider,
                       const std::string& type) {
    if (!primitive.parameters) {
        return command_step{
            "/usr/lib/ocf/resource.d/" + provider + "/" + type, {}, {}, primitive.id};
    }
    const auto& all = *primitive.parameters;
    const auto parameter = [&all](const char* name, const char* otherwise) {
        return all.contains(name) ? all.at(name) : otherwise;
    };
    if (type == "Filesystem" && all.contains("directory")) {
        return mount_step{
            parameter("device", ""), all.at("directory"), parameter("fstype", "auto"), {}};
    }
    if (type == "drbdlinks") {
        return links_step{parameter("configfile", "/etc/drbdlinks.conf")};
    }
    return agent_step{provider, type, primitive.id, {all.begin(), all.end()}};
}

// None for the other classes, such as `service`, which Pacemaker resolves on each node.
std::optional<step_kind> step_kind_for(const pacemaker_primitive& primitive) {
    const std::string& agent = primitive.agent;
    const std::size_t first = agent.find(':');
    const std::string rest = agent.substr(first + 1);
    if (const std::size_t second = rest.find(':'); agent.starts_with("ocf:")) {
        return ocf_step_for(primitive, rest.substr(0, second), rest.substr(second + 1));
    }
    if (agent.starts_with("systemd:")) {
        return unit_step{rest};
    }
    if (agent.starts_with("lsb:")) {
        return command_step{
            rest.starts_with('/') ? rest : "/etc/init.d/" + rest, {}, {}, primitive.id};
    }
    return std::nullopt;
}

} // namespace

std::vector<service_step> steps_for(std::span<const pacemaker_primitive> service) {
    std::vector<service_step> all;
    for (const pacemaker_primitive& each : service) {
        if (auto what = step_kind_for(each)) {
            all.push_back({*std::move(what), each.id, {}});
        }
    }
    std::ranges::stable_sort(all, {}, [](const service_step& each) {
        return std::holds_alternative<mount_step>(each.what)   ? 0
               : std::holds_alternative<links_step>(each.what) ? 1
                                                               : 2;
    });
    return all;
}

std::map<std::string, std::string> meta_attributes_for(const service_declarations& declared) {
    const auto& commands = declared.data_paths;
    std::map<std::string, std::string> all{
        {data_paths_attribute, commands.size() > 1
                                   ? fmt::format("( {} )", fmt::join(commands, " ) && ( "))
                                   : fmt::format("{}", fmt::join(commands, ""))},
        {local_files_attribute, fmt::format("{}", fmt::join(declared.local_files, " "))},
        {unchecked_addresses_attribute,
         fmt::format("{}", fmt::join(declared.unchecked_addresses, " "))}};
    std::erase_if(all, [](const auto& each) { return each.second.empty(); });
    return all;
}

void add_declarations(const std::map<std::string, std::string>& meta, service_declarations& into) {
    for (const auto& [name, value] : meta) {
        // Each member of a group has the group's attributes.
        if (name == data_paths_attribute && !value.empty() &&
            std::ranges::count(into.data_paths, value) == 0) {
            into.data_paths.push_back(value);
        } else if (name == local_files_attribute || name == unchecked_addresses_attribute) {
            std::istringstream words(value);
            for (std::string word; words >> word;) {
                (name == local_files_attribute ? into.local_files : into.unchecked_addresses)
                    .push_back(word);
            }
        }
    }
}

} // namespace lockstep::services

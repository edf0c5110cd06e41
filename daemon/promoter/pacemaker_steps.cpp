#include "daemon/promoter/pacemaker_steps.hpp"

#include <algorithm>

namespace lockstep::promoter {

namespace {

using step_kind = decltype(service_step::what);

step_kind ocf_step_for(const pacemaker_primitive& primitive, const std::string& provider,
                       const std::string& type) {
    if (!primitive.parameters) {
        return command_step{"/usr/lib/ocf/resource.d/" + provider + "/" + type, {}, {}};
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
        return command_step{rest.starts_with('/') ? rest : "/etc/init.d/" + rest, {}, {}};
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

} // namespace lockstep::promoter

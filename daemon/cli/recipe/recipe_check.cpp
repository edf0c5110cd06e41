#include "daemon/cli/recipe/recipe_check.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "daemon/cli/recipe/service_texts.hpp"

namespace lockstep::recipe {

namespace {

using services::service_step;

// Empty for other steps.
std::string service_parameter(const service_step& step, std::string_view name) {
    const auto* const agent = std::get_if<services::agent_step>(&step.what);
    if (agent == nullptr || agent->provider != "lockstep" || agent->type != "service") {
        return {};
    }
    const auto found = std::ranges::find(
        agent->parameters, name, [](const auto& each) { return std::string_view(each.first); });
    return found != agent->parameters.end() ? found->second : "";
}

result<> check_devices(const recipe& what, const std::string& device, const std::string& resource) {
    for (const service_step& step : what.steps) {
        const auto* const mount = std::get_if<services::mount_step>(&step.what);
        const bool is_own = mount == nullptr || mount->device == device ||
                            mount->device == "/dev/drbd/by-res/" + resource ||
                            mount->device == "/dev/drbd/by-res/" + resource + "/0";
        if (!is_own && (&step == what.steps.data() || mount->device.starts_with("/dev/drbd"))) {
            return fail(fmt::format("this step mounts {}, but the resource {} has {}",
                                    mount->device, resource, device),
                        step.where, "write @device@ in its place");
        }
    }
    return {};
}

result<> check_links_step(const recipe& what, const std::string& resource) {
    const decltype(service_step::what) wanted = services::links_step{links_file_of(resource)};
    const auto links = std::ranges::find(what.steps, wanted, &service_step::what);
    if (what.links.empty()) {
        return {};
    }
    if (links == what.steps.end()) {
        return fail(
            fmt::format("{} would be copied, but no step links it, so the service would use "
                        "the node's own files",
                        what.links.front()),
            what.steps.front().where, "add after this step: links @links@;");
    }
    for (auto step = what.steps.begin(); step != links; ++step) {
        for (const std::string& unit : services::units_of({&*step, 1})) {
            if (std::ranges::count(what.disabled, unit) != 0) {
                return fail(fmt::format("{} would start before its files are linked", unit),
                            step->where, "move the step 'links' before this one");
            }
        }
    }
    return {};
}

} // namespace

result<> check_steps(const recipe& what, const std::string& device, const std::string& resource) {
    return check_devices(what, device, resource).and_then([&] {
        return check_links_step(what, resource);
    });
}

std::vector<std::string> required_units(const recipe& what) {
    std::vector<std::string> all;
    for (const service_step& step : what.steps) {
        const std::string words = " " + service_parameter(step, "units");
        for (const std::string& unit : services::units_of({&step, 1})) {
            const bool is_optional =
                words.find(" -" + unit.substr(0, unit.rfind('.'))) != std::string::npos;
            const std::size_t instance = unit.find('@');
            const std::string model =
                instance == std::string::npos
                    ? unit
                    : unit.substr(0, instance + 1) + unit.substr(unit.rfind('.'));
            const bool is_written = std::ranges::any_of(what.files, [&](const auto& each) {
                return each.first.ends_with("/" + unit) || each.first.ends_with("/" + model);
            });
            if (!is_optional && !is_written) {
                all.push_back(unit);
            }
        }
    }
    return all;
}

std::vector<health_check> health_checks(const recipe& what) {
    std::vector<health_check> all;
    for (const service_step& step : what.steps) {
        const std::string command = service_parameter(step, "check");
        if (const auto units = services::units_of({&step, 1}); !command.empty() && !units.empty()) {
            all.push_back({units.back(), command, step.monitor_limit, step.where});
        }
    }
    return all;
}

std::vector<service_step> without_checks(std::vector<service_step> steps) {
    std::erase_if(steps, [](const service_step& each) {
        const auto* const agent = std::get_if<services::agent_step>(&each.what);
        return agent != nullptr && agent->provider == "lockstep" && agent->type == "tickle";
    });
    for (service_step& step : steps) {
        if (!service_parameter(step, "check").empty()) {
            std::erase_if(
                std::get<services::agent_step>(step.what).parameters,
                [](const auto& each) { return each.first == "check" || each.first == "probe"; });
        }
    }
    return steps;
}

} // namespace lockstep::recipe

#include "daemon/services/facts/service_members.hpp"

#include "daemon/services/steps/step_program.hpp"

namespace lockstep::facts {

namespace {

bool is_cluster_program(const process& each) {
    return each.name.starts_with("lockstep") || each.name.starts_with("pacemaker") ||
           each.name.starts_with("drbd");
}

// A command may run an agent, so its own mark comes first.
std::string instance_in_environment(pid_t pid) {
    const std::vector<std::string> entries = environment_of(pid);
    for (const std::string_view prefix :
         {services::command_instance_entry, std::string_view("OCF_RESOURCE_INSTANCE=")}) {
        for (const std::string& each : entries) {
            if (each.starts_with(prefix)) {
                return each.substr(prefix.size());
            }
        }
    }
    return {};
}

} // namespace

void service_members::add(const std::string& resource, const unit_family& units,
                          const std::vector<std::string>& instances, const std::set<pid_t>& named) {
    for (const std::string& each : units.names) {
        units_.emplace(each, resource);
    }
    for (const std::string& each : instances) {
        instances_.emplace(each, resource);
    }
    for (const pid_t each : named) {
        named_.emplace(each, resource);
    }
}

service_members::origin service_members::origin_of(const process& member) {
    const bool is_in_manager =
        member.unit == "lockstepd.service" || member.unit == "pacemaker.service";
    // su gives the server a session of its own. The environment of other processes is not read,
    // because that waits for a process that hangs.
    if (instances_.empty() ||
        !(is_in_manager || member.unit == own_unit_ || member.unit.starts_with("session-c"))) {
        return {};
    }
    if (const auto [known, is_new] = origins_.try_emplace(member.pid); !is_new) {
        return known->second;
    }
    const auto parent = member.parent > 1 ? read_process(member.parent) : std::nullopt;
    origin found = parent ? origin_of(*parent) : origin{};
    if (found.is_managers || is_cluster_program(member)) {
        found = {.is_managers = true};
    } else if (found.instance.empty()) {
        found.instance = instance_in_environment(member.pid);
        found.unmarked_server = !found.instance.empty() || !is_in_manager ? 0
                                : member.parent == 1                      ? member.pid
                                                                          : found.unmarked_server;
    }
    return origins_[member.pid] = found;
}

std::vector<owner> service_members::owners_of(const process& member) {
    std::vector<owner> all;
    for (auto [each, end] = named_.equal_range(member.pid); each != end; ++each) {
        all.push_back({.resource = each->second, .name = member.name, .is_named = true});
    }
    // Lockstep's own units only tell an engine to start the processes that data-paths names.
    if (!all.empty() || member.unit.starts_with("lockstep-")) {
        return all;
    }
    const auto add = [&all](const auto& index, const auto& key, const std::string& name,
                            bool is_unit) {
        for (auto [each, end] = index.equal_range(key); each != end; ++each) {
            all.push_back({each->second, name, is_unit});
        }
    };
    add(units_, member.unit, member.unit, true);
    add(units_, socket_of_instance(member.unit), member.unit, true);
    if (all.empty()) {
        const origin from = origin_of(member);
        add(instances_, from.instance, from.instance, false);
        add(adopted_, from.unmarked_server, "", false);
    }
    return all;
}

} // namespace lockstep::facts

#include "daemon/services/steps/step_program.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "daemon/base/process/shell.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::services {

namespace {

using kind = step_end::kind;

constexpr std::string_view ocf_root = "/usr/lib/ocf";

// As the OCF's interface for agents defines them; systemctl and init scripts use some of them, too.
constexpr int exit_arguments = 2;
constexpr int exit_permission = 4;
constexpr int exit_not_installed = 5;
constexpr int exit_not_configured = 6;
constexpr int exit_not_running = 7;
constexpr int exit_running_promoted = 8;
// Of systemctl is-active.
constexpr int exit_inactive = 3;
constexpr int exit_no_unit = 4;

std::string name_of(verb what, std::string_view look) {
    return std::string(what == verb::start ? "start" : what == verb::stop ? "stop" : look);
}

std::vector<std::string> words_for(const mount_step& mount) {
    std::vector<std::string> words = {"mount", "-t", mount.type};
    if (!mount.options.empty()) {
        words.insert(words.end(), {"-o", mount.options});
    }
    words.insert(words.end(), {mount.device, mount.directory});
    return words;
}

// A unit that stands for others is started and stopped with them, which takes until the last one
// has ended; it runs as long as all of them do.
std::vector<std::string> words_for(const std::string& name, verb what,
                                   const collective_unit& unit) {
    constexpr const char* all_active = "for unit; do systemctl is-active \"$unit\" || exit; done";
    // At a shutdown the unit's stop is ordered behind lockstep-leave.service, which waits for us.
    constexpr const char* stop = "if [ \"$(systemctl is-system-running)\" = stopping ]; then "
                                 "set -- --job-mode=ignore-dependencies \"$@\"; fi; "
                                 "exec systemctl stop \"$@\"";
    std::vector<std::string> words = {"systemctl", name_of(what, "is-active"), name};
    if (what == verb::stop) {
        words = {"/bin/sh", "-c", stop, "stop", name};
    } else if (what == verb::look && unit.members.size() > 1) {
        words = {"/bin/sh", "-c", all_active, "is-active"};
    } else if (what == verb::look && !unit.members.empty()) {
        words.pop_back();
    }
    words.insert(words.end(), unit.members.begin(), unit.members.end());
    return words;
}

std::vector<std::string> environment_for(const agent_step& agent, std::chrono::seconds limit,
                                         std::chrono::seconds interval) {
    const auto milliseconds = [](std::chrono::seconds of) {
        return std::chrono::milliseconds(of).count();
    };
    std::vector<std::string> all = {
        fmt::format("OCF_ROOT={}", ocf_root),
        "OCF_RA_VERSION_MAJOR=1",
        "OCF_RA_VERSION_MINOR=1",
        "OCF_RESOURCE_INSTANCE=" + agent.instance,
        "OCF_RESOURCE_PROVIDER=" + agent.provider,
        "OCF_RESOURCE_TYPE=" + agent.type,
        fmt::format("OCF_RESKEY_CRM_meta_timeout={}", milliseconds(limit)),
        fmt::format("OCF_RESKEY_CRM_meta_interval={}", milliseconds(interval))};
    for (const auto& [name, value] : agent.parameters) {
        all.push_back(fmt::format("OCF_RESKEY_{}={}", name, value));
    }
    return all;
}

std::chrono::seconds limit_of(const service_step& step, verb what) {
    return what == verb::start  ? step.start_limit
           : what == verb::stop ? step.stop_limit
                                : step.monitor_limit;
}

kind agent_end(verb what, int code) {
    switch (code) {
    case 0:
        return kind::done;
    case exit_running_promoted:
        return what == verb::look ? kind::done : kind::failed;
    case exit_not_running:
        return what == verb::look   ? kind::not_running
               : what == verb::stop ? kind::done
                                    : kind::failed;
    case exit_arguments:
    case exit_permission:
    case exit_not_installed:
    case exit_not_configured:
        return kind::impossible;
    default:
        return kind::failed;
    }
}

kind unit_end(verb what, int code) {
    if (what == verb::look) {
        return code == 0                                       ? kind::done
               : code == exit_inactive || code == exit_no_unit ? kind::not_running
                                                               : kind::failed;
    }
    return code == 0                    ? kind::done
           : code != exit_not_installed ? kind::failed
           : what == verb::stop         ? kind::done
                                        : kind::impossible;
}

kind end_for(const service_step& step, verb what, int code) {
    // drbdlinks monitor ends as an agent does.
    if (std::holds_alternative<agent_step>(step.what) ||
        (std::holds_alternative<links_step>(step.what) && what == verb::look)) {
        return agent_end(what, code);
    }
    if (std::holds_alternative<unit_step>(step.what)) {
        return unit_end(what, code);
    }
    return code == 0 ? kind::done : what == verb::look ? kind::not_running : kind::failed;
}

// Agents mark the line that is for people; systemctl and others print it where results belong.
// The result goes to the log and to all nodes, so it is masked here.
std::string said_by(const program_slot::program_end& end) {
    constexpr std::string_view mark = "ocf-exit-reason:";
    daemon::child_end how = end.how;
    const std::size_t at = how.complaint.rfind(mark);
    if (at != std::string::npos) {
        const std::string marked = how.complaint.substr(at + mark.size());
        return settings::mask_command(marked.substr(0, marked.find('\n'))).text;
    }
    if (how.complaint.empty()) {
        how.complaint = end.printed.substr(0, end.printed.find('\n'));
    }
    return settings::mask_command(how.text()).text;
}

std::string missing_agent(const agent_step& agent) {
    return fmt::format(
        "there is no agent {}/resource.d/{}/{}: install the package resource-agents, "
        "or the one that has it",
        ocf_root, agent.provider, agent.type);
}

} // namespace

daemon::program program_for(const service_step& step, verb what, bool is_probe,
                            const collective_unit& unit) {
    daemon::program made;
    made.is_service = true;
    made.limit = limit_of(step, what);
    if (const auto* const mount = std::get_if<mount_step>(&step.what)) {
        made.words = words_for(*mount);
    } else if (const auto* const links = std::get_if<links_step>(&step.what)) {
        made.words = {"drbdlinks", "-c", links->file, name_of(what, "monitor")};
    } else if (const auto* const as_unit = std::get_if<unit_step>(&step.what)) {
        made.words = words_for(as_unit->unit, what, unit);
    } else if (const auto* const agent = std::get_if<agent_step>(&step.what)) {
        made.words = {fmt::format("{}/resource.d/{}/{}", ocf_root, agent->provider, agent->type),
                      name_of(what, "monitor")};
        const bool recurs = what == verb::look && !is_probe;
        made.environment = environment_for(
            *agent, limit_of(step, what), recurs ? step.monitor_interval : std::chrono::seconds(0));
    } else {
        const auto& command = std::get<command_step>(step.what);
        const daemon::program shell = daemon::shell_program(what == verb::start  ? command.start
                                                            : what == verb::stop ? command.stop
                                                                                 : command.monitor);
        made.words = shell.words;
        made.environment = shell.environment;
        made.environment.push_back(std::string(command_instance_entry) + command.instance);
    }
    return made;
}

step_end end_of(const service_step& step, verb what, const program_slot::program_end& end) {
    if (end.lacks_resources) {
        return {kind::not_attempted, end.how.complaint};
    }
    if (end.is_stuck) {
        return {kind::failed, "it was killed for taking too long, and does not end: it waits for a "
                              "device"};
    }
    if (end.how.exit_code) {
        const kind how = end_for(step, what, *end.how.exit_code);
        return {how, how == kind::done ? std::string() : said_by(end)};
    }
    const auto* const agent = std::get_if<agent_step>(&step.what);
    if (end.is_missing) {
        return {kind::impossible, agent != nullptr ? missing_agent(*agent) : end.how.complaint};
    }
    return {kind::failed, end.how.too_late ? fmt::format("not done within {} s: {}",
                                                         limit_of(step, what).count(), said_by(end))
                                           : said_by(end)};
}

} // namespace lockstep::services

#include "daemon/services/containers/project_health.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::containers {

namespace {

constexpr unsigned ends_in_a_row_max = 2;

bool has_ended(const container& it) {
    return it.status == "exited" || it.status == "stopped";
}

void examine_one(const container& it, duty& its, health& into) {
    const auto note = [&](const std::string& text, bool may_recover) {
        if (into.fault.empty() || (into.may_recover && !may_recover)) {
            into.fault = fmt::format("the container {} {}", it.name, text);
            into.may_recover = may_recover;
        }
    };
    if (!it.restart_policy.empty()) {
        its.restart_policy = it.restart_policy;
    }
    const std::time_t before = std::exchange(its.started, it.started);
    const bool is_done = has_ended(it) && it.exit_code == 0 &&
                         (its.restart_policy.empty() || its.restart_policy == "on-failure");
    if (is_done || (it.runs() && (before == 0 || before == it.started))) {
        its.ends_in_a_row = 0;
    } else if (it.runs() ||
               (!its.restart_policy.empty() && it.status != "paused" && it.status != "created")) {
        if (has_ended(it)) {
            into.ended.push_back(it.id);
            its.started = 0;
        }
        if (++its.ends_in_a_row > ends_in_a_row_max) {
            note("ends again and again", true);
        }
    } else {
        note(has_ended(it) ? fmt::format("has ended with the exit code {}", it.exit_code)
                           : "is " + it.status + ", and does not run",
             false);
    }
    if (it.runs() && it.is_unhealthy) {
        note("is unhealthy", true);
    }
}

} // namespace

health examine(std::span<const container> all, duties& expected) {
    if (expected.empty()) {
        for (const container& each : all) {
            if (!each.is_one_off) {
                expected[each.role()];
            }
        }
    }
    health made;
    for (auto& [role, its] : expected) {
        const auto found = std::ranges::find_if(all, [&wanted = role](const container& each) {
            return !each.is_one_off && each.role() == wanted;
        });
        if (found == all.end()) {
            return {fmt::format("the service {} has no container", role.substr(0, role.find('+'))),
                    false};
        }
        examine_one(*found, its, made);
    }
    if (made.fault.empty() && made.ended.empty() && std::ranges::none_of(all, &container::runs)) {
        return {"no container of the project runs", false};
    }
    return made;
}

std::string name_of(const container& it, const published_port& port) {
    return fmt::format("{}:{}", it.service, port.inside);
}

std::string fault_of_ports(std::span<const container> all, const std::set<std::string>& answering,
                           const std::set<std::string>& answered_before) {
    for (const container& it : all) {
        for (const published_port& each : it.ports) {
            const std::string name = name_of(it, each);
            if (it.runs() && !it.is_one_off && each.is_tcp && !answering.contains(name) &&
                (answering.empty() || answered_before.contains(name))) {
                return fmt::format("the published port {} of the container {} does not answer",
                                   each.outside, it.name);
            }
        }
    }
    return {};
}

} // namespace lockstep::containers

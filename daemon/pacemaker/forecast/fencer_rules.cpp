#include "daemon/pacemaker/forecast/fencer_rules.hpp"

#include <regex.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/pacemaker/cib/duration.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::forecast {

namespace {

using names = std::set<std::string>;

bool matches(const std::string& pattern, const std::string& name) {
    regex_t compiled;
    if (::regcomp(&compiled, pattern.c_str(), REG_EXTENDED | REG_NOSUB) != 0) {
        return false;
    }
    const bool is_found = ::regexec(&compiled, name.c_str(), 0, nullptr, 0) == 0;
    ::regfree(&compiled);
    return is_found;
}

bool is_for(const cib::fencing_level& level, const cib::configuration& all,
            const std::string& target) {
    const cib::cluster_node* const node = all.find_node(target);
    if (!level.target.empty()) {
        return node != nullptr && all.find_node(level.target) == node;
    }
    if (!level.target_pattern.empty()) {
        return matches(level.target_pattern, target);
    }
    return node != nullptr && node->attributes.contains(level.target_attribute) &&
           node->attributes.at(level.target_attribute) == level.target_value;
}

// The devices of each level, by its index.
using topology = std::map<std::uint32_t, names>;

// The fencer uses the levels of one selector: those that name the node, or else any that match.
std::vector<topology> topologies_for(const cib::configuration& all, const std::string& target) {
    std::map<std::string, topology> by_selector; // the empty one stands for the node's name
    for (const cib::fencing_level& each : all.fencing_levels) {
        std::istringstream devices(is_for(each, all, target) ? each.devices : "");
        for (std::string device; std::getline(devices, device, ',');) {
            by_selector[each.target_pattern + each.target_attribute][each.index].insert(device);
        }
    }
    std::vector<topology> found;
    for (const auto& [selector, levels] : by_selector) {
        if (selector.empty() || !by_selector.contains("")) {
            found.push_back(levels);
        }
    }
    return found;
}

std::string property(const cib::configuration& all, const char* name) {
    const auto found = all.properties.find(name);
    return found != all.properties.end() ? found->second : "";
}

// With a watchdog, a lost node fences itself.
bool has_watchdog(const cib::configuration& all) {
    return all.is_on("have-watchdog", false) &&
           property(all, "stonith-watchdog-timeout").find_first_of("123456789") !=
               std::string::npos;
}

// How long the fencer waits for the watchdog. A negative property stands for twice SBD's timeout.
// Zero: the fencer does not count on the watchdog. None: the time is written in an unknown way.
std::optional<std::chrono::milliseconds> watchdog_wait(const cib::configuration& all,
                                                       std::chrono::milliseconds sbd_timeout) {
    const std::string written = property(all, "stonith-watchdog-timeout");
    return written.starts_with('-') ? 2 * sbd_timeout : cib::duration_of(written);
}

// Before Pacemaker 2.1.8, the fencer gives up after 1.2 times stonith-timeout, also while it waits
// for a watchdog. Each repetition then fails in the same way.
bool gives_up_before(const cib::configuration& all, std::chrono::milliseconds wait) {
    const auto limit =
        cib::duration_of(property(all, "stonith-timeout")).value_or(std::chrono::seconds(60));
    return ::strverscmp(property(all, "dc-version").c_str(), "2.1.8") < 0 && wait >= limit * 6 / 5;
}

// Empty if a level would succeed.
names missing_devices(const topology& levels, const names& usable) {
    names missing;
    for (const auto& [index, devices] : levels) {
        if (std::ranges::includes(usable, devices)) {
            return {};
        }
        std::ranges::set_difference(devices, usable, std::inserter(missing, missing.end()));
    }
    return missing;
}

} // namespace

std::string why_unfenceable(const cib::configuration& all, const scheduler_report& now,
                            const std::string& target, const names& offered,
                            bool are_both_halves_quorate, std::chrono::milliseconds sbd_timeout) {
    const auto wait = watchdog_wait(all, sbd_timeout);
    const bool lacks_wait = wait == std::chrono::milliseconds::zero();
    names usable =
        has_watchdog(all) && !lacks_wait && !are_both_halves_quorate ? names{"watchdog"} : names{};
    for (const scheduler_report::instance& each : now.instances) {
        if (each.is_fencing_device && each.is_working && !each.is_disabled &&
            offered.contains(each.id)) {
            usable.insert(each.id);
        }
    }
    for (const topology& each : topologies_for(all, target)) {
        if (const names missing = missing_devices(each, usable); !missing.empty()) {
            return fmt::format("each fencing level of {} has a fencing device that no other node "
                               "can use: {}",
                               target, fmt::join(missing, ", "));
        }
    }
    if (usable == names{"watchdog"} && wait && gives_up_before(all, *wait)) {
        return fmt::format(
            "its fencing ends before the wait for the watchdog does: set the property "
            "stonith-timeout higher than {} s",
            std::chrono::ceil<std::chrono::seconds>(*wait).count());
    }
    if (usable.empty() && has_watchdog(all) && lacks_wait) {
        return "a negative stonith-watchdog-timeout has no effect without SBD_WATCHDOG_TIMEOUT: "
               "set the property to twice the timeout of SBD's watchdog";
    }
    if (usable.empty() && has_watchdog(all)) {
        return "a watchdog resets only a node without quorum, and with two_node both have it: add "
               "a quorum device";
    }
    return usable.empty()
               ? fmt::format("no fencing device runs for {} that another node can use", target)
               : "";
}

std::uint32_t fencing_digest(const cib::configuration& all) {
    std::string text;
    names devices;
    for (const cib::resource& each : all.resources) {
        if (!each.agent.starts_with("stonith:")) {
            continue;
        }
        devices.insert({each.id, each.parent});
        const cib::collection* const parent = all.find_collection(each.parent);
        text += fmt::format("{} {} {} {}", each.id, each.agent, each.meta,
                            parent != nullptr ? parent->meta : cib::values{});
        // The digest is shown to all users, so it covers no parameter that may be a password.
        for (const auto& [name, value] : each.parameters) {
            text += name + (name.starts_with("pcmk_") ? value : "");
        }
    }
    for (const cib::location& each : all.locations) {
        if (devices.contains(each.resource)) {
            text += fmt::format("{} {} {} {}", each.id, each.resource, each.node, each.score);
        }
    }
    return crc32c(std::as_bytes(std::span(text)));
}

std::map<std::string, std::string> fencing_hosts(const cib::configuration& all) {
    std::map<std::string, std::string> found;
    for (const cib::resource& each : all.resources) {
        for (const char* key : {"ip", "ipaddr", "hostname"}) {
            if (each.agent.starts_with("stonith:") && each.parameters.contains(key)) {
                found.emplace(each.parameters.at(key), each.id);
            }
        }
    }
    return found;
}

} // namespace lockstep::forecast

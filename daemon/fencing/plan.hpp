// Which devices there are to turn nodes off, and in which order they are tried for each node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::fencing {

// What is asked of a device, by the names that fence agents have for it.
enum class power : std::uint8_t { off, on, reboot };

using agent_options = std::map<std::string, std::string>; // as the agent's manual calls them

struct device {
    std::string name;
    std::string agent; // a program: fence_ipmilan
    agent_options options;
    std::string where; // FILE:LINE
};

struct device_use {
    std::string device;          // its name
    agent_options options;       // added to the device's, or in place of them: the plug of the node
    std::optional<power> action; // none: the plan's
    std::string where;           // FILE:LINE
};

// One way to turn a node off. All of its devices must succeed: those of two power supplies.
struct method {
    std::string name;
    std::vector<device_use> uses;
};

struct fenced_node {
    std::string name;            // corosync's
    std::vector<method> methods; // in the order in which they are tried
    // The others wait so long before they fence it: it wins where two fence each other.
    std::chrono::seconds delay{};
    std::string where;                 // FILE:LINE
    std::vector<device_use> unfence{}; // the node itself runs `on` for them, as cluster.conf says
};

struct plan {
    std::string source; // the file that names the devices; empty: none does
    std::vector<device> devices;
    std::vector<fenced_node> nodes;
    power action = power::reboot;             // or off
    unsigned retries = 1;                     // of all methods of a node, after the first time
    std::chrono::seconds limit{60};           // of each run of an agent
    std::chrono::seconds monitor_interval{8}; // 0: the devices are not looked at
    bool pacemaker = true; // its fencer is asked first, where it runs and has a device for the node

    const device* find_device(const std::string& name) const;
    const fenced_node* find_node(const std::string& name) const;
};

std::optional<power> power_called(std::string_view name);
std::string_view name_of(power action);

// What was read from a file becomes a plan that can be carried out: each use of a device finds it,
// and the action that is an option of its. An error names the place.
result<> complete(plan& made);

} // namespace lockstep::fencing

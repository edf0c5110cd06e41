// What lockstepd asks the program lockstep-facts, and what that program answers. Pure.
//
// lockstepd writes the question to a file and sends question_signal. The program prints a line
// with the answers that have changed, and an empty one every heartbeat_interval.
#pragma once

#include <chrono>
#include <csignal>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/service_settings.hpp"

namespace lockstep::facts {

constexpr int question_signal = SIGURG; // a program that has just started ignores it
constexpr std::chrono::seconds heartbeat_interval{2};

// The service of a resource. On a standby it has no units and no instances.
struct subject {
    std::vector<std::string> units;
    // The instances of its agents and commands, as their processes have them in the environment.
    std::vector<std::string> instances;
    std::vector<std::string> mounts;    // directories
    std::vector<std::string> addresses; // those at which it must listen
    std::vector<std::string> all_addresses;
    // Its own resource, and those that run before it on the same node.
    std::set<std::string> resources;
    std::vector<std::string> data_paths;
    std::vector<std::string> local_files;
    std::string group; // the services of one group may listen at each other's addresses
    bool is_pacemakers = false;
    bool is_running = false;
    std::uint64_t serial = 0; // an answer repeats it

    bool is_empty() const { return units.empty() && instances.empty() && mounts.empty(); }
    bool operator==(const subject&) const = default;
};

subject subject_of(std::span<const services::service_step> steps,
                   const services::service_declarations& declared);

enum class finding_kind : std::uint8_t {
    state_outside,
    mount_not_replicated,
    no_listener,
    file_system_errors,
    file_system_full,
    file_system_nearly_full,
    file_system_hangs,
};

// As `lockstep status --json` spells it.
std::string_view name_of(finding_kind kind);

struct finding {
    finding_kind kind = finding_kind::state_outside;
    std::string text;
    std::string remedy;

    bool operator==(const finding&) const = default;
};

struct answer {
    std::uint64_t serial = 0;
    std::string unexamined; // why the findings may be incomplete; empty: they are not
    std::vector<finding> findings;
    std::set<std::string> needs{}; // see data_report

    bool operator==(const answer&) const = default;
};

// Both by resource.
using question = std::map<std::string, subject>;
using answers = std::map<std::string, answer>;

std::string to_line(const question& asked);
std::string to_line(const answers& given);
result<question> question_in(std::string_view line);
result<answers> answers_in(std::string_view line);

} // namespace lockstep::facts

// What a command of `data-paths` prints about its service; lockstep.conf(5) lists the lines. Pure.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::facts {

constexpr std::size_t data_report_bytes_max = std::size_t{1} << 20U;
// The needs travel in each report of the node's health.
constexpr std::size_t needs_bytes_max = std::size_t{32} << 10U;
// The command finds the addresses of the service in this variable, separated by blanks.
constexpr const char* addresses_variable = "LOCKSTEP_ADDRESSES";

// The command knows that a failover would not bring these data along.
struct unreplicated {
    std::string path;
    std::string text;
    std::string remedy;

    bool operator==(const unreplicated&) const = default;
};

struct data_report {
    std::vector<std::string> paths{};
    // `add` copies these without a link, because a step of the service uses the copy by itself.
    std::vector<unreplicated> copies{};
    // `add` cannot move these. The path is the one that the service sees.
    std::vector<unreplicated> faults{};
    std::set<pid_t> processes{};       // they work for the service outside its units
    std::set<std::string> listening{}; // addresses at which it answers without a socket of its own
    std::set<std::string> needs{};     // of each node; conf/recipe-helpers/needs checks them
    // The owners of its files are numbers that mean nothing on the node, as in a container.
    bool has_own_users = false;

    void add(const data_report& more);
    bool operator==(const data_report&) const = default;
};

result<data_report> parse_data_report(std::string_view printed);
// Fails for a path that would not be read back as it is.
result<std::string> to_text(const data_report& report);

} // namespace lockstep::facts

#include "daemon/cli/lockstep/command_help.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agent/config/nearest.hpp"
#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

void group_commands(CLI::App& program) {
    const std::vector<std::pair<const char*, std::vector<const char*>>> tasks = {
        {"See the state", {"status", "explain", "log", "history", "doctor", "report"}},
        {"Move and control services",
         {"promote", "demote", "evict", "rebalance", "restart", "hold", "maintenance", "release"}},
        {"Maintain a node", {"drain", "standby", "online", "leave"}},
        {"Back up and test", {"snapshot", "rehearse"}},
        {"Repair", {"force-majority", "fence", "scrub", "divergence", "takeover", "rollback"}},
        {"Set up and configure",
         {"reload", "setup", "join", "add", "apply", "versions", "certificates", "from-cman"}},
        {"Change the cluster",
         {"invite", "add-quorum-device", "add-fencing", "replicas", "grow", "retire", "shutdown",
          "change"}},
        {"Change the cluster's records", {"init", "add-node", "remove-node", "create", "remove"}}};
    for (CLI::App* const each : program.get_subcommands({})) {
        each->group("");
    }
    for (const auto& [task, names] : tasks) {
        for (const char* const name : names) {
            program.get_subcommand(name)->group(task);
        }
    }
    program.add_flag_callback(
        "--help-all",
        [&program] {
            for (CLI::App* const each : program.get_subcommands({})) {
                if (each->get_group().empty()) {
                    each->group("For systemd units, drbdadm and the handlers of drbd.conf");
                }
            }
            throw CLI::CallForHelp();
        },
        "also lists the commands that other programs call");
}

int report_usage(const CLI::App& program, const CLI::ParseError& wrong) {
    const std::vector<std::string> unknown = program.remaining();
    if (wrong.get_exit_code() == 0 || !program.get_subcommands().empty() || unknown.empty() ||
        unknown.front().starts_with('-')) {
        return program.exit(wrong);
    }
    std::vector<std::string_view> known;
    for (const CLI::App* const each : program.get_subcommands({})) {
        known.emplace_back(each->get_name());
    }
    const std::string_view meant = config::nearest(unknown.front(), known);
    fmt::print(stderr, "lockstep: there is no command '{}'\n  -> {}\n",
               printable_line(unknown.front()),
               meant.empty() ? "lockstep --help lists the commands"
                             : fmt::format("did you mean 'lockstep {}'?", meant));
    return wrong.get_exit_code();
}

} // namespace lockstep::daemon

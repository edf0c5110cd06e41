// lockstep takeover and lockstep rollback: disaster recovery on a distant copy, without lockstepd.
#include <ctime>
#include <filesystem>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdsetup/engines.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/disaster_recovery/assessment.hpp"

namespace {

using namespace lockstep;
using words = std::vector<std::string>;

constexpr int exit_not_confirmed = 2;

words meta_command(const control::snapshot& state, const control::volume_snapshot& volume,
                   const words& verb) {
    const std::string index = volume.meta_index == "flexible" ? "flex-external" : volume.meta_index;
    words all{"drbdmeta", std::to_string(volume.minor), state.is_mesh ? "v09" : "v08",
              volume.meta_device, index};
    all.insert(all.end(), verb.begin(), verb.end());
    return all;
}

// The connections stay down, or a returning source would resync the disks before they are used.
std::vector<words> steps_for(const control::snapshot& state, bool promotes) {
    std::vector<words> steps;
    for (const control::connection_snapshot& each : state.connections) {
        if (each.has_net && each.state != state::connection::standalone && !each.is_linked()) {
            steps.push_back(each.peer ? words{"drbdsetup", "disconnect", state.resource,
                                              std::to_string(each.peer->node_id)}
                                      : words{"drbdadm", "disconnect", state.resource});
        }
    }
    steps.push_back({"drbdadm", "detach", state.resource});
    for (const control::volume_snapshot& each : state.volumes) {
        steps.push_back(meta_command(state, each, {"apply-al"}));
        if (takeover::needs_rollback(state)) {
            steps.push_back(
                meta_command(state, each, {"roll-back", each.backing_device, each.undo_file}));
        }
        if (promotes) {
            steps.push_back(meta_command(
                state, each, {"await-discard", std::to_string(takeover::lost_nodes(state))}));
        }
    }
    steps.push_back({"drbdadm", "attach", state.resource});
    if (promotes && state.is_mesh) {
        steps.push_back({"drbdsetup", "resource-options", state.resource, "--quorum=off"});
    }
    if (promotes) {
        steps.push_back({"drbdadm", "primary", "--force", state.resource});
    }
    return steps;
}

result<> carry_out(words step) {
    const std::string text = fmt::format("{}", fmt::join(step, " "));
    fmt::print("+ {}\n", text);
    std::fflush(stdout);
    std::error_code ignored;
    step.front() = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path() /
                   "../../sbin" / step.front();
    const daemon::finished_program ended =
        daemon::run_to_end({std::move(step), {}, {"LOCKSTEP_VERSION_AS_FOUND=1"}});
    if (!ended.good()) {
        return fail(ended.end.text(), text,
                    "correct the cause, run drbdadm attach if the disks are detached, and repeat "
                    "this command");
    }
    return {};
}

result<int> run(const control::snapshot& state, bool promotes, bool is_confirmed) {
    const auto text =
        takeover::assess(state, promotes, static_cast<std::uint64_t>(std::time(nullptr)));
    if (!text) {
        return tl::unexpected(text.error());
    }
    fmt::print("{}", *text);
    if (!is_confirmed) {
        fmt::print("Nothing was changed. Repeat the command with --yes to go on.\n");
        return exit_not_confirmed;
    }
    for (const words& step : steps_for(state, promotes)) {
        if (const auto done = carry_out(step); !done) {
            return tl::unexpected(done.error());
        }
    }
    fmt::print(
        "{}\n",
        !promotes ? "The disks are consistent, and Outdated."
        : state.is_mesh
            ? "This node is Primary. Set quorum off in its drbd.conf, or the next adjust or boot "
              "suspends I/O. disaster-recovery.md describes the way back."
            : "This node is Primary. disaster-recovery.md describes the way back.");
    return 0;
}

} // namespace

int main(int argc, char** argv) try {
    std::string resource;
    bool is_confirmed = false;
    CLI::App program("", "lockstep");
    program.require_subcommand(1);
    CLI::App* const takeover = program.add_subcommand(
        "takeover", "makes a distant copy Primary after the loss of the other site");
    CLI::App* const rollback =
        program.add_subcommand("rollback", "returns a sync target to its last consistent state");
    for (CLI::App* const each : {takeover, rollback}) {
        each->add_option("RESOURCE", resource, "its name")->required();
        each->add_flag("--yes", is_confirmed, "does it, instead of only saying what would be lost");
    }
    CLI11_PARSE(program, argc, argv);
    const auto code = drbdsetup::engines{control::runtime_directory{}}
                          .of_resource(resource)
                          .and_then([](const auto& client) { return client->look(); })
                          .and_then([&](const control::snapshot& state) {
                              return run(state, takeover->parsed(), is_confirmed);
                          });
    if (!code) {
        fmt::print(stderr, "lockstep: {}: {}\n", resource, code.error().text());
    }
    return code.value_or(1);
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep: %s\n", problem.what());
    return 1;
}

// lockstep scrub: compares all replicas of a resource, and repairs what a majority agrees on.
#include <algorithm>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/drbdsetup/engines.hpp"
#include "agent/scrub/resource_scrub.hpp"

namespace {

using namespace lockstep;

int scrub_named(const drbdsetup::engines& local, const std::string& name, bool is_one_of_all,
                const scrub::settings& how) {
    const auto engine = local.of_resource(name);
    const auto state = engine.and_then([](const auto& client) { return client->look(); });
    if (!state) {
        fmt::print(stderr, "lockstep: {}: {}\n", name, state.error().text());
        return scrub::exit_incomplete;
    }
    if (is_one_of_all && !scrub::is_responsible(*state)) {
        fmt::print("{}: left to another node\n", name);
        return scrub::exit_equal;
    }
    return scrub::scrub_resource(**engine, *state, how);
}

} // namespace

int main(int argc, char** argv) {
    std::string resource;
    scrub::settings how;
    CLI::App program("", "lockstep");
    program.require_subcommand(1);
    CLI::App& command =
        *program.add_subcommand("scrub", "compares all replicas, and repairs by majority");
    command
        .add_option("RESOURCE", resource, "its name; all: those that this node is responsible for")
        ->required();
    command
        .add_option("--rate", how.bytes_per_second,
                    "reads at most this much per second, such as 100M")
        ->transform(CLI::AsSizeValue(false).description(""));
    command.add_flag("--from-start", how.from_start, "does not continue an interrupted scrub");
    command.add_option("--state-directory", how.state_directory,
                       "holds the position of an interrupted scrub");
    CLI11_PARSE(program, argc, argv);
    const drbdsetup::engines local{control::runtime_directory{}};
    if (resource != "all" || local.where().forbidden()) {
        return scrub_named(local, resource, false, how);
    }
    int worst = scrub::exit_equal;
    for (const drbdsetup::sighting& each : local.look_at_all()) {
        worst = std::max(worst, scrub_named(local, each.resource, true, how));
    }
    return worst;
}

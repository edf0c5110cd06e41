#include "daemon/cli/lockstep_setup/commands/freeze_command.hpp"

#include <fcntl.h>

#include <algorithm>
#include <csignal>
#include <random>

#include <fmt/format.h>

#include "agent/drbdsetup/engines.hpp"
#include "agent/freeze/freeze.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::chrono::seconds frozen_max{10};

std::string freeze_name(std::uint64_t id) {
    return fmt::format("freeze-{:016x}", id);
}

result<control::snapshot> engine_state(const std::string& resource) {
    return drbdsetup::engines{control::runtime_directory{}}.of_resource(resource).and_then(
        [](const auto& client) { return client->look(); });
}

result<std::vector<dev_t>> mounted_devices_of(const std::string& resource) {
    const owned_fd proc(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const auto state = engine_state(resource);
    const auto table = mounts::read_mount_table(proc.get());
    if (!state || !table) {
        return tl::unexpected(state ? table.error() : state.error());
    }
    std::vector<dev_t> all;
    for (const control::volume_snapshot& each : state->volumes) {
        const dev_t device = mounts::number_of_device(fmt::format("/dev/drbd{}", each.minor));
        if (std::ranges::count(*table, device, &mounts::mount_entry::device) != 0) {
            all.push_back(device);
        }
    }
    return all.empty() ? fail("the Primary has no mounted file system of it", resource,
                              "leave --freeze out")
                       : result<std::vector<dev_t>>(all);
}

// Empty for this node, which needs no daemon.
result<std::string> other_primary_of(const std::string& resource) {
    if (const auto state = engine_state(resource); state && state->role == state::role::primary) {
        return "";
    }
    const auto cluster = setup::present_status();
    const auto* const found = cluster ? cluster->find(resource) : nullptr;
    for (const auto& each : found != nullptr ? found->replicas : decltype(found->replicas){}) {
        if (each.primary) {
            return each.node;
        }
    }
    return fail("lockstepd knows of no Primary", resource,
                "run this on the Primary, or surround it with fsfreeze there");
}

} // namespace

result<> freeze_file_systems::run(const apply_here_options& /*how*/) const {
    return mounted_devices_of(resource).and_then([this](const std::vector<dev_t>& devices) {
        return freeze::begin_freeze({devices, frozen_max, freeze_name(id)})
            .map([](const owned_fd&) {})
            .map_error([this](const error& why) {
                return error{why.what, resource, {}};
            });
    });
}

result<> thaw_file_systems::run(const apply_here_options& /*how*/) const {
    return freeze::end_freeze(freeze_name(id))
               ? result<>{}
               : fail("the file systems have thawed before the snapshot was taken", {},
                      "try again");
}

result<> freeze_until_end_of_input(const std::string& resource) {
    std::random_device random;
    const std::uint64_t id = std::uniform_int_distribution<std::uint64_t>()(random);
    ::signal(SIGINT, SIG_IGN); // it ends the caller, and so the input
    ::signal(SIGPIPE, SIG_IGN);
    return other_primary_of(resource).and_then([&](const std::string& node) {
        const auto on_primary = [&node](const auto& what) {
            return node.empty() ? what.run({}) : cluster_link().order(what, {node});
        };
        return on_primary(freeze_file_systems{resource, id}).and_then([&] {
            fmt::print("\n");
            std::fflush(stdout);
            [[maybe_unused]] const auto ignored = read_text(STDIN_FILENO, "standard input");
            return on_primary(thaw_file_systems{id});
        });
    });
}

} // namespace lockstep::daemon

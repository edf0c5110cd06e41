#include "daemon/cli/lockstep_setup/commands/freeze_command.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <csignal>
#include <random>
#include <thread>

#include <fmt/format.h>

#include "agent/drbdsetup/engines.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/private_lock.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::chrono::seconds frozen_max{10};

// Whoever removes this file has ended the freeze.
std::string freeze_mark(std::uint64_t id) {
    return fmt::format("freeze-{:016x}", id);
}

result<control::snapshot> engine_state(const std::string& resource) {
    return drbdsetup::engines{control::runtime_directory{}}.of_resource(resource).and_then(
        [](const auto& client) { return client->look(); });
}

// One for each mounted volume.
result<std::vector<std::string>> mount_points_of(const std::string& resource) {
    const owned_fd proc(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const auto state = engine_state(resource);
    const auto table = mounts::read_mount_table(proc.get());
    if (!state || !table) {
        return tl::unexpected(state ? table.error() : state.error());
    }
    std::vector<std::string> all;
    for (const control::volume_snapshot& each : state->volumes) {
        const dev_t device = mounts::number_of_device(fmt::format("/dev/drbd{}", each.minor));
        if (const auto found = std::ranges::find(*table, device, &mounts::mount_entry::device);
            found != table->end()) {
            all.push_back(found->target);
        }
    }
    return all.empty() ? fail("the Primary has no mounted file system of it", resource,
                              "leave --freeze out")
                       : result<std::vector<std::string>>(all);
}

// Standard output tells the caller of a failure, and its end of the success.
[[noreturn]] void hold_frozen(const std::vector<std::string>& directories,
                              const std::string& mark) {
    ::setsid();
    for (const int each : {SIGTERM, SIGPIPE, SIGHUP}) {
        ::signal(each, SIG_IGN);
    }
    std::vector<owned_fd> frozen;
    for (const std::string& each : directories) {
        owned_fd directory(::open(each.c_str(), O_RDONLY | O_CLOEXEC));
        if (::ioctl(directory.get(), FIFREEZE, 0) != 0) {
            fmt::print("{}", fail_errno(errno, "it cannot be frozen", each).value().text());
            ::unlink(mark.c_str());
            break;
        }
        frozen.push_back(std::move(directory));
    }
    std::fclose(stdout);
    const auto deadline = std::chrono::steady_clock::now() + frozen_max;
    while (::access(mark.c_str(), F_OK) == 0 && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    ::unlink(mark.c_str());
    for (const owned_fd& each : frozen) {
        ::ioctl(each.get(), FITHAW, 0);
    }
    ::_exit(0);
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
    return mount_points_of(resource).and_then(
        [this](const std::vector<std::string>& directories) -> result<> {
            std::array<int, 2> ends{};
            std::fflush(stdout);
            const bool is_ready =
                open_private_lock(freeze_mark(id)).valid() && ::pipe2(ends.data(), O_CLOEXEC) == 0;
            const pid_t holder = is_ready ? ::fork() : -1;
            if (holder < 0) {
                return fail_errno(errno, "the freeze cannot be started");
            }
            if (holder == 0) {
                ::dup2(ends[1], STDOUT_FILENO);
                ::close(STDIN_FILENO);
                ::close_range(STDERR_FILENO, ~0U, 0);
                hold_frozen(directories, private_lock_path(freeze_mark(id)));
            }
            ::close(ends[1]);
            return read_text(owned_fd(ends[0]).get(), "the freeze")
                .and_then([](const std::string& problem) {
                    return problem.empty() ? result<>{} : fail(problem);
                });
        });
}

result<> thaw_file_systems::run(const apply_here_options& /*how*/) const {
    return ::unlink(private_lock_path(freeze_mark(id)).c_str()) == 0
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

// lockstep snapshot: runs a command in a snapshot of this node's replica, or leaves one mounted.
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <thread>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/snapshot/command_tree.hpp"
#include "agent/snapshot/image_mount.hpp"
#include "agent/snapshot/image_server.hpp"
#include "agent/snapshot/snapshot.hpp"
#include "kernel/base/program.hpp"

namespace {

using namespace lockstep;
using snapshots::snapshot;

// As env(1) and timeout(1) report their own failures.
constexpr int exit_failed = 125;

struct arguments {
    std::string resource;
    std::vector<std::string> command;
    std::string kept_at;
    std::uint32_t room_mib = format::undo_mib_max;
    bool is_raw = false;
    bool freezes = false;
    bool allows_stale = false;
};

// An UpToDate disk says nothing of what a Primary out of reach has written meanwhile.
bool is_current(const control::snapshot& state) {
    if (state.role == state::role::primary) {
        return !state.suspended_fencing && !state.suspended_quorum && !state.fails_io;
    }
    const auto has_role = [](state::role wanted) {
        return [wanted](const control::connection_snapshot& each) {
            return each.is_linked() && each.peer_role == wanted;
        };
    };
    return std::ranges::any_of(state.connections, has_role(state::role::primary)) ||
           std::ranges::all_of(state.connections, has_role(state::role::secondary));
}

// A frozen file system has reached only the replicas that acknowledge each write.
result<> check_replica(const control::snapshot& state, const arguments& given) {
    const auto& peers = state.connections;
    if (!is_current(state)) {
        constexpr const char* cause = "this node is cut off from its peers, so its data may be old";
        if (!given.allows_stale) {
            return fail(cause, {}, "use another node, or add --allow-stale");
        }
        fmt::print(stderr, "lockstep: {}: warning: {}\n", state.resource, cause);
    }
    if (state.role == state::role::primary) {
        return {};
    }
    const bool follows_primary = std::ranges::any_of(peers, [](const auto& each) {
        return each.peer_role == state::role::primary && each.net.protocol == options::protocol::c;
    });
    return !given.freezes || follows_primary
               ? result<>{}
               : fail("--freeze needs a connection to the Primary with protocol C", {},
                      "leave the option out, or run this on the Primary");
}

// The helper says a word once the file systems are frozen, and thaws them at the end of its input.
result<snapshot> take_frozen(const arguments& given) {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
        return fail_errno(errno, "cannot start the freeze");
    }
    owned_fd ours(ends[0]);
    std::error_code ignored;
    const auto helper = start_program(
        {.words = {std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path() /
                       "lockstep-setup",
                   "freeze", given.resource},
         .input = ends[1],
         .output = ends[1]});
    ::close(ends[1]);
    if (!helper) {
        return tl::unexpected(helper.error());
    }
    char word = 0;
    auto taken = ::read(ours.get(), &word, 1) == 1 ? snapshot::take(given.resource, given.room_mib)
                                                   : fail("no snapshot was taken");
    ours.reset();
    return wait_for_program(*helper) == 0 ? std::move(taken) : fail("the freeze has failed");
}

result<> make_directory(const std::string& path) {
    std::error_code code;
    std::filesystem::create_directories(path, code);
    return code ? fail_errno(code.value(), "cannot create the directory", path) : result<>{};
}

// One file system is the directory itself. Anything else lies in a tmpfs, by the volume's number.
result<> mount_volumes(snapshot& taken, const std::string& directory, bool is_raw) {
    if (taken.volumes().size() == 1 && !is_raw) {
        return snapshots::mount_file_system(taken.volumes().begin()->second.image, directory);
    }
    if (::mount("lockstep-snapshot", directory.c_str(), "tmpfs", MS_NOSUID | MS_NODEV,
                "mode=0755,size=64k") != 0) {
        return fail_errno(errno, "cannot mount on this directory", directory);
    }
    for (auto& [number, volume] : taken.volumes()) {
        const std::string path = fmt::format("{}/{}{}", directory, number, is_raw ? ".img" : "");
        if (auto shown = is_raw ? snapshots::show_as_file(volume.image, path)
                                : make_directory(path).and_then([&, &image = volume.image] {
                                      return snapshots::mount_file_system(image, path);
                                  });
            !shown) {
            ::umount2(directory.c_str(), MNT_DETACH);
            return shown;
        }
    }
    ::mount(nullptr, directory.c_str(), nullptr, MS_REMOUNT | MS_RDONLY, nullptr);
    return {};
}

// The mounts go with the last process of the namespace, however this one ends.
result<> mount_privately(snapshot& taken, const std::string& directory, bool is_raw) {
    return make_directory(directory).and_then(snapshots::enter_mount_namespace).and_then([&] {
        return mount_volumes(taken, directory, is_raw);
    });
}

// Backup programs skip a file that they cannot read, and store the rest as a backup like any
// other. So the command is killed before it gets its first I/O error. Returns its wait status.
int supervise(snapshot& taken, pid_t command) {
    ::signal(SIGINT, SIG_IGN); // the command gets it too, and decides
    std::set<pid_t> servers;
    for (auto& [number, volume] : taken.volumes()) {
        servers.insert(volume.image.server());
    }
    int status = 0;
    while (::waitpid(command, &status, WNOHANG) == 0) {
        if (std::ranges::any_of(taken.volumes(),
                                [](const auto& each) { return each.second.image.has_refused(); })) {
            snapshots::kill_descendants(servers);
            fmt::print(stderr,
                       "lockstep: the command was killed, so that it stores no partial backup\n");
            return SIGKILL;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return status;
}

result<int> run_command(snapshot& taken, const arguments& given) {
    // Backup programs find their last run by the path, so it is always the same.
    const std::string directory = "/run/drbd/snapshot/" + given.resource;
    std::vector<std::string> words = given.command;
    if (std::error_code ignored;
        words[0].find('/') != std::string::npos && std::filesystem::exists(words[0], ignored)) {
        words[0] = std::filesystem::absolute(words[0], ignored);
    }
    const auto status =
        mount_privately(taken, directory, given.is_raw)
            .and_then([&] {
                for (auto& [number, volume] : taken.volumes()) {
                    volume.image.withhold_errors();
                }
                snapshots::adopt_orphans();
                return start_program({.words = words,
                                      .environment = environment_with({"PWD=" + directory}),
                                      .directory = directory.c_str(),
                                      .before_exec = [] { ::prctl(PR_SET_PDEATHSIG, SIGTERM); }});
            })
            .map([&taken](pid_t child) { return supervise(taken, child); });
    for (auto& [number, volume] : taken.volumes()) {
        volume.image.release_errors();
    }
    ::umount2(directory.c_str(), MNT_DETACH);
    return taken.end().and_then([&status] {
        return status.map(
            [](int how) { return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how); });
    });
}

result<int> keep(snapshot& taken, const arguments& given) {
    return mount_volumes(taken, given.kept_at, given.is_raw).map([&given] {
        fmt::print("The snapshot of {0} is at {1}. Remove it with: umount -R {1}\n", given.resource,
                   given.kept_at);
        return 0;
    });
}

} // namespace

int main(int argc, char** argv) {
    arguments given;
    CLI::App program("", "lockstep");
    program.require_subcommand(1);
    CLI::App& command =
        *program.add_subcommand("snapshot", "runs a command in a snapshot of this node's replica");
    command.add_option("RESOURCE", given.resource, "its name")->required();
    command.footer("The command and its arguments follow after --.");
    command
        .add_option("--keep", given.kept_at,
                    "leaves the snapshot on this directory until umount -R")
        ->check(CLI::ExistingDirectory);
    command.add_flag("--raw", given.is_raw,
                     "gives the images 0.img, 1.img ..., not the file systems");
    command.add_flag("--freeze", given.freezes,
                     "freezes the Primary's file systems for that moment");
    command.add_flag("--allow-stale", given.allows_stale,
                     "also if this node may lack the latest writes");
    command.add_option("--room", given.room_mib, "MiB for the overwritten blocks of each volume")
        ->check(CLI::Range(1U, format::undo_mib_max))
        ->capture_default_str();
    char** const separator = std::find(argv, argv + argc, std::string_view("--"));
    CLI11_PARSE(program, static_cast<int>(separator - argv), argv);
    given.command.assign(std::min(separator + 1, argv + argc), argv + argc);
    const auto code =
        (given.command.empty() == given.kept_at.empty()
             ? fail("give either -- COMMAND, or --keep DIRECTORY")
             : snapshots::state_of(given.resource))
            .and_then(
                [&given](const control::snapshot& state) { return check_replica(state, given); })
            .and_then([&given] {
                return given.freezes ? take_frozen(given)
                                     : snapshot::take(given.resource, given.room_mib);
            })
            .and_then([&given](snapshot taken) {
                return given.command.empty() ? keep(taken, given) : run_command(taken, given);
            });
    if (!code) {
        fmt::print(stderr, "lockstep: {}: {}\n", given.resource, code.error().text());
    }
    return code.value_or(exit_failed);
}

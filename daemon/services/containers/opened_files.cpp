#include "daemon/services/containers/opened_files.hpp"

#include <fcntl.h>
#include <sched.h>
#include <spawn.h>
#include <sys/fanotify.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <sstream>

#include <fmt/format.h>

#include "daemon/services/containers/container.hpp"
#include "daemon/services/facts/process_facts.hpp"

namespace lockstep::containers {

namespace {

// Only this process and its children use the mounts of a new namespace.
owned_fd watch_own_mounts() {
    if (::unshare(CLONE_NEWNS) != 0 || ::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0) {
        return {};
    }
    auto storages = facts::storage_map::read();
    owned_fd events(::fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK | FAN_UNLIMITED_QUEUE,
                                    O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    for (const mounts::mount_entry& each : storages ? storages->mounts() : mounts::mount_table{}) {
        // The server of a FUSE or network file system may hang.
        if (const facts::storage is = storages->of_mount(each).is;
            (is == facts::storage::local || is == facts::storage::replicated) &&
            !each.type.starts_with("fuse")) {
            ::fanotify_mark(events.get(), FAN_MARK_ADD | FAN_MARK_MOUNT, FAN_OPEN, AT_FDCWD,
                            each.target.c_str());
        }
    }
    return events;
}

} // namespace

daemon::finished_program run_watched(daemon::program what, std::set<std::string>& opened) {
    what.words.insert(what.words.begin(), {daemon::helper_program("lockstep-compose"), "watch"});
    daemon::finished_program done = daemon::run_to_end(what, inspection_bytes_max);
    std::istringstream parts(done.output);
    std::getline(parts, done.output, '\0');
    for (std::string each; std::getline(parts, each, '\0');) {
        opened.insert(each);
    }
    return done;
}

int watch(char** words) {
    const owned_fd events = watch_own_mounts();
    pid_t child = 0;
    int status = 0;
    if (::posix_spawnp(&child, words[0], nullptr, nullptr, words, environ) != 0 ||
        ::waitpid(child, &status, 0) != child) {
        return 1;
    }
    std::array<fanotify_event_metadata, 64> batch{};
    for (ssize_t left = 0; (left = ::read(events.get(), batch.data(), sizeof batch)) > 0;) {
        for (const auto* each = batch.data(); FAN_EVENT_OK(each, left);
             each = FAN_EVENT_NEXT(each, left)) {
            const owned_fd file(each->fd);
            fmt::print("{}{}", '\0',
                       facts::link_target(fmt::format("/proc/self/fd/{}", file.get())));
        }
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

} // namespace lockstep::containers
